/** Judges other processes' Leases by this process's clock alone: one has run out when it was seen unchanged for as long as it lasts. */
import { monotonic, type Clock } from '../../base/system.ts';
import type { Lease } from '../../kubernetes/port.ts';

export class Sightings {
  readonly #clock: Clock;
  readonly #seen = new Map<string, { readonly version: string; readonly since: number; readonly isOver: boolean }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** `askedAt`: the answer may have been on its way for long, and shows nothing later than that. */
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

  /** While the API server is away nobody can renew. Afterwards each holder gets the whole time again. */
  forget(): void {
    this.#seen.clear();
  }
}
