/** Detects expired Leases by the local clock alone: a Lease has expired once it is observed unchanged for its whole duration. */
import { monotonic, type Clock } from '../../base/system.ts';
import type { Lease } from '../../kubernetes/port.ts';

export class LeaseExpiryTracker {
  readonly #clock: Clock;
  readonly #seen = new Map<string, { readonly version: string; readonly since: number; readonly isOver: boolean }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Records an observation. Expiry is judged at `askedAt`, the request time, since the response may have been delayed. */
  see(name: string, lease: Lease | undefined, askedAt: number): void {
    if (lease === undefined) return void this.#seen.delete(name);
    const known = this.#seen.get(name);
    const since = known?.version === lease.resourceVersion ? known.since : monotonic(this.#clock);
    this.#seen.set(name, { version: lease.resourceVersion, since, isOver: askedAt - since >= lease.durationMs });
  }

  seeAll(leases: ReadonlyMap<string, Lease>, askedAt: number): void {
    for (const name of new Set([...this.#seen.keys(), ...leases.keys()])) this.see(name, leases.get(name), askedAt);
  }

  hasRunOut(name: string): boolean {
    return this.#seen.get(name)?.isOver === true;
  }

  /** Restarts all expiry timers, since no holder can renew while the API server is down. */
  forget(): void {
    this.#seen.clear();
  }
}
