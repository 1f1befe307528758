/** Address leases for full DHCP mode: reservations from the cluster file, and a range for all other machines. */

export interface LeasePlan {
  /** First and last address of the range, as numbers. */
  readonly from: number;
  readonly to: number;
  /** Reservations by MAC. No other machine ever gets these addresses. */
  readonly reserved: ReadonlyMap<string, Reservation>;
  /** Addresses that are already in use: this server's, the gateway's and any VIP. */
  readonly taken: ReadonlySet<string>;
}

export interface Reservation {
  readonly address: string;
  readonly name: string;
}

export interface LeaseBookOptions {
  /** The plan from the current cluster file. */
  plan(): LeasePlan;
  /** Addresses that were given out before this server was started, by MAC. */
  readonly kept?: ReadonlyMap<string, string>;
  /** Called when a machine's address changes, so that the lease can be persisted. */
  onLease(mac: string, address: string): void;
  now(): number;
}

export const LEASE_MS = 60 * 60_000;
/** How long an offered address is held for the client. */
const OFFER_MS = 30_000;
/** How long to avoid an address that a client found in use by another machine. */
const DECLINED_MS = 10 * 60_000;

interface Lease {
  readonly address: string;
  readonly until: number;
  readonly isConfirmed: boolean;
}

export class LeaseBook {
  readonly #options: LeaseBookOptions;
  /** Leases by MAC, not by client id: firmware, iPXE and Talos on one machine send three different ids. */
  readonly #leases = new Map<string, Lease>();
  readonly #declinedUntil = new Map<string, number>();

  constructor(options: LeaseBookOptions) {
    this.#options = options;
    for (const [mac, address] of options.kept ?? [])
      this.#leases.set(mac, { address, until: options.now() + LEASE_MS, isConfirmed: true });
  }

  /** Offers an address, preferring the machine's previous one. Undefined if none is free. */
  offer(mac: string, wanted?: string): string | undefined {
    const address = this.#choose(mac, wanted);
    const currentLease = this.#leases.get(mac);
    if (address !== undefined && !(currentLease?.address === address && currentLease.isConfirmed))
      this.#leases.set(mac, { address, until: this.#options.now() + OFFER_MS, isConfirmed: false });
    return address;
  }

  /** Leases the address to the machine. Returns false if the machine may not have it. */
  take(mac: string, address: string): boolean {
    if (this.#choose(mac, address) !== address) return false;
    const before = this.#leases.get(mac);
    this.#leases.set(mac, { address, until: this.#options.now() + LEASE_MS, isConfirmed: true });
    if (before?.address !== address || !before.isConfirmed) this.#options.onLease(mac, address);
    return true;
  }

  isKnown(mac: string): boolean {
    return this.#options.plan().reserved.has(mac) || this.#leases.get(mac)?.isConfirmed === true;
  }

  /** Drops the lease when the machine releases it or accepts another server's offer. */
  forget(mac: string): void {
    this.#leases.delete(mac);
  }

  decline(mac: string, address: string): void {
    this.#leases.delete(mac);
    this.#declinedUntil.set(address, this.#options.now() + DECLINED_MS);
  }

  #choose(mac: string, wanted: string | undefined): string | undefined {
    const { from, to, reserved, taken } = this.#options.plan();
    const own = reserved.get(mac)?.address;
    if (own !== undefined) return own;

    const now = this.#options.now();
    const others = new Set([...reserved.values()].map(({ address }) => address));
    for (const [holder, { address, until }] of this.#leases) if (holder !== mac && until > now) others.add(address);
    const isFree = (address: string): boolean =>
      !others.has(address) && !taken.has(address) && (this.#declinedUntil.get(address) ?? 0) <= now;
    const isInRange = (address: string): boolean => ipv4ToNumber(address) >= from && ipv4ToNumber(address) <= to;
    for (const address of [this.#leases.get(mac)?.address, wanted])
      if (address !== undefined && isInRange(address) && isFree(address)) return address;
    const size = to - from + 1;

    // Start at a hash of the MAC, so that two servers with the same cluster file offer the same address.
    const start = [...mac].reduce((sum, character) => (sum * 31 + character.charCodeAt(0)) % 1_000_003, 7) % size;
    for (let step = 0; step < size; step += 1) {
      const address = numberToIpv4(from + ((start + step) % size));
      if (isFree(address)) return address;
    }

    return undefined;
  }
}

export function ipv4ToNumber(address: string): number {
  return address.split('.').reduce((sum, part) => sum * 256 + Number(part), 0);
}

function numberToIpv4(number: number): string {
  return [24, 16, 8, 0].map((shift) => Math.floor(number / 2 ** shift) % 256).join('.');
}
