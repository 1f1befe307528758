/**
 * Computes a machine's effective links, addresses and hostname from its hardware, DHCP or the platform, and its config. Any link or DHCP
 * document disables default DHCP on all links; a v1alpha1 interface does so only on its own link.
 */
import { isIP } from 'node:net';
import { isInside } from '../../spec/ip.ts';
import type { InitialAddress, LinkDefinition } from '../definition.ts';
import { seededHex } from '../seeded.ts';
import type { DesiredLink, DesiredNetwork, DesiredRoute } from './config-network.ts';
import { initialAddresses, NETWORK_ID } from './meta-network.ts';
import type { Machine } from './state.ts';
import { isResolver, isAddressReachable, type Attachment } from './surroundings.ts';
import { at, flagAt, textAt } from './tree.ts';
import { acceptedRoutes, usedRoutes, type DefaultRoute } from './default-routes.ts';

export const DEFAULT_NAMESERVERS: readonly string[] = ['1.1.1.1', '8.8.8.8'];

export interface EffectiveAddress {
  readonly ip: string;
  readonly prefix: number;
  readonly link: string;
  readonly source: 'dhcp' | 'platform' | 'configuration' | 'vip';
  /** True if the surrounding network cannot reach this address. */
  readonly isLost?: true;
}

export interface EffectiveLink extends Attachment {
  readonly name: string;
  readonly alias?: string;
  readonly mac: string;
  readonly kind: DesiredLink['kind'];
  readonly mtu: number;
  readonly isUp: boolean;
  readonly definition?: LinkDefinition;
  readonly master?: string;
  readonly runsDhcp: boolean;
  /** The VIPs that are assigned to this link when its node wins the election. */
  readonly vips: readonly string[];
}

export interface EffectiveNetwork {
  readonly links: readonly EffectiveLink[];
  readonly addresses: readonly EffectiveAddress[];
  readonly gateways: readonly DefaultRoute[];
  /** The config's non-default routes that the kernel accepts. */
  readonly routes: readonly (DesiredRoute & { readonly link: string })[];
  readonly hostname: string;
  readonly domain: string;
  readonly nameservers: readonly string[];
  readonly searchDomains: readonly string[];
  readonly timeservers: readonly string[];
  /** True if the machine can reach hosts beyond its own subnets. */
  readonly hasWayOut: boolean;
  /** True if the machine can resolve DNS names. */
  readonly hasResolver: boolean;
}

const DEFAULT_TIMESERVERS = ['time.cloudflare.com'];

/** Caches `networkOf`, which runs at every step of every machine although its input seldom changes. */
const networkCache = new WeakMap<Machine['leases'], CachedNetwork>();

interface CachedNetwork {
  readonly definition: Machine['definition'];
  readonly surroundings: Machine['surroundings'];
  readonly meta: string | undefined;
  readonly desired: DesiredNetwork | undefined;
  readonly seed: string;
  readonly network: EffectiveNetwork;
}

export function networkOf(machine: Machine, desired: DesiredNetwork | undefined, seed: string): EffectiveNetwork {
  const { definition, leases, surroundings } = machine;
  const meta = machine.meta[NETWORK_ID];
  const before = networkCache.get(leases);
  if (
    before?.definition === definition &&
    before.desired === desired &&
    before.seed === seed &&
    before.meta === meta &&
    before.surroundings === surroundings
  )
    return before.network;
  const network = effectiveNetwork(machine, desired, seed);
  networkCache.set(leases, { definition, surroundings, meta, desired, seed, network });
  return network;
}

function effectiveNetwork(machine: Machine, desired: DesiredNetwork | undefined, seed: string): EffectiveNetwork {
  const physical = machine.definition.links;
  const slaves = new Map(
    (desired?.links ?? [])
      .filter((wanted) => wanted.kind === 'bond' || wanted.kind === 'bridge')
      .flatMap((wanted) => wanted.members.map((member) => [member, wanted.name ?? ''])),
  );
  const links: EffectiveLink[] = [];
  const addresses: EffectiveAddress[] = [];
  const gateways: DefaultRoute[] = [];
  for (const link of physical) {
    const own = (desired?.links ?? []).filter((wanted) => appliesToLink(wanted, link, desired));
    const master = slaves.get(link.name);
    const runsDhcp = master === undefined && doesDhcp(own, desired);
    links.push(effectiveLink(link, own, { master, runsDhcp, desired }));
    if (link.carrier === false) continue;
    addStatic(link.name, own, addresses, gateways);
    if (master === undefined)
      addInitial(link, initialAddresses(machine), runsDhcp, { addresses, gateways, isFirst: link === physical[0] });
  }
  for (const wanted of desired?.links ?? []) {
    if (wanted.kind === 'physical' || wanted.name === undefined) continue;
    const lower =
      physical.find((link) => wanted.members.includes(link.name) || wanted.parent === link.name) ?? physical[0];
    const vlan = wanted.kind === 'vlan' ? (wanted.vlanId ?? 0) : 0;
    links.push({
      name: wanted.name,
      vlan,
      ports: portsOf(wanted, physical, desired),
      mac: lower?.mac ?? '00:00:00:00:00:00',
      kind: wanted.kind,
      mtu: wanted.mtu ?? 1500,
      isUp: true,
      runsDhcp: desired?.links.some(({ name, dhcp }) => name === wanted.name && dhcp === true) === true,
      vips: vipsOn([wanted.name], [wanted], desired),
    });
    addStatic(wanted.name, [wanted], addresses, gateways);
    const lease = machine.leases.find((initial) => initial.kind === 'dhcp');
    if (wanted.dhcp === true && lease !== undefined && machine.surroundings?.vlans.includes(vlan) !== false)
      addInitial({ name: wanted.name, mac: '' }, [{ ...lease, link: wanted.name }], true, {
        addresses,
        gateways,
        isFirst: false,
      });
  }
  const [hostname = '', ...domain] = hostnameOf(machine, desired, addresses, seed).split('.');
  const nameservers =
    desired === undefined || desired.nameservers.length === 0 ? DEFAULT_NAMESERVERS : desired.nameservers;
  return {
    links,
    ...connectivity({ links, addresses, gateways: usedRoutes(acceptedRoutes(gateways)), nameservers }, machine),
    gateways: acceptedRoutes(gateways),
    routes: links.flatMap((link) => routesOn(link, addresses, desired)),
    hostname,
    domain: domain.join('.'),
    nameservers,
    searchDomains: desired?.searchDomains ?? [],
    timeservers: desired === undefined || desired.timeservers.length === 0 ? DEFAULT_TIMESERVERS : desired.timeservers,
  };
}

/** Linux rejects a gateway outside the link's subnets. */
function routesOn(
  { name, definition }: EffectiveLink,
  addresses: readonly EffectiveAddress[],
  desired: DesiredNetwork | undefined,
): EffectiveNetwork['routes'] {
  const routes = (desired?.links ?? [])
    .filter((wanted) => (definition === undefined ? wanted.name === name : appliesToLink(wanted, definition, desired)))
    .flatMap((wanted) => wanted.routes ?? []);
  const networks = [
    'fe80::/10',
    ...addresses.flatMap(({ ip, prefix, link }) => (link === name ? `${ip}/${prefix}` : [])),
    ...routes.flatMap(({ destination, gateway }) => (gateway === '' ? destination : [])),
  ];
  return routes
    .filter(({ gateway }) => gateway === '' || networks.some((network) => isInside(gateway, network)))
    .map((route) => ({ ...route, link: name }));
}

/** The names of the physical links beneath a link. Members chosen by a selector are not resolved. */
function portsOf(
  wanted: DesiredLink,
  links: readonly LinkDefinition[],
  desired: DesiredNetwork | undefined,
): readonly string[] {
  const all = links.map(({ name }) => name);
  const beneath = wanted.kind === 'vlan' && wanted.parent !== undefined ? [wanted.parent] : wanted.members;
  const ports = beneath.flatMap((name): readonly string[] => {
    const master = desired?.links.find(
      (link) => link.name === name && (link.kind === 'bond' || link.kind === 'bridge'),
    );
    if (master !== undefined) return portsOf(master, links, desired);
    const alias = desired?.aliases.find((item) => item.name === name);
    return links
      .filter((link) => link.name === name || (alias !== undefined && matchesAlias(alias.match, link)))
      .map((link) => link.name);
  });
  return beneath.length === 0 ? all : ports;
}

/** Computes the machine's connectivity with these settings in its surrounding network. */
function connectivity(
  {
    links,
    addresses,
    gateways,
    nameservers,
  }: Pick<EffectiveNetwork, 'links' | 'addresses' | 'gateways' | 'nameservers'>,
  machine: Machine,
): Pick<EffectiveNetwork, 'addresses' | 'hasWayOut' | 'hasResolver'> {
  const placed = addresses.map((address) =>
    isLost(address, links, machine) ? { ...address, isLost: true as const } : address,
  );
  const { surroundings } = machine;
  return {
    addresses: placed,
    hasWayOut: hasWayOut(placed, gateways, machine),
    hasResolver: nameservers.some((address) => surroundings === undefined || isResolver(surroundings, address)),
  };
}

function isLost(
  { ip, link, source }: EffectiveAddress,
  links: readonly EffectiveLink[],
  { surroundings }: Machine,
): boolean {
  const place = links.find(({ name }) => name === link);
  // A leased address is always reachable, and a dummy link is reached through the other links.
  if (surroundings === undefined || source !== 'configuration' || place === undefined) return false;
  return place.kind !== 'dummy' && place.kind !== 'other' && !isAddressReachable(surroundings, ip, place);
}

function hasWayOut(
  addresses: readonly EffectiveAddress[],
  gateways: EffectiveNetwork['gateways'],
  { surroundings }: Machine,
): boolean {
  if (surroundings === undefined || surroundings.gateways.length === 0) return true;
  return gateways.some(
    ({ link, gateway }) =>
      surroundings.gateways.includes(gateway) &&
      addresses.some((address) => address.link === link && address.isLost !== true),
  );
}

interface AddressAccumulator {
  readonly addresses: EffectiveAddress[];
  readonly gateways: DefaultRoute[];
  readonly isFirst: boolean;
}

function addStatic(
  link: string,
  desiredLinks: readonly DesiredLink[],
  addresses: EffectiveAddress[],
  gateways: DefaultRoute[],
): void {
  for (const wanted of desiredLinks) {
    for (const cidr of wanted.addresses) {
      const [ip = '', prefix] = cidr.split('/');
      if (!addresses.some((address) => address.ip === ip)) {
        addresses.push({ ip, prefix: Number(prefix ?? (isIP(ip) === 6 ? 128 : 32)), link, source: 'configuration' });
      }
    }
    for (const gateway of wanted.gateways) gateways.push({ link, gateway, metric: wanted.metrics?.[gateway] });
  }
}

function addInitial(
  link: LinkDefinition,
  leases: readonly InitialAddress[],
  runsDhcp: boolean,
  into: AddressAccumulator,
): void {
  for (const lease of leases) {
    const isHere = lease.link === undefined ? into.isFirst : lease.link === link.name;
    if (!isHere || (lease.kind === 'dhcp' && !runsDhcp)) continue;
    const { gateway, isOfPlatform = false } = lease;
    const isConfigured = into.addresses.some((address) => address.ip === lease.ip);
    const isNew = !into.gateways.some((route) => route.gateway === gateway);
    if (gateway !== undefined && (!isConfigured || (isOfPlatform && isNew)))
      into.gateways.push({ link: link.name, gateway, isOfPlatform });
    if (isConfigured) continue;
    into.addresses.push({
      ip: lease.ip,
      prefix: lease.prefix,
      link: link.name,
      source: lease.kind === 'dhcp' ? 'dhcp' : 'platform',
    });
  }
}

function doesDhcp(own: readonly DesiredLink[], desired: DesiredNetwork | undefined): boolean {
  if (own.some((wanted) => wanted.dhcp === true)) return true;
  if (own.length > 0) return false;
  return desired === undefined || !desired.turnsDefaultDhcpOff;
}

interface LinkContext {
  readonly master: string | undefined;
  readonly runsDhcp: boolean;
  readonly desired: DesiredNetwork | undefined;
}

function effectiveLink(link: LinkDefinition, own: readonly DesiredLink[], context: LinkContext): EffectiveLink {
  const alias = context.desired?.aliases.find((item) => matchesAlias(item.match, link))?.name;
  return {
    name: link.name,
    vlan: 0,
    ports: [link.name],
    mac: link.mac,
    kind: 'physical',
    mtu: Math.min(own.find((wanted) => wanted.mtu !== undefined)?.mtu ?? link.mtu ?? 1500, link.mtu ?? Infinity),
    isUp: link.carrier !== false,
    definition: link,
    runsDhcp: context.runsDhcp,
    vips: vipsOn([link.name, alias], own, context.desired),
    ...(alias === undefined ? {} : { alias }),
    ...(context.master === undefined ? {} : { master: context.master }),
  };
}

function vipsOn(
  names: readonly (string | undefined)[],
  own: readonly DesiredLink[],
  desired: DesiredNetwork | undefined,
): readonly string[] {
  const documents = (desired?.vipDocuments ?? []).filter(({ link }) => names.includes(link));
  return [...own.flatMap(({ vip }) => vip ?? []), ...documents.map(({ ip }) => ip)];
}

function appliesToLink(wanted: DesiredLink, link: LinkDefinition, desired: DesiredNetwork | undefined): boolean {
  if (wanted.kind !== 'physical') return false;
  if (wanted.name !== undefined) {
    if (wanted.name === link.name) return true;
    const alias = desired?.aliases.find((item) => item.name === wanted.name);
    return alias !== undefined && matchesAlias(alias.match, link);
  }
  if (wanted.selector === undefined) return false;
  const mac = textAt(wanted.selector, 'hardwareAddr') ?? textAt(wanted.selector, 'permanentAddr');
  const driver = textAt(wanted.selector, 'driver');
  const busPath = textAt(wanted.selector, 'busPath');
  const isPhysical = flagAt(wanted.selector, 'physical');
  if (mac !== undefined && !glob(mac.toLowerCase(), link.mac.toLowerCase())) return false;
  if (driver !== undefined && !glob(driver, link.driver ?? 'virtio_net')) return false;
  if (busPath !== undefined && !glob(busPath, link.busPath ?? '')) return false;
  return (mac ?? driver ?? busPath) !== undefined || isPhysical === true || at(wanted.selector, 'pciID') !== undefined;
}

/** Supports only the common link selectors, which compare the MAC address or the driver. */
function matchesAlias(match: string, link: LinkDefinition): boolean {
  const macs = [...match.matchAll(/["']([0-9a-fA-F:]{17})["']/g)].map((found) => (found[1] ?? '').toLowerCase());
  if (macs.length > 0) return macs.includes(link.mac.toLowerCase());
  const driver = /link\.driver\s*==\s*["']([^"']+)["']/.exec(match);
  return driver !== null && driver[1] === (link.driver ?? 'virtio_net');
}

/** Matches a glob pattern. Only `*` is supported, as in Talos' library github.com/ryanuber/go-glob. */
export function glob(pattern: string, text: string): boolean {
  const expression = pattern.replace(/[.+?^${}()|[\]\\]/g, '\\$&').replaceAll('*', '.*');
  return new RegExp(`^${expression}$`).test(text);
}

/** Without a configured hostname, Talos derives one from the first address, or from the machine's identity if stable hostnames are on. */
function hostnameOf(
  machine: Machine,
  desired: DesiredNetwork | undefined,
  addresses: readonly EffectiveAddress[],
  seed: string,
): string {
  if (desired?.hostname !== undefined) return desired.hostname;
  if (desired?.autoHostname === 'stable' || desired === undefined) {
    const digits = seededHex(seed, `hostname/${machine.definition.uuid}`, 6);
    const name = BigInt(`0x${digits}`).toString(36).padStart(6, 'a').slice(-6);
    return `talos-${name.slice(0, 3)}-${name.slice(3)}`;
  }
  const ip = addresses[0]?.ip;
  return ip === undefined ? 'talos' : `talos-${ip.replaceAll('.', '-').replaceAll(':', '-')}`;
}
