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
import { acceptedRoutes, usedRoutes, type DefaultRoute } from './default-routes.ts';
import { portsOf, resolveLinks, type ResolvedLinks } from './link-selection.ts';
import { ipOf } from '../../talos/effective/links.ts';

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
  readonly runsDhcp6?: boolean;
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
  const cards = machine.definition.links;
  const resolved = resolveLinks(desired, cards);
  const earlier = (machine.run?.earlierConfigs ?? []).flatMap(({ network }) => resolveLinks(network, cards).links);
  const entriesOf = (name: string): readonly DesiredLink[] => resolved.links.filter((link) => link.name === name);
  const virtual = resolved.links.filter(({ kind }) => kind !== 'physical');
  const names = new Set([...cards, ...virtual].map(({ name }) => name));
  const hasDefaultDhcp = desired?.turnsDefaultDhcpOff !== true;
  const links = [...names].map((name) => effectiveLink(name, { cards, resolved, earlier, hasDefaultDhcp }));
  const addresses: EffectiveAddress[] = [];
  const gateways: DefaultRoute[] = [];

  for (const link of links.filter(({ isUp }) => isUp)) {
    addStatic(link.name, entriesOf(link.name), addresses, gateways);
    // A DHCP server does not hand out an address that is in use.
    const used = resolved.links.flatMap((other) => (other.name === link.name ? [] : other.addresses.map(ipOf)));
    const offered = offeredAddresses(link, machine).filter(({ kind, ip }) => kind !== 'dhcp' || !used.includes(ip));
    if (link.master === undefined) addInitial(link, offered, { addresses, gateways });
  }

  addStatic('lo', entriesOf('lo'), addresses, gateways);
  const [hostname = '', ...domain] = hostnameOf(machine, desired, addresses, seed).split('.');
  const nameservers =
    desired === undefined || desired.nameservers.length === 0 ? DEFAULT_NAMESERVERS : desired.nameservers;

  return {
    links,
    ...connectivity({ links, addresses, gateways: usedRoutes(acceptedRoutes(gateways)), nameservers }, machine),
    gateways: acceptedRoutes(gateways),
    routes: links.flatMap((link) => routesOn(link.name, addresses, entriesOf(link.name))),
    hostname,
    domain: domain.join('.'),
    nameservers,
    searchDomains: desired?.searchDomains ?? [],
    timeservers: desired === undefined || desired.timeservers.length === 0 ? DEFAULT_TIMESERVERS : desired.timeservers,
  };
}

/** Linux rejects a gateway outside the link's subnets. */
function routesOn(
  name: string,
  addresses: readonly EffectiveAddress[],
  entries: readonly DesiredLink[],
): EffectiveNetwork['routes'] {
  const routes = entries.flatMap((wanted) => wanted.routes ?? []);
  const networks = [
    'fe80::/10',
    ...addresses.flatMap(({ ip, prefix, link }) => (link === name ? `${ip}/${prefix}` : [])),
    ...routes.flatMap(({ destination, gateway }) => (gateway === '' ? destination : [])),
  ];

  return routes
    .filter(({ gateway }) => gateway === '' || networks.some((network) => isInside(gateway, network)))
    .map((route) => ({ ...route, link: name }));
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
      if (!addresses.some((address) => address.ip === ip && address.link === link)) {
        addresses.push({ ip, prefix: Number(prefix ?? (isIP(ip) === 6 ? 128 : 32)), link, source: 'configuration' });
      }
    }
    for (const gateway of wanted.gateways) gateways.push({ link, gateway, metric: wanted.metrics?.[gateway] });
  }
}

/** The addresses that DHCP or the platform has for a link. A virtual link without a lease of its own gets the machine's. */
function offeredAddresses({ name, kind, vlan }: EffectiveLink, machine: Machine): readonly InitialAddress[] {
  const first = machine.definition.links[0]?.name;
  const own = initialAddresses(machine).filter(({ link = first }) => link === name);
  if (kind === 'physical' || own.some(({ ip }) => isIP(ip) === 4)) return own;
  if (machine.surroundings?.vlans.includes(vlan) === false) return [];
  return [...machine.leases.filter((lease) => lease.kind === 'dhcp').slice(0, 1), ...own];
}

function addInitial(link: EffectiveLink, leases: readonly InitialAddress[], into: AddressAccumulator): void {
  for (const lease of leases) {
    if (lease.kind === 'dhcp' && !link.runsDhcp) continue;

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

interface LinkContext {
  readonly cards: readonly LinkDefinition[];
  readonly resolved: ResolvedLinks;
  readonly hasDefaultDhcp: boolean;
  /** The links of this boot's earlier configs. A card keeps the last MTU that it was given. */
  readonly earlier: readonly DesiredLink[];
}

function effectiveLink(name: string, { cards, resolved, earlier, hasDefaultDhcp }: LinkContext): EffectiveLink {
  const own = resolved.links.filter((link) => link.name === name);
  const card = cards.find((one) => one.name === name);
  const given = [...earlier.filter((link) => link.name === card?.name), ...own];
  const virtual = own.find(({ kind }) => kind !== 'physical');
  const master = resolved.links.find(({ kind, members }) => kind !== 'other' && members.includes(name))?.name;
  const beneath = portsOf(name, resolved.links);
  const ports = cards.filter((one) => beneath.includes(one.name));
  const wantsDhcp = own.length === 0 ? hasDefaultDhcp && master === undefined : own.some(({ dhcp }) => dhcp === true);
  const vipDocuments = resolved.vipDocuments.filter(({ link }) => link === name);

  return {
    name,
    kind: virtual?.kind ?? 'physical',
    vlan: virtual?.vlanId ?? 0,
    ports: ports.map((port) => port.name),
    mac: (ports[0] ?? cards[0])?.mac ?? '00:00:00:00:00:00',
    mtu: Math.min(given.findLast(({ mtu }) => mtu !== undefined)?.mtu ?? card?.mtu ?? 1500, card?.mtu ?? Infinity),
    isUp: card?.carrier !== false,
    runsDhcp: wantsDhcp,
    master,
    runsDhcp6: own.some(({ dhcp6 }) => dhcp6 === true) || undefined,
    vips: [...own.flatMap(({ vip }) => vip ?? []), ...vipDocuments.map(({ ip }) => ip)],
    definition: card,
    alias: resolved.aliases.get(name),
  };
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
