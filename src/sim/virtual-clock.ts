/**
 * A clock that jumps to the next timer whenever all code is waiting. Time does not pass while code runs; it moves only inside `advance`, `run`
 * and `settle`, so that a run is the same every time.
 */
import type { Clock } from '../base/system.ts';
import { Timers, type Timer } from './clock/timers.ts';

export interface VirtualClock extends Clock {
  /** Advances by `ms`, firing due timers in order. */
  advance(ms: number): Promise<void>;
  /** Lets time pass until the promise settles, and returns its value. Throws when nothing is left that could settle it. */
  run<T>(promise: Promise<T>): Promise<T>;
  /** Runs all ready work without advancing time. */
  settle(): Promise<void>;
  readonly pendingTimers: number;
}

export interface VirtualClockOptions {
  readonly startMs?: number;
  /** How many turns of the event loop without work count as idle. */
  readonly idleTurns?: number;
}

/** An arbitrary past date. Certificates are issued relative to it. */
const DEFAULT_START = Date.UTC(2026, 0, 15, 12, 0, 0);

export function createVirtualClock(options: VirtualClockOptions = {}): VirtualClock {
  let now = options.startMs ?? DEFAULT_START;
  const timers = new Timers();
  const idleTurns = options.idleTurns ?? 4;

  const settle = (): Promise<void> => idle(idleTurns);
  const fire = (timer: Timer): void => {
    now = Math.max(now, timer.at);
    timer.callback();
    timers.fireDue(now);
  };

  return {
    now: () => now,
    setTimer(ms, callback) {
      return timers.add({ at: now + Math.max(0, ms), callback });
    },
    get pendingTimers() {
      return timers.size;
    },
    settle,
    async advance(ms) {
      const end = now + ms;
      await settle();

      for (let timer = timers.takeDue(end); timer !== undefined; timer = timers.takeDue(end)) {
        fire(timer);
        await settle();
      }

      now = end;
    },
    async run(promise) {
      let isDone = false;
      const finished = promise.finally(() => {
        isDone = true;
      });

      // The caller gets the error from the returned promise. Here, a rejection just ends the loop.
      finished.catch(() => undefined);
      let idleRounds = 0;

      while (!isDone) {
        await settle();
        if (isDone) break;

        const timer = timers.takeDue(Number.POSITIVE_INFINITY);
        if (timer !== undefined) {
          idleRounds = 0;
          fire(timer);
          continue;
        }

        // Work outside the clock, such as key generation on another thread, may still be running.
        idleRounds += 1;
        if (idleRounds > 2_000) throw new Error('virtual clock: no timer is left and the promise is still pending');

        await new Promise((resolve) => setTimeout(resolve, 1));
      }

      return finished;
    },
  };
}

/** Yields to the event loop enough times for all ready work to run. */
async function idle(turns: number): Promise<void> {
  for (let turn = 0; turn < turns; turn += 1) await new Promise((resolve) => setImmediate(resolve));
}
