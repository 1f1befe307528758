/**
 * The clock of a simulation that other processes share. It follows the wall clock, `speed` times as fast, but stops while any process
 * works: a busy computer makes a simulation slower and never lets a deadline pass. The time that work took is made up for in the next
 * waits, up to a limit.
 */
import { monotonic, wallClock, type Clock } from '../../base/system.ts';
import { watchEventLoop, type EventLoopWatch } from './event-loop.ts';
import { Timers } from './timers.ts';

export interface PacedClock extends Clock {
  readonly waitsForWork: true;
  /** Counts the messages of followers. */
  readonly watch: EventLoopWatch;
  /** Time only goes on when the follower has nothing to do. Returns the function that lets it go. */
  join(follower: Follower): () => void;
  /** A process has work to do: idle ones are asked again before time goes on. */
  wake(): void;
  /** No timer fires any more. */
  close(): void;
}

/** Another process that uses this clock. */
export interface Follower {
  /** Sends it the time, and resolves when it has done all work that was due. */
  ask(now: number): Promise<FollowerState>;
}

export interface FollowerState {
  /** When its next timer is due; absent: it has none. */
  readonly next?: number;
  /** It received something since it was asked last. */
  readonly wasBusy: boolean;
}

/** At most this much of the time that work took is made up for. */
const MOST_BEHIND_MS = 1_000;
/** Shorter waits cost more than they last. */
const SHORTEST_WAIT_MS = 0.5;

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
  /** Wall time at which the world began; moved on when it is too far behind. */
  #wallStart = monotonic(wallClock);
  readonly #start: number = this.#now;
  /** Present while all processes wait; then time passes. */
  #rest: { readonly until: number; end(): void } | undefined;
  #isClosed = false;
  #isDriven = false;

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
    this.#drive();
    return cancel;
  }

  join(follower: Follower): () => void {
    this.#followers.add(follower);
    this.wake();
    this.#drive();
    return () => {
      this.#followers.delete(follower);
      this.wake();
    };
  }

  wake(): void {
    const rest = this.#rest;
    if (rest === undefined) return;
    this.#rest = undefined;
    const passed = Math.floor(this.#start + (monotonic(wallClock) - this.#wallStart) * this.#speed);
    this.#now = Math.max(this.#now, Math.min(passed, rest.until));
    rest.end();
  }

  close(): void {
    this.#isClosed = true;
    this.#timers.takeAll();
    this.wake();
  }

  #drive(): void {
    if (this.#isDriven || this.#isClosed) return;
    this.#isDriven = true;
    void this.#run().finally(() => {
      this.#isDriven = false;
    });
  }

  async #run(): Promise<void> {
    while (!this.#isClosed) {
      const next = await this.#settle();
      const waitMs = next === undefined ? Number.POSITIVE_INFINITY : this.#wallUntil(next);
      if (next === undefined || waitMs > SHORTEST_WAIT_MS) {
        await this.#restUntil(next ?? Number.POSITIVE_INFINITY, waitMs);
        continue;
      }
      this.#now = Math.max(this.#now, next);
      // All at once: the calls of one look are due together, and asking every process between two of them took longer than they did.
      for (let left = this.#timers.size; left > 0; left -= 1) {
        const due = this.#timers.takeDue(this.#now);
        if (due === undefined) break;
        due.callback();
      }
    }
  }

  /** Resolves when no process has anything to do any more, to the time of the next timer of all. */
  async #settle(): Promise<number | undefined> {
    for (;;) {
      await this.watch.settle();
      const states = await Promise.all([...this.#followers].map((follower) => follower.ask(this.#now)));
      // Work of a follower may have reached this process, and the other way round.
      const wasBusy = states.length > 0 && (await this.watch.settle());
      if (wasBusy || states.some((state) => state.wasBusy)) continue;
      const due = [this.#timers.next()?.at, ...states.map(({ next }) => next)].filter((at) => at !== undefined);
      return due.length === 0 ? undefined : Math.min(...due);
    }
  }

  #wallUntil(time: number): number {
    const waitMs = this.#wallStart + (time - this.#start) / this.#speed - monotonic(wallClock);
    if (waitMs < -MOST_BEHIND_MS) this.#wallStart += -MOST_BEHIND_MS - waitMs;
    return waitMs;
  }

  #restUntil(until: number, waitMs: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = Number.isFinite(waitMs) ? setTimeout(() => this.wake(), Math.min(waitMs, 2 ** 31 - 1)) : undefined;
      this.#rest = {
        until,
        end: () => {
          clearTimeout(timer);
          resolve();
        },
      };
    });
  }
}
