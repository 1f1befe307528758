/**
 * A cluster lock backed by a Lease. The holder gives up if it cannot renew for two thirds of the Lease duration. Others take over only after
 * the full duration, which leaves the holder time to stop.
 */
import { IchorError } from '../../base/errors.ts';
import { renderDuration } from '../../base/duration.ts';
import { fieldsOf, textField } from '../../base/record.ts';
import { monotonic, sleep } from '../../base/system.ts';
import { LeaseLock } from '../../kubernetes/lease-lock.ts';
import type { LeaseServer } from '../../kubernetes/leases.ts';
import type { Lease } from '../../kubernetes/port.ts';
import type { LockAttempt, LockOwner, LockStore } from '../lock.ts';
import type { StoreApi } from './api.ts';
import type { LeaseExpiryTracker } from './lease-expiry.ts';

export interface LeaseContext {
  readonly api: StoreApi;
  readonly leaseExpiry: LeaseExpiryTracker;
  /** A globally unique id of this process. */
  readonly id: string;
  readonly leaseMs: number;
}

export class KubernetesLocks implements LockStore {
  readonly #deps: LeaseContext;
  /** Maps holder to cluster, for each lock that this process holds or is acquiring. */
  readonly #active = new Map<string, string>();
  #acquireCount = 0;

  constructor(deps: LeaseContext) {
    this.#deps = deps;
  }

  /** True if this process is changing the cluster, or is about to. */
  isBusyWith(cluster: string): boolean {
    return [...this.#active.values()].includes(cluster);
  }

  async acquire(
    cluster: string,
    owner: LockOwner,
    signal: AbortSignal = new AbortController().signal,
  ): Promise<LockAttempt> {
    const { api, leaseExpiry, id, leaseMs } = this.#deps;
    const name = api.nameOf('lock', cluster);
    this.#acquireCount += 1;
    const holder = JSON.stringify({ ...owner, process: id, turn: this.#acquireCount });
    const fence = new Fence(this.#deps, cluster, holder);
    const lease = new LeaseLock({
      clock: api.clock,
      session: () => fence,
      place: { namespace: api.namespace, name },
      holder,
      durationMs: leaseMs,
      // Also take over this process's own stale lock, which remains if the API server was down when a run ended.
      hasEnded: async (other) => leaseExpiry.hasExpired(name) || (processOf(other) === id && !this.#active.has(other)),
    });
    const release = async (): Promise<void> => {
      await lease.release();
      fence.end();
      this.#active.delete(holder);
    };
    this.#active.set(holder, cluster);
    const other = await this.#take(lease, fence, signal).catch(async (reason: unknown) => {
      await release();
      throw reason;
    });
    if (other === undefined) return { kind: 'held', lock: { release, lost: fence.lost } };

    await release();
    return { kind: 'taken', owner: ownerOf(other) };
  }

  /** Tries to take the Lease. Resolves with undefined on success, or with the holder if another process has it. */
  async #take(lease: LeaseLock, fence: Fence, signal: AbortSignal): Promise<string | undefined> {
    const { clock } = this.#deps.api;
    for (;;) {
      const attempt = await lease.take(signal);
      if (attempt.kind === 'held') return undefined;
      if (attempt.kind === 'unread') fence.throwFailure();
      // A recent renewal timestamp is enough to stop waiting, but an old one is never enough to take the Lease over.
      else if (attempt.isAlive || fence.isRecentlyRenewed()) return attempt.holder;
      else await sleep(clock, Math.min(attempt.freeInMs, 1_000), signal);
    }
  }
}

/** Wraps a lock's Lease calls to track how long the lock is safe to rely on. Aborts `lost` when that time runs out. */
class Fence implements LeaseServer {
  readonly #deps: LeaseContext;
  readonly #cluster: string;
  readonly #holder: string;
  readonly #lost = new AbortController();
  #cancel: (() => void) | undefined;
  #lastLease: Lease | undefined;
  #failure: unknown;

  constructor(deps: LeaseContext, cluster: string, holder: string) {
    this.#deps = deps;
    this.#cluster = cluster;
    this.#holder = holder;
  }

  get lost(): AbortSignal {
    return this.#lost.signal;
  }

  readonly lease: LeaseServer['lease'] = async (place, options) => {
    const { api, leaseExpiry } = this.#deps;
    const askedAt = monotonic(api.clock);
    const lease = await this.#trackFailure(api.lease(place, options));
    leaseExpiry.observe(place.name, lease, askedAt);
    this.#lastLease = lease;
    if (this.#cancel !== undefined && lease?.holder !== this.#holder) this.#lose('it was deleted or taken over');

    return lease;
  };

  readonly writeLease: LeaseServer['writeLease'] = async (write, options) => {
    const { api, leaseMs } = this.#deps;
    const sentAt = monotonic(api.clock);
    const safeMs = (leaseMs * 2) / 3;
    const written = await this.#trackFailure(api.writeLease(write, options));
    if (written === undefined) return undefined;

    this.#cancel?.();
    this.#cancel = api.clock.setTimer(Math.max(0, sentAt + safeMs - monotonic(api.clock)), () =>
      this.#lose(`it could not be renewed for ${renderDuration(safeMs)}`),
    );

    return written;
  };

  readonly deleteLease: LeaseServer['deleteLease'] = (...call) => this.#deps.api.deleteLease(...call);

  isRecentlyRenewed(): boolean {
    const lease = this.#lastLease;
    return lease !== undefined && Math.abs(this.#deps.api.clock.now() - lease.renewedAt) < lease.durationMs / 2;
  }

  /** Rethrows the last call's error. Does nothing if that call only lost a race. */
  throwFailure(): void {
    if (this.#failure !== undefined) throw this.#failure;
  }

  end(): void {
    this.#cancel?.();
  }

  #trackFailure<Result>(call: Promise<Result>): Promise<Result> {
    this.#failure = undefined;
    return call.catch((reason: unknown) => {
      this.#failure = reason;
      this.#deps.leaseExpiry.reset();
      throw reason;
    });
  }

  #lose(why: string): void {
    const message = `the lock of ${this.#cluster} in ${this.#deps.api.place} is lost: ${why}`;
    this.#lost.abort(new IchorError('interrupted', message));
  }
}

export function processOf(holder: string): string | undefined {
  return textField(parseHolder(holder), 'process');
}

function ownerOf(holder: string): LockOwner {
  const fields = parseHolder(holder);
  return {
    pid: Number(fields['pid'] ?? 0),
    host: textField(fields, 'host') ?? 'an unknown host',
    since: Number(fields['since'] ?? 0),
    command: textField(fields, 'command') ?? holder,
  };
}

/** Tolerates invalid JSON, since the Lease may have been written by hand. */
function parseHolder(holder: string): ReturnType<typeof fieldsOf> {
  try {
    return fieldsOf(JSON.parse(holder));
  } catch {
    return {};
  }
}
