/**
 * A lock shared between computers: a Lease in the cluster, renewed while held. Like client-go, it does not rely on synchronised clocks: a
 * Lease expires once this process has seen no renewal for its whole duration. A suspended process may wrongly believe that it still holds the
 * lock, so take it again right before each protected action.
 */
import { messageOf } from '../base/errors.ts';
import { monotonic, type Clock } from '../base/system.ts';
import type { LeaseServer } from './leases.ts';
import type { Lease, LeaseTerms, NamespacedName } from './port.ts';

export interface LeaseLockOptions {
  readonly clock: Clock;
  /** An API server that answers; undefined while none is known. */
  readonly session: () => LeaseServer | undefined;
  readonly place: NamespacedName;
  /** A unique, readable identity that names the host, the process and the run. */
  readonly holder: string;
  readonly durationMs?: number;
  /** Whether another holder is known to be gone: its Lease is then taken over at once. */
  readonly hasEnded?: (holder: string) => Promise<boolean>;
}

export type LeaseAttempt =
  | { readonly kind: 'held' }
  /** Another run holds the Lease. `isAlive`: a renewal was observed. Without another renewal it is free in `freeInMs`. */
  | { readonly kind: 'taken'; readonly holder: string; readonly isAlive: boolean; readonly freeInMs: number }
  | { readonly kind: 'unread'; readonly why: string };

const DURATION_MS = 30_000;

export class LeaseLock {
  readonly #options: LeaseLockOptions;
  readonly #durationMs: number;
  /** Serialises calls, so that a renewal cannot collide with an attempt of the same process. */
  #lastTask: Promise<unknown> = Promise.resolve();
  /** True once a write was sent: the Lease may be held even if the reply was lost. */
  #hasWritten = false;
  #foreign: { readonly lease: Lease; readonly firstSeenAt: number; readonly isAlive: boolean } | undefined;
  #cancelRenewal: (() => void) | undefined;
  #latest: LeaseAttempt | undefined;
  #shouldTakeOver = false;

  constructor(lockOptions: LeaseLockOptions) {
    this.#options = lockOptions;
    this.#durationMs = lockOptions.durationMs ?? DURATION_MS;
  }

  get holder(): string {
    return this.#options.holder;
  }

  /** The result of the last attempt or renewal; undefined before the first one, and after the release. */
  get latest(): LeaseAttempt | undefined {
    return this.#latest;
  }

  /** The next Lease that is found is taken over at once, whoever holds it. */
  overrideNext(): void {
    [this.#shouldTakeOver, this.#latest] = [true, undefined];
  }

  /** Tries to take the Lease, asking the server even if it is already held. Does not wait; rejects only when aborted. */
  take(signal: AbortSignal): Promise<LeaseAttempt> {
    return this.#runSerially(async () => {
      const attempt = await this.#attempt(signal);
      if (attempt.kind === 'held') this.#renewLater();
      return attempt;
    });
  }

  /** Deletes the Lease. If no server answers, it expires by itself. */
  release(): Promise<void> {
    this.#stopRenewing();
    return this.#runSerially(async () => {
      // An attempt in flight may have restarted the renewals.
      this.#stopRenewing();
      [this.#shouldTakeOver, this.#latest] = [false, undefined];
      if (!this.#hasWritten) return;

      this.#hasWritten = false;
      const { session, place, holder } = this.#options;
      const api = session();
      const present = await api?.lease(place).catch(() => undefined);
      if (present?.holder === holder) await api?.deleteLease(place, present).catch(() => undefined);
    });
  }

  #stopRenewing(): void {
    this.#cancelRenewal?.();
    this.#cancelRenewal = undefined;
  }

  #runSerially<T>(task: () => Promise<T>): Promise<T> {
    const result = this.#lastTask.then(task);
    this.#lastTask = result.catch(() => undefined);
    return result;
  }

  async #attempt(signal: AbortSignal | undefined): Promise<LeaseAttempt> {
    this.#latest = await this.#write(signal);
    if (this.#latest.kind === 'held') this.#shouldTakeOver = false;
    return this.#latest;
  }

  async #write(signal: AbortSignal | undefined): Promise<LeaseAttempt> {
    const session = this.#options.session();
    if (session === undefined) return { kind: 'unread', why: 'no control plane serves the Kubernetes API' };

    try {
      const options = signal === undefined ? {} : { signal };
      const { place, holder } = this.#options;
      const before = await session.lease(place, options);
      const isFree =
        before === undefined || before.holder === holder || (await this.#options.hasEnded?.(before.holder));
      const obstacle = isFree === true || before === undefined ? undefined : this.#checkForeignLease(before);
      if (obstacle !== undefined) return obstacle;

      this.#hasWritten = true;
      const own = await session.writeLease({ place, before, terms: this.#termsAfter(before) }, options);

      // Another run won the race. The next attempt reports the holder.
      return own === undefined ? { kind: 'unread', why: 'another run has just written it' } : { kind: 'held' };
    } catch (reason) {
      signal?.throwIfAborted();
      return { kind: 'unread', why: messageOf(reason) };
    }
  }

  /** Checks whether another run still holds its Lease. Returns undefined if the Lease may be taken over. */
  #checkForeignLease(lease: Lease): LeaseAttempt | undefined {
    if (lease.holder === '' || this.#shouldTakeOver) return undefined;

    const now = monotonic(this.#options.clock);
    const known = this.#foreign;
    if (known === undefined || known.lease.resourceVersion !== lease.resourceVersion)
      this.#foreign = { lease, firstSeenAt: now, isAlive: known?.lease.holder === lease.holder };
    const { firstSeenAt, isAlive } = this.#foreign ?? { firstSeenAt: now, isAlive: false };

    // If the Lease has expired by its own timestamps, wait at most our own Lease duration. Some wait is needed, since a holder with a wrong
    // clock may still be renewing it.
    const hasExpired = lease.renewedAt + lease.durationMs < this.#options.clock.now();
    const freeInMs = firstSeenAt + Math.min(lease.durationMs, hasExpired ? this.#durationMs : Infinity) - now;
    return freeInMs <= 0 ? undefined : { kind: 'taken', holder: lease.holder, isAlive, freeInMs };
  }

  #termsAfter(before: Lease | undefined): LeaseTerms {
    const { holder, clock } = this.#options;
    const now = clock.now();
    const isOwn = before?.holder === holder;

    return {
      holder,
      durationMs: this.#durationMs,
      acquiredAt: isOwn ? before.acquiredAt : now,
      renewedAt: now,
      transitions: before === undefined ? 0 : before.transitions + (isOwn ? 0 : 1),
    };
  }

  /** Renews five times per Lease duration, since a renewal can fail while a control plane reboots. */
  #renewLater(): void {
    this.#cancelRenewal?.();
    this.#cancelRenewal = this.#options.clock.setTimer(this.#durationMs / 5, () => {
      void this.#runSerially(async () => {
        if (this.#cancelRenewal === undefined) return;
        const attempt = await this.#attempt(undefined);
        if (this.#cancelRenewal !== undefined && attempt.kind !== 'taken') this.#renewLater();
      });
    });
  }
}
