/**
 * The clock of a command that talks to a simulation by its world file. It follows simulated time, which pauses while the command is busy, and
 * falls back to the wall clock when the simulation ends.
 */
import { connect, type Socket } from 'node:net';
import { createScaledClock, wallClock, type Clock } from '../../base/system.ts';
import { socketKey, type SocketAddress } from '../../base/world.ts';
import { watchEventLoop, type EventLoopWatch } from './event-loop.ts';
import { readLines } from './lines.ts';
import { Timers, type Timer } from './timers.ts';

/** One clock per simulation. Two clocks in the same process would each wait for the other to be idle, and time would stop. */
const clocksBySimulation = new Map<string, Clock>();

export function createFollowingClock(address: SocketAddress, speed: number): Clock {
  const key = socketKey(address.host, address.port);
  const clock = clocksBySimulation.get(key) ?? new FollowingTime(address, speed, () => clocksBySimulation.delete(key));
  clocksBySimulation.set(key, clock);
  return clock;
}

/** Lets clients in the simulation's own process use its clock without the socket. Returns a function to call when the simulation ends. */
export function shareClockInProcess(address: SocketAddress, simulated: Clock, speed: number): () => void {
  const key = socketKey(address.host, address.port);
  const pending = new Set<Timer & { cancel: () => void }>();
  let clock = simulated;
  clocksBySimulation.set(key, {
    waitsForWork: true,
    now: () => clock.now(),
    setTimer(ms, callback) {
      const fire = (): void => {
        pending.delete(timer);
        callback();
      };
      const timer = { at: clock.now() + ms, callback: fire, cancel: clock.setTimer(ms, fire) };
      pending.add(timer);

      return () => {
        pending.delete(timer);
        timer.cancel();
      };
    },
  });

  return () => {
    clocksBySimulation.delete(key);
    // A run that outlives the simulation must still reach its deadlines.
    clock = createScaledClock(speed, clock.now());

    for (const timer of pending) {
      timer.cancel();
      timer.cancel = clock.setTimer(Math.max(0, timer.at - clock.now()), timer.callback);
    }
  };
}

interface PendingTimer {
  readonly ms: number;
  readonly callback: () => void;
  /** Cancels the timer. This function is replaced when the timer moves to another clock. */
  cancel: () => void;
}

interface ScheduledTimer extends Timer {
  readonly waiting: PendingTimer;
}

class FollowingTime implements Clock {
  readonly waitsForWork = true;
  readonly #speed: number;
  readonly #socket: Socket;
  readonly #watch: EventLoopWatch = watchEventLoop();
  readonly #timers = new Timers<ScheduledTimer>();
  /** Timers set between polls. They start at the next poll, which supplies the current time. */
  readonly #unscheduled = new Set<PendingTimer>();
  #now: number = wallClock.now();
  /** The simulation's time minus this clock's time. */
  #offset: number | undefined;
  #isHandlingPoll = false;
  /** The fallback clock, set once the simulation has ended. */
  #fallbackClock: Clock | undefined;

  constructor(address: SocketAddress, speed: number, onEnd: () => void) {
    this.#speed = speed;
    this.#socket = connect({ ...address, noDelay: true });
    this.#socket.on('error', () => this.#socket.destroy());
    this.#socket.once('close', () => this.#fallBackToWallClock());
    this.#socket.once('close', onEnd);
    readLines(this.#socket, this.#watch, ({ now }) => {
      if (typeof now === 'number') void this.#handlePoll(now);
    });
    this.#socket.unref();
  }

  now(): number {
    return this.#fallbackClock?.now() ?? this.#now;
  }

  setTimer(ms: number, callback: () => void): () => void {
    if (this.#fallbackClock !== undefined) return this.#fallbackClock.setTimer(ms, callback);

    const waiting: PendingTimer = { ms: Math.ceil(Math.max(0, ms)), callback, cancel: () => undefined };
    if (this.#isHandlingPoll) this.#schedule(waiting);
    else {
      if (this.#unscheduled.size === 0) this.#send({ wake: true });
      this.#unscheduled.add(waiting);
      waiting.cancel = () => this.#unscheduled.delete(waiting);
    }

    this.#keepAlive();
    return () => {
      waiting.cancel();
      this.#keepAlive();
    };
  }

  #schedule(waiting: PendingTimer): void {
    const { ms, callback } = waiting;
    waiting.cancel = this.#timers.add({ at: this.#now + ms, callback, waiting });
  }

  async #handlePoll(worldNow: number): Promise<void> {
    this.#offset ??= worldNow - this.#now;
    this.#now = Math.max(this.#now, worldNow - this.#offset);
    this.#isHandlingPoll = true;
    for (const waiting of this.#unscheduled) this.#schedule(waiting);
    this.#unscheduled.clear();
    for (let due = this.#timers.takeDue(this.#now); due !== undefined; due = this.#timers.takeDue(this.#now))
      due.callback();
    this.#keepAlive();
    const wasBusy = await this.#watch.settle();
    this.#isHandlingPoll = false;
    const next = this.#timers.next();
    this.#send({ wasBusy, ...(next === undefined ? {} : { next: next.at + this.#offset }) });
  }

  #send(message: object): void {
    if (!this.#socket.destroyed) this.#socket.write(`${JSON.stringify(message)}\n`);
  }

  /** As with any clock, a timer that is set keeps the process alive. */
  #keepAlive(): void {
    if (this.#timers.size + this.#unscheduled.size > 0) this.#socket.ref();
    else this.#socket.unref();
  }

  #fallBackToWallClock(): void {
    const wall = createScaledClock(this.#speed, this.#now);
    this.#fallbackClock = wall;
    for (const waiting of this.#unscheduled) waiting.cancel = wall.setTimer(waiting.ms, waiting.callback);
    for (const { at, callback, waiting } of this.#timers.takeAll())
      waiting.cancel = wall.setTimer(at - this.#now, callback);
    this.#unscheduled.clear();
  }
}
