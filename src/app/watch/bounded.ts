/** Enforces deadlines even if the work ignores its abort signal. */
import { renderDuration } from '../../base/duration.ts';
import { IchorError } from '../../base/errors.ts';
import { withDeadline, type Clock } from '../../base/system.ts';

export interface TimeLimit {
  readonly clock: Clock;
  readonly ms: number;
  readonly signal: AbortSignal;
  /** The name of the work, which starts the timeout message "… did not finish within 2 min". */
  readonly what: string;
}

/** Runs `work` with a deadline. It gets a derived signal, so no listeners pile up on the caller's signal. */
export async function runWithTimeLimit<T>(
  { clock, ms, signal, what }: TimeLimit,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  signal.throwIfAborted();
  using deadline = withDeadline(clock, ms, signal);

  return await new Promise<T>((resolve, reject) => {
    const timeoutError = (): Error => new IchorError('deadline', `${what} did not finish within ${renderDuration(ms)}`);
    deadline.signal.addEventListener('abort', () => reject(signal.aborted ? signal.reason : timeoutError()));
    work(deadline.signal).then(resolve, reject);
  });
}

/** An interruptible sleep. If `wake` is called while nobody waits, the next wait returns at once. */
export class InterruptibleSleep {
  #isWoken = false;
  #end: (() => void) | undefined;

  wake(): void {
    this.#isWoken = true;
    this.#end?.();
  }

  /** Waits for `ms`, or until `wake` is called or the signal aborts. */
  async wait(clock: Clock, ms: number, signal: AbortSignal): Promise<void> {
    if (!this.#isWoken && !signal.aborted)
      await new Promise<void>((resolve) => {
        const end = (): void => {
          cancel();
          signal.removeEventListener('abort', end);
          this.#end = undefined;
          resolve();
        };
        const cancel = clock.setTimer(ms, end);
        signal.addEventListener('abort', end);
        this.#end = end;
      });
    this.#isWoken = false;
  }
}
