/** A machine that asks for its config: the identity that it claims, which anybody could claim, and the facts that the server sees. */
import type { Asked } from './exchange.ts';

export interface AskingMachine {
  readonly uuid?: string;
  /** Talos names the first of its links, which need not be the one that it speaks through. */
  readonly mac?: string;
  readonly serial?: string;
  /** Where the request came from. */
  readonly address: string;
  /** The hardware address behind `address`, where that is on a network of ours. */
  readonly neighbour?: string;
  /** Why this computer's ARP table could not be read. */
  readonly neighbourError?: string;
}

/** The kernel arguments ask Talos for exactly these (`talos.config.oauth.extra_variable`). */
export const TOLD_VARIABLES = ['uuid', 'mac', 'serial'] as const;

/** Longer than any of them is; what is said here ends up in front of a person. */
const LONGEST_VALUE = 64;

export function machineFrom({ form, address, neighbour, neighbourError }: Asked): AskingMachine {
  const told = (name: (typeof TOLD_VARIABLES)[number]): string | undefined => {
    const value = (form.get(name) ?? '').slice(0, LONGEST_VALUE).replaceAll(/[^\x20-\x7e]|`/g, '?');
    return value === '' ? undefined : value;
  };
  const uuid = told('uuid')?.toLowerCase();
  const mac = told('mac')?.toLowerCase();
  const serial = told('serial');
  return {
    ...(uuid !== undefined && { uuid }),
    ...(mac !== undefined && { mac }),
    ...(serial !== undefined && { serial }),
    address,
    ...(neighbour !== undefined && { neighbour }),
    ...(neighbourError !== undefined && { neighbourError }),
  };
}

/** As far as it is known; absent and undefined are the same. */
export type ComparedMachine = { readonly [Key in keyof AskingMachine]?: AskingMachine[Key] | undefined };

/**
 * Two requests of one machine: it has started anew, and what it was told before is forgotten there. A DHCP server may have given it another address by then: it
 * is known by its network card. Behind a router no card is seen, and the address counts in its place.
 */
export function isSameMachine(one: ComparedMachine, other: ComparedMachine): boolean {
  const isCardSeen = one.neighbour !== undefined && other.neighbour !== undefined;
  return (
    one.uuid === other.uuid &&
    one.mac === other.mac &&
    one.serial === other.serial &&
    (isCardSeen ? one.neighbour === other.neighbour : one.address === other.address)
  );
}
