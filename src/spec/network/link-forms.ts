/**
 * Normalises link settings. v1alpha1 and the link documents name the same settings differently, and the cluster file accepts
 * both. These functions are pure. `wanted-links.ts` decides which link has the node's address.
 */
import { createHash } from 'node:crypto';
import { parseCidr, parseIp } from '../ip.ts';
import type { Link } from '../model.ts';
import { isRecord, listAt, textsAt, valueAt } from '../patch-facts.ts';

export type LinkFields = Readonly<Record<string, unknown>>;

/** How a link is selected on the machine. */
export type LinkChoice =
  | { readonly kind: 'name'; readonly name: string }
  | { readonly kind: 'mac'; readonly mac: string }
  | { readonly kind: 'selector'; readonly selector: LinkFields };

export type LinkType = 'physical' | 'bond' | 'bridge' | 'dummy' | 'wireguard';

export interface DesiredRoute {
  /** The destination network. Absent for the default route. */
  readonly destination?: string;
  readonly gateway?: string;
  readonly rest: LinkFields;
}

export interface DesiredVip {
  readonly ip: string;
  /** Additional settings of a cloud VIP, in v1alpha1 format. */
  readonly rest: LinkFields;
}

/** Settings that links and VLANs have in common. */
export interface Addressing {
  /** Addresses in CIDR notation. */
  readonly addresses: readonly string[];
  readonly routes: readonly DesiredRoute[];
  /** Whether the link uses DHCP. Undefined if the cluster file does not say. */
  readonly dhcp?: boolean;
  readonly dhcpOptions: LinkFields;
  readonly mtu?: number;
  readonly vips: readonly DesiredVip[];
  /** Other keys, passed through unchanged. */
  readonly rest: LinkFields;
}

export interface VlanForm extends Addressing {
  readonly id: unknown;
  /** An explicit name. By default, Talos derives one from the parent and id. */
  readonly name?: string;
}

export interface LinkForm extends Addressing {
  readonly type: LinkType;
  readonly choice: LinkChoice;
  /** The link's name in the cluster file, even if it is selected by MAC or selector. */
  readonly ownName?: string;
  /** The bond or bridge options without the ports, or the WireGuard settings. */
  readonly options: LinkFields;
  readonly ports: readonly LinkChoice[];
  /** The bridge named in this link's `bridgePort`. */
  readonly master?: string;
  readonly vlans: readonly VlanForm[];
  readonly isIgnored: boolean;
}

export function linkForm(link: Link): LinkForm {
  const { ignore, dummy: _dummy, wireguard, bridgePort, ...rest } = link.rest;
  const type = typeOf(link);
  const grouped = link.bond ?? link.bridge ?? {};
  const { interfaces: _interfaces, links: _links, deviceSelectors: _selectors, ...options } = grouped;
  const master = valueAt(bridgePort, 'master');

  return {
    ...addressing({
      ...rest,
      addresses: link.addresses,
      routes: link.routes,
      dhcp: link.dhcp,
      mtu: link.mtu,
      vip: link.vip,
    }),
    type,
    choice: choiceOf(link, type),
    ownName: link.name,
    options: isRecord(wireguard) ? wireguard : options,
    ports: portsOf(grouped),
    master: typeof master === 'string' ? master : undefined,
    vlans: link.vlans.map(vlanForm),
    isIgnored: ignore === true,
  };
}

/** Like Talos (machinery `VLANLinkName`), shortens a long parent name to four letters plus part of its hash. */
export function vlanLinkName(parent: string, id: unknown): string {
  if (parent.length <= MAX_LINK_NAME_LENGTH - 5) return `${parent}.${String(id)}`;
  const hash = createHash('sha256').update(parent).digest('hex').slice(0, 6);
  return `${parent.slice(0, 4)}${hash}.${String(id)}`;
}

export const MAX_LINK_NAME_LENGTH = 15;

function isDefaultDestination(destination: string | undefined): boolean {
  return destination === undefined || destination === '' || destination === '0.0.0.0/0' || destination === '::/0';
}

function typeOf(link: Link): LinkType {
  if (link.bond !== undefined) return 'bond';
  if (link.bridge !== undefined) return 'bridge';
  if (isRecord(link.rest['wireguard'])) return 'wireguard';
  return link.rest['dummy'] === true ? 'dummy' : 'physical';
}

/** A physical link is selected by its MAC or selector if it has one. All other links are selected by name. */
function choiceOf(link: Link, type: LinkType): LinkChoice {
  if (type === 'physical') {
    if (link.mac !== undefined) return { kind: 'mac', mac: link.mac.toLowerCase() };
    if (link.selector !== undefined) return { kind: 'selector', selector: link.selector };
  }
  return { kind: 'name', name: link.name ?? '' };
}

const MAC = /^[0-9a-fA-F]{2}([:-][0-9a-fA-F]{2}){5}$/;

function portsOf(group: LinkFields): readonly LinkChoice[] {
  const named = [...textsAt(group, 'interfaces'), ...textsAt(group, 'links')].map((text): LinkChoice =>
    MAC.test(text) ? { kind: 'mac', mac: text.toLowerCase().replaceAll('-', ':') } : { kind: 'name', name: text },
  );
  const selected = listAt(group, 'deviceSelectors')
    .filter(isRecord)
    .map((selector): LinkChoice => {
      const mac = exactMac(selector);
      return mac === undefined ? { kind: 'selector', selector } : { kind: 'mac', mac };
    });

  return [...named, ...selected];
}

/** The MAC of a selector that has no other condition. */
export function exactMac(selector: LinkFields): string | undefined {
  const { hardwareAddr, permanentAddr, physical, ...others } = selector;
  const mac = permanentAddr ?? hardwareAddr;
  const isAlone = Object.keys(others).length === 0 && physical !== false;
  return isAlone && typeof mac === 'string' && MAC.test(mac) ? mac.toLowerCase().replaceAll('-', ':') : undefined;
}

function vlanForm(words: LinkFields): VlanForm {
  const { vlanId, vlanID, name, ...rest } = words;
  return { ...addressing(rest), id: vlanID ?? vlanId, name: typeof name === 'string' ? name : undefined };
}

function addressing(words: LinkFields): Addressing {
  const { addresses, cidr, routes, dhcp, dhcpOptions, mtu, vip, ...rest } = words;
  const options = isRecord(dhcpOptions) ? dhcpOptions : {};

  // DHCP is off if both IP families are disabled.
  const isEmpty = options['ipv4'] === false && options['ipv6'] !== true;
  return {
    addresses: [...addressTexts(addresses), ...addressTexts([cidr])].map(withPrefixLength),
    routes: (Array.isArray(routes) ? routes : []).filter(isRecord).map(routeForm),
    ...(typeof dhcp === 'boolean' && { dhcp: dhcp && !isEmpty }),
    dhcpOptions: options,
    ...(typeof mtu === 'number' && { mtu }),
    vips: vipsOf(vip),
    rest: Object.fromEntries(Object.entries(rest).filter(([, value]) => value !== undefined)),
  };
}

function addressTexts(entries: unknown): readonly string[] {
  return (Array.isArray(entries) ? entries : []).flatMap((entry: unknown) => {
    const text = isRecord(entry) ? entry['address'] : entry;
    return typeof text === 'string' ? [text] : [];
  });
}

/** Adds /32 or /128 to an address without a prefix, which is how v1alpha1 reads it. */
function withPrefixLength(address: string): string {
  if (parseCidr(address) !== undefined) return address;
  const ip = parseIp(address);
  return ip === undefined ? address : `${address}/${ip.kind() === 'ipv6' ? 128 : 32}`;
}

function routeForm(words: LinkFields): DesiredRoute {
  const { network, destination = network, gateway, ...rest } = words;
  const target = typeof destination === 'string' && !isDefaultDestination(destination) ? destination : undefined;

  return {
    destination: target,
    gateway: typeof gateway === 'string' ? gateway : undefined,
    rest,
  };
}

function vipsOf(vip: unknown): readonly DesiredVip[] {
  if (typeof vip === 'string') return [{ ip: vip, rest: {} }];
  if (!isRecord(vip)) return [];
  const { ip, ...rest } = vip;
  return typeof ip === 'string' ? [{ ip, rest }] : [];
}
