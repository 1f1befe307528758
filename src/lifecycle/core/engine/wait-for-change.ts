/** Pauses between two polls, and ends the pause early on a change event. */
import type { Clock } from '../../../base/system.ts';
import type { NodeEventFeed } from '../../../observe/observer/observer.ts';

export interface PollPause {
  readonly pauseMs: number;
  /** The next check follows this long after a change event. */
  readonly debounceMs?: number;
  readonly feed: NodeEventFeed | undefined;
}

const DEBOUNCE_MS = 200;

/** Resolves after the pause, or shortly after the first event. Rejects with the signal's reason if aborted. */
export function waitForChange(clock: Clock, pause: PollPause, signal: AbortSignal): Promise<void> {
  const { pauseMs, debounceMs = DEBOUNCE_MS, feed } = pause;
  return new Promise((resolve, reject) => {
    const ends: (() => void)[] = [];
    const end = (): void => {
      for (const stop of ends) stop();
    };
    const rested = (): void => {
      end();
      resolve();
    };
    const stopped = (): void => {
      end();
      reject(signal.reason);
    };
    if (signal.aborted) {
      stopped();
      return;
    }

    signal.addEventListener('abort', stopped, { once: true });
    ends.push(() => signal.removeEventListener('abort', stopped), clock.setTimer(pauseMs, rested));

    if (feed !== undefined)
      ends.push(
        feed.onSign(() => {
          ends.push(clock.setTimer(debounceMs, rested));
        }),
      );
  });
}
