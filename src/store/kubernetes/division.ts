/**
 * Divides clusters among replicas. Each replica renews a heartbeat Lease, and each cluster has a Lease that names its replica. This decides
 * only who watches; a change also needs the cluster's lock. A replica can therefore keep watching during an API server outage, when alerts
 * matter most.
 */
import { createHash } from 'node:crypto';
import { IchorError, messageOf } from '../../base/errors.ts';
import { monotonic, sleep } from '../../base/system.ts';
import type { Lease, NamespacedName } from '../../kubernetes/port.ts';
import type { Division, DivisionOptions } from '../port.ts';
import { processOf, type KubernetesLocks, type LeaseContext } from './locks.ts';

type Leases = ReadonlyMap<string, Lease>;

const MAX_PAUSE_MS = 5_000;

export class LeaseSharding implements Division {
  readonly #deps: LeaseContext;
  readonly #locks: KubernetesLocks;
  readonly #options: DivisionOptions;
  readonly #ownedClusters = new Map<string, AbortController>();
  readonly #closed = new AbortController();
  #clusters: readonly string[] = [];
  #isStoreDown = false;
  #running: Promise<void> | undefined;

  constructor(deps: LeaseContext, locks: KubernetesLocks, options: DivisionOptions) {
    this.#deps = deps;
    this.#locks = locks;
    this.#options = options;
  }

  /** Rejects on a permanent failure, such as missing permissions. */
  async start(): Promise<void> {
    this.follow(this.#options.clusters);
    await this.#reconcile().catch((reason: unknown) => {
      if (!(reason instanceof IchorError) || !['unreachable', 'deadline'].includes(reason.code)) throw reason;
      this.#reportStoreFailure(reason);
    });
    this.#running = this.#run();
  }

  follow(clusters: readonly string[]): void {
    this.#clusters = clusters.toSorted();
  }

  claim(cluster: string): AbortSignal | undefined {
    return this.#ownedClusters.get(cluster)?.signal;
  }

  /** Deletes the replica's Lease, which frees its clusters for the others. */
  async close(): Promise<void> {
    this.#closed.abort();
    await this.#running;
    for (const cluster of this.#ownedClusters.keys()) this.#drop(cluster);
    const { api, id } = this.#deps;
    const place = this.#namespacedName(api.nameOf('replica', id));

    try {
      const lease = await api.lease(place);
      if (lease !== undefined) await api.deleteLease(place, lease);
    } catch (reason) {
      this.#reportStoreFailure(reason);
    }
  }

  async #run(): Promise<void> {
    const { api, leaseMs } = this.#deps;
    const { signal } = this.#closed;

    for (;;) {
      await sleep(api.clock, Math.min(leaseMs / 6, MAX_PAUSE_MS), signal).catch(() => undefined);
      if (signal.aborted) return;
      await this.#reconcile().catch((reason: unknown) => this.#reportStoreFailure(reason));
    }
  }

  async #reconcile(): Promise<void> {
    const { api, leaseExpiry, id } = this.#deps;
    const askedAt = monotonic(api.clock);
    const clusters = this.#clusters;
    const leases = await api.leases();
    leaseExpiry.observeAll(leases, askedAt);
    for (const cluster of this.#ownedClusters.keys())
      if (leases.get(api.nameOf('watch', cluster))?.holder !== id) this.#drop(cluster);

    // Replicas with different cluster lists, as happens briefly after a commit, compute their shares separately.
    const group = createHash('sha256').update(JSON.stringify(clusters)).digest('hex').slice(0, 16);
    if (!(await this.#write(api.nameOf('replica', id), leases, `${id} ${group}`))) return;

    const peers = [...leases]
      .filter(([name]) => name.startsWith(api.nameOf('replica')) && !leaseExpiry.hasExpired(name))
      .flatMap(([, { holder }]) => (holder.endsWith(` ${group}`) ? holder.split(' ', 1) : []));
    await this.#balance(leases, clusters, shareOf(id, peers, clusters.length));
    await this.#sweep(leases, clusters);
    if (this.#isStoreDown) this.#options.onProblem(undefined);
    this.#isStoreDown = false;
  }

  async #balance(leases: Leases, clusters: readonly string[], share: number): Promise<void> {
    const { api, id } = this.#deps;
    const leaseOf = (cluster: string): Lease | undefined => leases.get(api.nameOf('watch', cluster));
    const heldClusters = clusters.filter((cluster) => leaseOf(cluster)?.holder === id);
    let count = heldClusters.length;

    for (const cluster of heldClusters.toReversed()) {
      const lease = leaseOf(cluster);
      if (count <= share || lease === undefined || this.#isBusyWith(cluster)) this.#adopt(cluster);
      else {
        this.#drop(cluster);
        await api.deleteLease(this.#namespacedName(api.nameOf('watch', cluster)), lease);
        count -= 1;
      }
    }

    for (const cluster of clusters) {
      if (count >= share || !this.#isClaimable(cluster, leases)) continue;
      if (!(await this.#write(api.nameOf('watch', cluster), leases, id))) continue;
      this.#adopt(cluster);
      count += 1;
    }
  }

  #isClaimable(cluster: string, leases: Leases): boolean {
    const { api, leaseExpiry } = this.#deps;
    const holder = leases.get(api.nameOf('watch', cluster))?.holder;
    if (holder === undefined) return true;
    const lock = api.nameOf('lock', cluster);
    const isInRun = processOf(leases.get(lock)?.holder ?? '') === holder && !leaseExpiry.hasExpired(lock);
    return this.#isReplicaGone(holder, leases) && !isInRun;
  }

  #isReplicaGone(replica: string, leases: Leases): boolean {
    const { api, leaseExpiry, id } = this.#deps;
    const name = api.nameOf('replica', replica);
    return replica !== id && (!leases.has(name) || leaseExpiry.hasExpired(name));
  }

  /** Removes the Leases of dead replicas, and of clusters that are in no file any more. */
  async #sweep(leases: Leases, clusters: readonly string[]): Promise<void> {
    const { api, leaseExpiry, id } = this.#deps;
    for (const cluster of this.#ownedClusters.keys())
      if (!clusters.includes(cluster) && !this.#isBusyWith(cluster)) this.#drop(cluster);
    const wanted = new Set([...clusters, ...this.#ownedClusters.keys()].map((cluster) => api.nameOf('watch', cluster)));

    for (const [name, lease] of leases) {
      const isLeft = name.startsWith(api.nameOf('watch'))
        ? !wanted.has(name) && (lease.holder === id || this.#isReplicaGone(lease.holder, leases))
        : name.startsWith(api.nameOf('replica')) && leaseExpiry.hasExpired(name);
      if (isLeft) await api.deleteLease(this.#namespacedName(name), lease);
    }
  }

  /** Writes the Lease. Returns false if another replica wrote it first. */
  async #write(name: string, leases: Leases, holder: string): Promise<boolean> {
    const { api, leaseMs } = this.#deps;
    const before = leases.get(name);
    const now = api.clock.now();
    const isOwn = before?.holder === holder;
    const terms = {
      holder,
      durationMs: leaseMs,
      acquiredAt: isOwn ? before.acquiredAt : now,
      renewedAt: now,
      transitions: before === undefined ? 0 : before.transitions + (isOwn ? 0 : 1),
    };

    return (await api.writeLease({ place: this.#namespacedName(name), before, terms })) !== undefined;
  }

  #isBusyWith(cluster: string): boolean {
    return this.#locks.isBusyWith(cluster) || this.#options.isBusyWith(cluster);
  }

  #adopt(cluster: string): void {
    if (!this.#ownedClusters.has(cluster)) this.#ownedClusters.set(cluster, new AbortController());
  }

  #drop(cluster: string): void {
    const own = this.#ownedClusters.get(cluster);
    this.#ownedClusters.delete(cluster);
    own?.abort(new IchorError('interrupted', `${cluster} is being handed over to another replica`));
  }

  #reportStoreFailure(reason: unknown): void {
    this.#deps.leaseExpiry.reset();
    if (!this.#isStoreDown) this.#options.onProblem(messageOf(reason));
    this.#isStoreDown = true;
  }

  #namespacedName(name: string): NamespacedName {
    return { namespace: this.#deps.api.namespace, name };
  }
}

/** The number of clusters that this replica should watch. The replicas' shares differ by at most one, and add up to the total. */
function shareOf(id: string, peers: readonly string[], clusters: number): number {
  const all = [...new Set([id, ...peers])].toSorted();
  return Math.floor(clusters / all.length) + (all.indexOf(id) < clusters % all.length ? 1 : 0);
}
