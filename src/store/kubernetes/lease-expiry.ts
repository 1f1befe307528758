/** Detects expired Leases by the local clock alone: a Lease has expired once it is observed unchanged for its whole duration. */
import { monotonic, type Clock } from '../../base/system.ts';
import type { Lease } from '../../kubernetes/port.ts';

export class LeaseExpiryTracker {
  readonly #clock: Clock;
  readonly #observed = new Map<
    string,
    { readonly version: string; readonly since: number; readonly isExpired: boolean }
  >();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Records an observation. Expiry is judged at `askedAt`, the request time, since the response may have been delayed. */
  observe(name: string, lease: Lease | undefined, askedAt: number): void {
    if (lease === undefined) return void this.#observed.delete(name);
    const known = this.#observed.get(name);
    const since = known?.version === lease.resourceVersion ? known.since : monotonic(this.#clock);
    this.#observed.set(name, { version: lease.resourceVersion, since, isExpired: askedAt - since >= lease.durationMs });
  }

  observeAll(leases: ReadonlyMap<string, Lease>, askedAt: number): void {
    for (const name of new Set([...this.#observed.keys(), ...leases.keys()]))
      this.observe(name, leases.get(name), askedAt);
  }

  hasExpired(name: string): boolean {
    return this.#observed.get(name)?.isExpired === true;
  }

  /** Restarts all expiry timers, since no holder can renew while the API server is down. */
  reset(): void {
    this.#observed.clear();
  }
}
