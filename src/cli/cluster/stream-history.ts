/**
 * Talos sends what happened before and what happens now in one stream, and does not say where the one ends. It sends the past as fast as it can:
 * where nothing comes for a moment, it is over.
 */
import { monotonic, type Clock } from '../../base/system.ts';

const PAUSE_MS = 1_000;
/** A log that is written to all the time makes no pause. */
const LONGEST_MS = 5_000;

export interface HistoryRequest {
  readonly clock: Clock;
  /** Of the past only the last so many; all when absent. */
  readonly last?: number;
  /** Continues with new events. */
  readonly follow: boolean;
  readonly signal: AbortSignal;
}

export async function* readHistory<T>(
  open: (signal: AbortSignal) => AsyncIterable<T>,
  { clock, last = Infinity, follow, signal }: HistoryRequest,
): AsyncGenerator<T, void, undefined> {
  const leaving = new AbortController();
  const items = open(AbortSignal.any([signal, leaving.signal]))[Symbol.asyncIterator]();
  const past: T[] = [];
  const until = monotonic(clock) + LONGEST_MS;
  let next = items.next();
  try {
    for (;;) {
      const found = await before(clock, Math.min(PAUSE_MS, until - monotonic(clock)), next);
      if (found === undefined) break;
      if (found.done === true) {
        yield* past;
        return;
      }
      past.push(found.value);
      if (past.length > last) past.shift();
      next = items.next();
    }
    yield* past;
    while (follow) {
      const found = await next;
      if (found.done === true) return;
      yield found.value;
      next = items.next();
    }
  } finally {
    leaving.abort();
    // The stream is given up in the middle of its wait.
    next.catch(() => undefined);
  }
}

/** Undefined when it takes longer. */
function before<T>(clock: Clock, ms: number, promise: Promise<T>): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const cancel = clock.setTimer(Math.max(0, ms), () => resolve(undefined));
    promise.then(resolve, reject).finally(cancel);
  });
}
