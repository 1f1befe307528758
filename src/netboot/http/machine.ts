/** A machine that requests its config: its claimed identity, which anybody could fake, and the facts that the server observes. */
import type { ConfigRequest } from './exchange.ts';

export interface RequestingMachine {
  readonly uuid?: string;
  /** The MAC of Talos' first link, which may not be the link that sent the request. */
  readonly mac?: string;
  readonly serial?: string;
  /** Where the request came from. */
  readonly address: string;
  /** The MAC that ARP reports for `address`. Set only on a directly attached network. */
  readonly neighbour?: string;
  /** Why this computer's ARP table could not be read. */
  readonly neighbourError?: string;
}

/** The identity fields that the kernel arguments make Talos send (`talos.config.oauth.extra_variable`). */
export const IDENTITY_VARIABLES = ['uuid', 'mac', 'serial'] as const;

/** Values are shown to the user, so they are truncated. Real ones are shorter than this. */
const MAX_VALUE_LENGTH = 64;

export function machineFrom({ form, address, neighbour, neighbourError }: ConfigRequest): RequestingMachine {
  const field = (name: (typeof IDENTITY_VARIABLES)[number]): string | undefined => {
    const value = (form.get(name) ?? '').slice(0, MAX_VALUE_LENGTH).replaceAll(/[^\x20-\x7e]|`/g, '?');
    return value === '' ? undefined : value;
  };
  const uuid = field('uuid')?.toLowerCase();
  const mac = field('mac')?.toLowerCase();
  const serial = field('serial');

  return {
    uuid,
    mac,
    serial,
    address,
    neighbour,
    neighbourError,
  };
}

/** A partial identity. Absent and undefined fields are equivalent. */
export type PartialMachineIdentity = { readonly [Key in keyof RequestingMachine]?: RequestingMachine[Key] | undefined };

/**
 * Whether two requests come from the same machine, for example before and after a reboot. DHCP may have changed its IP address, so the MACs
 * seen by ARP are compared. Behind a router there is no MAC, and the IP address is used.
 */
export function isSameMachine(one: PartialMachineIdentity, other: PartialMachineIdentity): boolean {
  const isCardSeen = one.neighbour !== undefined && other.neighbour !== undefined;
  return (
    one.uuid === other.uuid &&
    one.mac === other.mac &&
    one.serial === other.serial &&
    (isCardSeen ? one.neighbour === other.neighbour : one.address === other.address)
  );
}
