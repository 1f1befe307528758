/**
 * A signal for all requests to one node. Each new listener of a signal is compared with all existing ones: with one signal for the whole
 * run, the calls to a hundred nodes would spend their time on that.
 */
import { setMaxListeners } from 'node:events';

/** Runs with a signal that aborts when `parent` does. */
export async function withOwnSignal<T>(parent: AbortSignal, run: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const controller = new AbortController();
  // A node is asked many things at once: Node's warning about a leak would be wrong.
  setMaxListeners(0, controller.signal);
  const onParent = (): void => controller.abort(parent.reason);
  if (parent.aborted) onParent();
  parent.addEventListener('abort', onParent, { once: true });
  try {
    return await run(controller.signal);
  } finally {
    parent.removeEventListener('abort', onParent);
  }
}
