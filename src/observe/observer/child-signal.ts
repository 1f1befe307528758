/**
 * Gives each node's requests their own abort signal. Adding a listener scans the existing ones, so one shared signal would be slow with a
 * hundred nodes.
 */

/** Runs with a signal that aborts when `parent` does. */
export async function withOwnSignal<T>(parent: AbortSignal, run: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const controller = new AbortController();
  const onParent = (): void => controller.abort(parent.reason);
  if (parent.aborted) onParent();
  parent.addEventListener('abort', onParent, { once: true });

  try {
    return await run(controller.signal);
  } finally {
    parent.removeEventListener('abort', onParent);
  }
}
