/**
 * Separates history from live items in a Talos stream. Talos does not mark the boundary, but sends history at full speed, so the first pause
 * is taken as its end.
 */
import { monotonic, type Clock } from '../../base/system.ts';

const PAUSE_MS = 1_000;
/** Time limit for reading history, since a busy log never pauses. */
const MAX_HISTORY_MS = 5_000;

export interface HistoryRequest {
  readonly clock: Clock;
  /** The number of past items to keep. Default: all. */
  readonly last?: number;
  /** If true, keeps yielding live items after the history. */
  readonly follow: boolean;
  readonly signal: AbortSignal;
}

export async function* readHistory<T>(
  open: (signal: AbortSignal) => AsyncIterable<T>,
  { clock, last = Infinity, follow, signal }: HistoryRequest,
): AsyncGenerator<T, void, undefined> {
  const readController = new AbortController();
  const items = open(AbortSignal.any([signal, readController.signal]))[Symbol.asyncIterator]();
  const past: T[] = [];
  const until = monotonic(clock) + MAX_HISTORY_MS;
  let next = items.next();

  try {
    for (;;) {
      const found = await resolveWithin(clock, Math.min(PAUSE_MS, until - monotonic(clock)), next);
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
    readController.abort();
    // Aborting rejects the pending read, so catch that to avoid an unhandled rejection.
    next.catch(() => undefined);
  }
}

/** Resolves with undefined if the promise takes longer than `ms`. */
function resolveWithin<T>(clock: Clock, ms: number, promise: Promise<T>): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const cancel = clock.setTimer(Math.max(0, ms), () => resolve(undefined));
    promise.then(resolve, reject).finally(cancel);
  });
}
