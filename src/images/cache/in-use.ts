/** Keeps touching the cached files that a server is serving. Otherwise other commands would evict them as least recently used. */
import { utimes } from 'node:fs/promises';
import { sleep, type Clock } from '../../base/system.ts';

const TOUCH_INTERVAL_MS = 10 * 60_000;

/** Runs until the signal aborts. */
export async function keepInUse(
  clock: Clock,
  files: () => Iterable<{ readonly path: string }>,
  signal: AbortSignal,
): Promise<void> {
  while (!signal.aborted) {
    const seconds = clock.now() / 1_000;
    // Ignore a missing file here. It is reported when a machine requests it.
    for (const path of new Set([...files()].map((file) => file.path)))
      await utimes(path, seconds, seconds).catch(() => undefined);
    await sleep(clock, TOUCH_INTERVAL_MS, signal).catch(() => undefined);
  }
}
