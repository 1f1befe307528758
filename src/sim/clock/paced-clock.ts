/**
 * A simulation clock shared with other processes. It runs at `speed` times the wall clock, but pauses while any process is busy, so a loaded
 * computer slows the simulation without causing timeouts. Later waits are shortened to catch up, within a limit.
 */
import { monotonic, wallClock, type Clock } from '../../base/system.ts';
import { watchEventLoop, type EventLoopWatch } from './event-loop.ts';
import { Timers } from './timers.ts';

export interface PacedClock extends Clock {
  readonly waitsForWork: true;
  /** Detects when this process is idle. The clock server reports followers' messages to it, so that they do not count as work. */
  readonly watch: EventLoopWatch;
  /** Adds a follower, which must be idle for time to advance. Returns a function that removes it. */
  join(follower: Follower): () => void;
  /** Signals new work, so that all followers are polled again before time advances. */
  wake(): void;
  /** Cancels all timers and stops the clock. */
  close(): void;
}

/** Another process that uses this clock. */
export interface Follower {
  /** Sends the time to the follower, and resolves when it has done all work that was due. */
  ask(now: number): Promise<FollowerState>;
}

export interface FollowerState {
  /** When the follower's next timer is due, if it has one. */
  readonly next?: number;
  /** True if the follower had I/O since the last poll. */
  readonly wasBusy: boolean;
}

/** How far the simulation may fall behind the wall clock and still catch up. */
const MAX_LAG_MS = 1_000;
/** Shorter waits are skipped, since the timer overhead would exceed them. */
const MIN_WAIT_MS = 0.5;

export function createPacedClock(speed: number): PacedClock {
  return new PacedTime(speed);
}

class PacedTime implements PacedClock {
  readonly waitsForWork = true;
  readonly watch: EventLoopWatch = watchEventLoop();
  readonly #speed: number;
  readonly #timers = new Timers();
  readonly #followers = new Set<Follower>();
  #now = wallClock.now();
  /** The wall time at which the simulation started. It is moved forward if the simulation lags too much. */
  #wallStart = monotonic(wallClock);
  readonly #start: number = this.#now;
  /** Set while all processes are idle and time is passing. */
  #sleep: { readonly until: number; end(): void } | undefined;
  #isClosed = false;
  #isLoopRunning = false;

  constructor(speed: number) {
    this.#speed = speed;
  }

  now(): number {
    this.wake();
    return this.#now;
  }

  setTimer(ms: number, callback: () => void): () => void {
    const at = this.now() + Math.ceil(Math.max(0, ms));
    const cancel = this.#timers.add({ at, callback });
    this.#startLoop();
    return cancel;
  }

  join(follower: Follower): () => void {
    this.#followers.add(follower);
    this.wake();
    this.#startLoop();

    return () => {
      this.#followers.delete(follower);
      this.wake();
    };
  }

  wake(): void {
    const currentSleep = this.#sleep;
    if (currentSleep === undefined) return;
    this.#sleep = undefined;
    const passed = Math.floor(this.#start + (monotonic(wallClock) - this.#wallStart) * this.#speed);
    this.#now = Math.max(this.#now, Math.min(passed, currentSleep.until));
    currentSleep.end();
  }

  close(): void {
    this.#isClosed = true;
    this.#timers.takeAll();
    this.wake();
  }

  #startLoop(): void {
    if (this.#isLoopRunning || this.#isClosed) return;
    this.#isLoopRunning = true;
    void this.#run().finally(() => {
      this.#isLoopRunning = false;
    });
  }

  async #run(): Promise<void> {
    while (!this.#isClosed) {
      const next = await this.#settle();
      const waitMs = next === undefined ? Number.POSITIVE_INFINITY : this.#wallMsUntil(next);
      if (next === undefined || waitMs > MIN_WAIT_MS) {
        await this.#sleepUntil(next ?? Number.POSITIVE_INFINITY, waitMs);
        continue;
      }

      this.#now = Math.max(this.#now, next);
      this.#timers.fireDue(this.#now);
    }
  }

  /** Waits until all processes are idle, and returns the time of the earliest timer among them. */
  async #settle(): Promise<number | undefined> {
    for (;;) {
      await this.watch.settle();
      const states = await Promise.all([...this.#followers].map((follower) => follower.ask(this.#now)));

      // Check again for activity, because a follower's work may have caused new work in this process, or the reverse.
      const wasBusy = states.length > 0 && (await this.watch.settle());
      if (wasBusy || states.some((state) => state.wasBusy)) continue;

      const due = [this.#timers.next()?.at, ...states.map(({ next }) => next)].filter((at) => at !== undefined);
      return due.length === 0 ? undefined : Math.min(...due);
    }
  }

  #wallMsUntil(time: number): number {
    const waitMs = this.#wallStart + (time - this.#start) / this.#speed - monotonic(wallClock);
    if (waitMs < -MAX_LAG_MS) this.#wallStart += -MAX_LAG_MS - waitMs;
    return waitMs;
  }

  #sleepUntil(until: number, waitMs: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = Number.isFinite(waitMs) ? setTimeout(() => this.wake(), Math.min(waitMs, 2 ** 31 - 1)) : undefined;
      this.#sleep = {
        until,
        end: () => {
          clearTimeout(timer);
          resolve();
        },
      };
    });
  }
}
