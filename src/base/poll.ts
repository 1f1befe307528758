/** Waits for a state by reading it again and again. */
import { monotonic, sleep, type Clock } from './system.ts';

export interface Polling {
  readonly clock: Clock;
  readonly signal?: AbortSignal;
  readonly withinMs: number;
  /** The pause between two readings, which may depend on the time spent. */
  readonly pauseMs: number | ((spentMs: number) => number);
}

/**
 * Reads at once, and again after each pause, until `isDone` or until the time is up. Resolves with the last reading either way, so the
 * caller can say what was missing. Rejects if `read` does, or if the signal aborts a pause.
 */
export async function pollUntil<T>(
  read: () => Promise<T>,
  isDone: (reading: T) => boolean,
  { clock, signal, withinMs, pauseMs }: Polling,
): Promise<T> {
  const start = monotonic(clock);

  for (;;) {
    const reading = await read();
    const spentMs = monotonic(clock) - start;
    if (isDone(reading) || spentMs >= withinMs) return reading;

    await sleep(clock, typeof pauseMs === 'number' ? pauseMs : pauseMs(spentMs), signal);
  }
}
