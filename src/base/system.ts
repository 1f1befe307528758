/**
 * Time and randomness, which pure code must not access directly. They are injected at the top, so that tests run on a virtual clock and a
 * simulation can run faster than real time.
 */

/** A real or simulated clock. All durations are in milliseconds of this clock. */
export interface Clock {
  /** The time of day, in milliseconds since the epoch. It jumps when the system's clock is set, so durations use `monotonic`. */
  now(): number;
  /** Call the `monotonic(clock)` helper instead of this method. A clock whose time of day never jumps may omit it. */
  monotonic?(): number;
  /** Calls back once after `ms`; returns the function that cancels it. Does not keep the process alive by itself once cancelled. */
  setTimer(ms: number, callback: () => void): () => void;
  /** True if time stands still during computation, so that a slow computer cannot cause a timeout. */
  readonly waitsForWork?: boolean;
}

export interface Random {
  /** Returns `length` random bytes. All secrets are generated from these; the system's source is cryptographically strong. */
  bytes(length: number): Uint8Array;
  /** Replaces the generation of an RSA key, which takes seconds. Returns PKCS#1 in DER. */
  rsaKey?(): Uint8Array;
}

export const systemRandom: Random = { bytes: randomBytes };

/** `node:crypto` is loaded lazily to keep startup fast. */
function randomBytes(length: number): Uint8Array {
  return process.getBuiltinModule('node:crypto').randomFillSync(new Uint8Array(length));
}

/** Milliseconds on a timer that never jumps, for durations and deadlines. Compare only readings of the same clock. */
export function monotonic(clock: Clock): number {
  return clock.monotonic?.() ?? clock.now();
}

/** This computer's clock. Even a simulation uses it for certificates and files, which other programs check against real time. */
export const wallClock: Clock & { date(): Date } = {
  now: () => Date.now(),
  date: () => new Date(),
  monotonic: () => performance.timeOrigin + performance.now(),
  setTimer(ms, callback) {
    const timer = setTimeout(callback, Math.min(ms, 2 ** 31 - 1));
    return () => clearTimeout(timer);
  },
};

/** A simulation's clock, which begins at `start` and never jumps. At `speed` 60, a wait of one minute takes one second. */
export function createScaledClock(speed: number, start: number = wallClock.now()): Clock {
  const timerStart = performance.now();
  return {
    now: () => start + (performance.now() - timerStart) * speed,
    setTimer: (ms, callback) => wallClock.setTimer(ms / speed, callback),
  };
}

/** Resolves after `ms` of the clock's time; rejects with the signal's reason when aborted first. */
export function sleep(clock: Clock, ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    if (signal?.aborted) {
      reject(signal.reason);
      return;
    }

    const onAbort = (): void => {
      cancel();
      reject(signal?.reason);
    };
    const cancel = clock.setTimer(ms, () => {
      signal?.removeEventListener('abort', onAbort);
      resolve();
    });
    signal?.addEventListener('abort', onAbort, { once: true });
  });
}

/** The abort reason of a `withDeadline` signal that timed out, as opposed to one that the caller cancelled. */
export class DeadlineExceeded extends Error {
  override readonly name = 'DeadlineExceeded';
}

/** Declare it with `using`, which releases the timer and the link to the parent. */
export interface Deadline extends Disposable {
  readonly signal: AbortSignal;
}

/** A signal that aborts after `ms` of the clock's time, or when `parent` does. */
export function withDeadline(clock: Clock, ms: number, parent?: AbortSignal): Deadline {
  const controller = new AbortController();
  const cancel = clock.setTimer(ms, () => controller.abort(new DeadlineExceeded(timeoutText(ms))));
  const onParent = (): void => controller.abort(parent?.reason);
  if (parent?.aborted) onParent();
  parent?.addEventListener('abort', onParent, { once: true });

  return {
    signal: controller.signal,
    [Symbol.dispose]() {
      cancel();
      parent?.removeEventListener('abort', onParent);
    },
  };
}

/** A signal that aborts after `ms` of real time, or when `parent` does. It does not keep the process alive. */
export function timeoutSignal(ms: number, parent?: AbortSignal): AbortSignal {
  const timeout = AbortSignal.timeout(Math.ceil(Math.min(Math.max(ms, 0), 2 ** 31 - 1)));

  return parent === undefined ? timeout : AbortSignal.any([parent, timeout]);
}

const NO_ANSWER = 'no answer within';

export function timeoutText(ms: number): string {
  return `${NO_ANSWER} ${Math.round(ms)} ms`;
}

/** True if the text quotes `timeoutText`, or a deadline error of gRPC or Go. For the reasons of unread facts, which have no error code. */
export function quotesTimeout(text: string): boolean {
  return text.includes(NO_ANSWER) || /deadline ?exceeded/i.test(text);
}
