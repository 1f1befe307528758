/** A machine's effective links: merges the config entries that refer to the same link. */
import { canonicalAddress } from '../values/ip-text.ts';
import type { LinkEntry } from './entries.ts';

export interface EffectiveLink extends Omit<LinkEntry, 'name'> {
  /** All names that the config uses for this link. */
  readonly names: readonly string[];
}

export function mergeLinks(entries: readonly LinkEntry[]): readonly EffectiveLink[] {
  const links: EffectiveLink[] = [];
  for (const entry of entries) {
    const index = links.findIndex((link) => isSameLink(link, entry));
    const below = links[index];
    if (below === undefined) links.push(linkOf(entry));
    else links[index] = joinLinks(below, linkOf(entry));
  }

  return links;
}

/** How a link is named in messages. */
export function describeSelector(selector: LinkEntry['selector']): string {
  if (selector.kind === 'mac') return selector.mac;
  if (selector.kind === 'name') return selector.name;
  return selector.kind === 'physical' ? 'the physical link' : JSON.stringify(selector.selector);
}

/** A link as part of a sentence. `noun` precedes a name or MAC address. */
export function describeLink(selector: LinkEntry['selector'], noun = 'link'): string {
  if (selector.kind === 'physical') return describeSelector(selector);
  if (selector.kind !== 'selector') return `${noun} ${describeSelector(selector)}`;
  const terms = Object.entries(selector.selector).map(([key, value]) =>
    key === 'match' ? String(value) : `${key}: ${String(value)}`,
  );
  return `the link with \`${terms.join(', ')}\``;
}

export function isLoopback({ selector }: Pick<LinkEntry, 'selector'>): boolean {
  return selector.kind === 'name' && selector.name === 'lo';
}

export function ipOf(cidr: string): string {
  return cidr.split('/')[0] ?? cidr;
}

function canonicalIp(cidr: string): string {
  return canonicalAddress(ipOf(cidr)) ?? cidr;
}

function linkOf({ name, ...entry }: LinkEntry): EffectiveLink {
  return { ...entry, names: name === undefined ? [] : [name] };
}

function joinLinks(one: EffectiveLink, other: EffectiveLink): EffectiveLink {
  const mtu = other.mtu ?? one.mtu;
  const parent = one.parent ?? other.parent;
  const bond = other.bond ?? one.bond;
  const portMacs = other.portMacs ?? one.portMacs;
  const portNames = other.portNames ?? one.portNames;

  return {
    selector: RANK[other.selector.kind] < RANK[one.selector.kind] ? other.selector : one.selector,
    names: [...new Set([...one.names, ...other.names])],
    dhcp: one.dhcp || other.dhcp,
    leases: [...new Set([...one.leases, ...other.leases])],
    isRouteLeased: one.isRouteLeased || other.isRouteLeased,
    addresses: [...new Set([...one.addresses, ...other.addresses])],
    vips: [...new Set([...one.vips, ...other.vips])],
    mtu,
    routes: [...one.routes, ...other.routes],
    isVirtual: one.isVirtual || other.isVirtual,
    parent,
    bond,
    ...(portMacs !== undefined && { portMacs }),
    ...(portNames !== undefined && { portNames }),
    selectsOwnVlans: (one.selectsOwnVlans ?? other.selectsOwnVlans) === true ? true : undefined,
    isConfigured: one.isConfigured || other.isConfigured,
  };
}

/** A merged link keeps its most reliable selector, which has the lowest rank. */
const RANK = { mac: 0, name: 1, selector: 2, physical: 3 };

/** True if the selectors or names match, or both have the same address. An "any physical link" selector matches the link of another entry. */
export function isSameLink(link: EffectiveLink, entry: LinkEntry): boolean {
  const left = link.selector;
  const right = entry.selector;
  if (left.kind === 'mac' && right.kind === 'mac') return left.mac === right.mac;
  if (entry.name !== undefined && link.names.includes(entry.name)) return true;
  if (left.kind === 'selector' && right.kind === 'selector') return JSON.stringify(left) === JSON.stringify(right);
  if (link.isVirtual !== entry.isVirtual) return false;

  const own = link.addresses.map(canonicalIp);
  if (entry.addresses.some((address) => own.includes(canonicalIp(address)))) return true;

  if (isLoopback(link) || isLoopback(entry)) return false;

  const matchesAnyPhysical = left.kind === 'physical' || right.kind === 'physical';
  // Two entries with addresses of their own are two links.
  return matchesAnyPhysical && !link.isVirtual && (link.addresses.length === 0 || entry.addresses.length === 0);
}
