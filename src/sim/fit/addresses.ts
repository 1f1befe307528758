/** The addresses that the surrounding network gives a machine. DHCP leases lie in the subnets that the config counts on. */
import { isIP } from 'node:net';
import { autoconfiguredIp } from '../../spec/autoconfigured.ts';
import { metaNetworkText } from '../../spec/first-boot-network.ts';
import { addressAt, isInside, parseCidr, passesSubnetFilter, isLinkLocal } from '../../spec/ip.ts';
import { type Cluster, type NodeSpec, hasIdentity } from '../../spec/model.ts';
import { ipOf } from '../../talos/effective/links.ts';
import type { InitialAddress, LinkDefinition } from '../definition.ts';
import type { DesiredLink, DesiredNetwork } from '../machine/config-network.ts';
import { resolveLinks, type ResolvedLink } from '../machine/link-selection.ts';
import { uplinkOf } from './card-needs.ts';

export interface AddressRequest {
  readonly cluster: Cluster;
  readonly node: NodeSpec;
  readonly network: DesiredNetwork;
  readonly cards: readonly LinkDefinition[];
  /** The subnet filters of the kubelet and of etcd. */
  readonly filters: readonly (readonly string[])[];
}

/** The first is the address at which the machine waits for its config. Another link gets a lease only if it asks, and the config implies its subnet. */
export function fitAddresses(request: AddressRequest): readonly InitialAddress[] {
  const { node, network, cards, filters } = request;
  const { links } = resolveLinks(network, cards);
  const uplink = uplinkOf(node, { ...network, links });
  const entriesOf = (name: string | undefined): readonly DesiredLink[] => links.filter((link) => link.name === name);
  const first = firstAddress(request, entriesOf(uplink?.name));
  const addresses: InitialAddress[] = [
    reliesOnPlatform(request, links) ? { ...first, kind: 'static', isOfPlatform: true } : first,
  ];

  for (const link of new Set(links.flatMap(({ name, dhcp }) => (dhcp === true && name !== uplink?.name ? name : [])))) {
    const held = [...addresses.map(({ ip }) => ip), ...links.flatMap((one) => one.addresses.map(ipOf))];
    const unmet = filters.filter((filter) => !held.some((ip) => passesSubnetFilter(ip, filter)));
    const subnet = subnetsAround(gatewaysOf(entriesOf(link)))[0] ?? unmet.flat().find(isLeasable);
    if (subnet === undefined || held.some((ip) => isInside(ip, subnet))) continue;
    addresses.push({ kind: 'dhcp', link, ip: freeAddress(request, subnet), prefix: prefixOf(subnet) });
  }

  return [...addresses, ...autoconfiguredAddresses(links, cards)];
}

/** True if the config turns DHCP off without giving the node its address, on a platform that can supply one, as cloud-init does. */
function reliesOnPlatform({ node, network, cards }: AddressRequest, links: readonly ResolvedLink[]): boolean {
  const { platform, address } = node;
  if (platform === 'metal' || address.kind === 'static') return false;
  const isOwn = (cidr: string): boolean => address.kind === 'dhcp' || ipOf(cidr) === address.ip;
  if (links.some(({ dhcp, addresses }) => dhcp === true || addresses.some(isOwn))) return false;
  return network.turnsDefaultDhcpOff || links.some(({ name }) => name === cards[0]?.name);
}

/** An IPv6 gateway on a link with DHCP and without an IPv6 address implies a router that advertises its prefix. */
function autoconfiguredAddresses(
  links: readonly ResolvedLink[],
  cards: readonly LinkDefinition[],
): readonly InitialAddress[] {
  return links
    .filter(({ dhcp }) => dhcp === true)
    .flatMap(({ name }): readonly InitialAddress[] => {
      const entries = links.filter((link) => link.name === name);
      if (entries.some(({ addresses }) => addresses.some((cidr) => cidr.includes(':')))) return [];
      const gateway = gatewaysOf(entries, 6).find((ip) => !isLinkLocal(ip));
      const ip = gateway === undefined ? undefined : autoconfiguredIp(`${gateway}/64`, cards[0]?.mac ?? '');
      return ip === undefined ? [] : [{ kind: 'dhcp', link: name, ip, prefix: 64 }];
    });
}

/** The node's final address if the image or a reservation provides that, otherwise a DHCP lease. */
function firstAddress(request: AddressRequest, uplink: readonly DesiredLink[]): InitialAddress {
  const { cluster, node, cards } = request;
  const { address } = node;
  const gateway = node.gateway ?? cluster.network.gateway;
  const withGateway = gateway === undefined ? {} : { gateway };
  if (address.kind === 'static' && !hasIdentity(node) && metaNetworkText(node) === undefined) {
    // A fixed address would stay on the card when the config puts it on a VLAN.
    const kind = uplink.some((link) => link.kind === 'vlan') ? 'dhcp' : 'static';
    return { kind, ip: address.ip, prefix: address.prefix, ...withGateway };
  }

  const subnet = cluster.network.subnet ?? impliedSubnet(request, uplink);
  const lease = { kind: 'dhcp', prefix: prefixOf(subnet), ...withGateway } as const;

  // Without a subnet to scan, a machine can be found only at its own address.
  if (address.kind === 'reserved' || (address.kind === 'static' && cluster.network.subnet === undefined))
    return { ...lease, ip: address.ip };

  // A node that is known only by name must keep its address when a patch makes that static.
  const [patched] =
    address.kind === 'dhcp' && node.dnsName !== undefined ? uplink.flatMap(({ addresses }) => addresses) : [];
  if (patched !== undefined) return { ...lease, ip: ipOf(patched) };

  return { ...lease, ip: autoconfiguredIp(subnet, cards[0]?.mac ?? '') ?? freeAddress(request, subnet) };
}

/** The node's subnet, for a file that does not state it. */
function impliedSubnet(
  { cluster, node: { address }, network, filters }: AddressRequest,
  uplink: readonly DesiredLink[],
): string {
  if (address.kind === 'static') return `${address.ip}/${address.prefix}`;

  const named = filters
    .flat()
    .filter(isLeasable)
    .toSorted((left, right) => prefixOf(right) - prefixOf(left));
  const gateways = gatewaysOf(uplink);
  if (address.kind === 'reserved') {
    const candidates = [...named, ...[24, 22, 20, 16].map((prefix) => `${address.ip}/${prefix}`)];
    const fitting = candidates.find((subnet) => [address.ip, ...gateways].every((ip) => isInside(ip, subnet)));
    return fitting ?? `${address.ip}/24`;
  }

  const around = subnetsAround([...gateways, network.vip?.ip ?? '', ...knownIps(cluster), cluster.endpoint.host]);
  return named[0] ?? around[0] ?? '10.0.0.0/24';
}

function gatewaysOf(entries: readonly DesiredLink[], family = 4): readonly string[] {
  return entries
    .flatMap(({ gateways, routes = [] }) => [...gateways, ...routes.map(({ gateway }) => gateway)])
    .filter((ip) => isIP(ip) === family);
}

function subnetsAround(hosts: readonly string[]): readonly string[] {
  return hosts.flatMap((host) => (isIP(host) === 4 ? `${host}/24` : []));
}

function isLeasable(subnet: string): boolean {
  return isIP(ipOf(subnet)) === 4 && prefixOf(subnet) >= 8 && prefixOf(subnet) < 30;
}

function prefixOf(subnet: string): number {
  return parseCidr(subnet)?.prefix ?? 32;
}

function knownIps({ nodes }: Cluster): readonly string[] {
  return nodes.flatMap(({ address }) => (address.kind === 'dhcp' ? [] : address.ip));
}

/** Leases stay within a /22 around the known addresses, which is the range that a network scan covers. */
const LEASE_PREFIX = 22;

/** An unused address from the top of the subnet. Each node gets another. */
function freeAddress({ cluster, node, network }: AddressRequest, subnet: string): string {
  const known = knownIps(cluster);
  const taken = new Set([
    cluster.network.gateway,
    cluster.network.vip,
    network.vip?.ip,
    cluster.endpoint.host,
    ...known,
  ]);
  const near = known.find((ip) => isInside(ip, subnet)) ?? ipOf(subnet);
  const pool = parseCidr(`${near}/${Math.max(prefixOf(subnet), LEASE_PREFIX)}`);
  if (pool === undefined) return near;

  let toSkip = cluster.nodes.indexOf(node);
  for (let offset = 2 ** (32 - pool.prefix) - 6; offset > 0; offset -= 1) {
    const ip = addressAt(pool, offset);
    if (ip === undefined || taken.has(ip)) continue;
    if (toSkip === 0) return ip;
    toSkip -= 1;
  }

  return ipOf(subnet);
}
