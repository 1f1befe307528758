/** Checks machine addresses and identities. Both must be unique, and an address must be in its subnet and not used by anything else. */
import ipaddr from 'ipaddr.js';
import { byRule, type RuleId } from '../../reference/rules/rules.ts';
import type { Finding } from '../finding.ts';
import { canonicalIp, contains, isInside, isLinkLocal, parseCidr, parseIp, type Cidr } from '../ip.ts';
import { controlPlanes, wantedIp, type NodeSpec } from '../model.ts';
import { defaultGateways } from './gateway.ts';
import { primaryLink } from './node-network.ts';
import {
  findingAt,
  findingIn,
  type ConfigRule,
  type ConfiguredCluster,
  type LintedCluster,
  type LintRule,
} from './rule.ts';

export const addressConfigRules: readonly ConfigRule[] = [
  {
    name: 'every address is in the subnet, and is neither the gateway nor a VIP',
    check: checkAddresses,
  },
  { name: 'no link has the address of another node', check: checkLinkAddresses },
  { name: 'the gateway is reachable', check: checkGateway },
  { name: 'VIPs are in the subnet, and are not the gateway', check: checkVips },
];

export const addressRules: readonly LintRule[] = [
  { name: 'addresses, MACs, VM ids, UUIDs and serials are unique', check: checkDuplicates },
];

/** The canonical addresses that each node address is checked against. */
interface UnavailableAddresses {
  readonly subnet: Cidr | undefined;
  readonly reserved: readonly string[];
  readonly gateway: string | undefined;
  readonly vips: readonly string[];
}

function checkAddresses(cluster: ConfiguredCluster): readonly Finding[] {
  const { subnet: written, gateway, vip } = cluster.network;
  const vips = controlPlanes(cluster).flatMap((node) => cluster.configOf(node)?.vips ?? []);
  const subnet = written === undefined ? undefined : parseCidr(written);
  const taken: UnavailableAddresses = {
    subnet,
    reserved: subnet === undefined ? [] : networkAndBroadcastAddresses(subnet),
    gateway: gateway === undefined ? undefined : canonicalIp(gateway),
    vips: [...vips, ...(vip === undefined ? [] : [vip])].map(canonicalIp),
  };

  return cluster.nodes.flatMap((node) => checkAddress(cluster, node, taken));
}

function checkLinkAddresses(cluster: ConfiguredCluster): readonly Finding[] {
  const owners = new Map(cluster.nodes.map((node) => [canonicalIp(wantedIp(node) ?? ''), node.name]));
  return cluster.nodes.flatMap((node) =>
    (cluster.configOf(node)?.links ?? [])
      .flatMap(({ addresses }) => addresses.map((cidr) => canonicalIp(cidr.replace(/\/.*/, ''))))
      .filter((ip) => owners.has(ip) && ip !== canonicalIp(wantedIp(node) ?? ''))
      .map((ip) => {
        const message = `a link of \`${node.name}\` has ${ip}, which is the address of \`${owners.get(ip)}\``;
        const finding = { ...byRule('duplicate-address'), message, node: node.name } as const;
        return findingAt(cluster, finding, ['nodes', node.name, 'links'], ['nodes', node.name]);
      }),
  );
}

function checkAddress(
  cluster: ConfiguredCluster,
  node: NodeSpec,
  { subnet, reserved, gateway, vips }: UnavailableAddresses,
): readonly Finding[] {
  const text = wantedIp(node);
  const ip = text === undefined ? undefined : parseIp(text);
  if (text === undefined || ip === undefined) return [];

  const at = (rule: RuleId, message: string, hint?: string): Finding =>
    findingAt(cluster, { severity: 'error', rule, message, node: node.name, hint }, ['nodes', node.name, 'address']);
  const found: Finding[] = [];
  const gateways = defaultGateways(cluster.configOf(node));
  const hasOwnGateway = gateways.some((one) => one.ip !== gateway);

  if (subnet !== undefined && subnet.ip.kind() === ip.kind() && !hasOwnGateway && !contains(subnet, ip)) {
    const isCutOff = gateways.some((one) => one.isCutOff);
    found.push({
      ...at(
        'address-outside-subnet',
        `${text} of \`${node.name}\` is outside of \`network.subnet\` ${cluster.network.subnet}${isCutOff ? ', so its gateway would not be reachable' : ''}`,
        'Correct the address or the subnet. A machine on another network needs its own `gateway`.',
      ),
      severity: isCutOff ? 'error' : 'warning',
    });
  }

  const canonical = ip.toString();
  const hasOwnPrefix = node.address.kind === 'static' && node.address.prefix !== subnet?.prefix;

  if (reserved.includes(canonical) && !hasOwnPrefix)
    found.push(
      at(
        'address-not-usable',
        `${text} of \`${node.name}\` is the network or broadcast address of ${cluster.network.subnet}`,
      ),
    );

  if (canonical === gateway || gateways.some((one) => one.ip === canonical))
    found.push(at('address-is-gateway', `${text} of \`${node.name}\` is the gateway's address`));

  if (vips.includes(canonical))
    found.push({
      ...at(
        'address-is-vip',
        `${text} of \`${node.name}\` is the VIP, but a node needs its own address because the VIP moves`,
        `Give \`${node.name}\` an address of its own.`,
      ),
      severity: isOnlyControlPlane(cluster, node) ? 'warning' : 'error',
    });

  return found;
}

/** A sole control plane can use the VIP as its own address, because the VIP never moves until a second control plane is added. */
function isOnlyControlPlane(cluster: LintedCluster, node: NodeSpec): boolean {
  return node.role === 'controlplane' && controlPlanes(cluster).length === 1;
}

/** The network and broadcast addresses. IPv4 only: IPv6 has no broadcast, and its all-zeros address is merely unusual. */
function networkAndBroadcastAddresses(subnet: Cidr): readonly string[] {
  if (subnet.ip.kind() !== 'ipv4' || subnet.prefix >= 31) return [];
  const text = `${subnet.ip.toString()}/${subnet.prefix}`;
  return [ipaddr.IPv4.networkAddressFromCIDR(text), ipaddr.IPv4.broadcastAddressFromCIDR(text)].map(String);
}

function checkGateway(cluster: ConfiguredCluster): readonly Finding[] {
  const { subnet, gateway } = cluster.network;
  if (subnet === undefined || gateway === undefined || isInside(gateway, subnet)) return [];
  if (isLinkLocal(gateway) && subnet.includes(':')) return [];

  const uses = cluster.nodes
    .flatMap((node) => defaultGateways(cluster.configOf(node)))
    .filter(({ ip }) => ip === canonicalIp(gateway));

  // Hosting providers use on-link routes to gateways outside the subnet.
  if (uses.length > 0 && uses.every(({ isOnLink }) => isOnLink)) return [];

  const isCutOff = uses.some((use) => use.isCutOff);
  const problem = {
    severity: isCutOff ? 'error' : 'warning',
    rule: 'gateway-outside-subnet',
    message: `\`network.gateway\` ${gateway} is outside of \`network.subnet\` ${subnet}${isCutOff ? ', so no node could reach it' : ''}`,
    hint: 'Correct the gateway or the subnet, or add a route to the gateway itself under `links`.',
  } as const;

  return [findingAt(cluster, problem, ['network', 'gateway'])];
}

function checkVips(cluster: ConfiguredCluster): readonly Finding[] {
  const { subnet, gateway = '', vip: written } = cluster.network;
  const [node] = controlPlanes(cluster);
  if (node === undefined) return [];

  const config = cluster.configOf(node);
  const link = primaryLink(node, config?.links ?? []);
  const gateways = [canonicalIp(gateway), ...defaultGateways(config).map(({ ip }) => ip)];
  const networks = [subnet ?? '', ...(config?.links.flatMap(({ addresses }) => addresses) ?? [])];

  return [...new Set([written ?? [], link?.vips ?? []].flat().map(canonicalIp))].flatMap((vip) => {
    const isKey = vip === canonicalIp(written ?? '');
    const origin = {
      node,
      config: isKey ? [] : [['link'], ['machine', 'network', 'interfaces']],
      spec: [isKey ? ['network', 'vip'] : ['nodes', node.name]],
    };
    const subject = `${isKey ? '`network.vip`' : 'the VIP'} ${vip}`;
    if (gateways.includes(vip))
      return findingIn(
        cluster,
        { ...byRule('vip-is-gateway'), message: `${subject} is the gateway's address` },
        origin,
      );

    if (subnet === undefined || networks.some((network) => isInside(vip, network))) return [];

    const message = `${subject} is outside of \`network.subnet\` ${subnet}. A layer-2 VIP uses ARP, so only machines with a wider subnet can reach it`;
    return findingIn(cluster, { ...byRule('vip-outside-subnet'), message }, origin);
  });
}

interface NodeIdentifier {
  readonly what: string;
  readonly rule: RuleId;
  readonly value: string;
  readonly node: NodeSpec;
  readonly path: readonly string[];
}

function checkDuplicates(cluster: LintedCluster): readonly Finding[] {
  const first = new Map<string, NodeIdentifier>();
  const found: Finding[] = [];

  for (const claim of cluster.nodes.flatMap(uniqueIdentifiers)) {
    const key = `${claim.rule}\0${claim.value}`;
    const other = first.get(key);

    if (other === undefined) first.set(key, claim);
    else {
      const who =
        other.node === claim.node
          ? `twice on \`${claim.node.name}\``
          : `on \`${other.node.name}\` and \`${claim.node.name}\``;
      const isApart = claim.rule === 'duplicate-vmid' && haveDifferentHosts(other.node, claim.node);
      const unless = isApart ? ', which works only if their hosts are not in the same Proxmox VE cluster' : '';

      // Cloned machines share a UUID or serial. Their MACs still tell them apart, because a machine must match all of a node's identifiers.
      const areClones =
        ['duplicate-uuid', 'duplicate-serial'].includes(claim.rule) &&
        [other, claim].every(({ node }) => node.identity.macs.length > 0);
      found.push(
        findingAt(
          cluster,
          {
            severity: isApart || areClones ? 'warning' : 'error',
            rule: claim.rule,
            message: `${claim.what} ${claim.value} is used ${who}${unless}`,
            node: claim.node.name,
          },
          ['nodes', claim.node.name, ...claim.path],
          ['nodes', claim.node.name],
        ),
      );
    }
  }

  return found;
}

/** Proxmox hosts that are not clustered assign VM ids independently. */
function haveDifferentHosts({ proxmox: one }: NodeSpec, { proxmox: other }: NodeSpec): boolean {
  const differ = (left?: string, right?: string): boolean =>
    left !== undefined && right !== undefined && left !== right;
  return differ(one?.host, other?.host) || differ(one?.api?.host, other?.api?.host);
}

function uniqueIdentifiers(node: NodeSpec): readonly NodeIdentifier[] {
  const ip = wantedIp(node);
  const { macs, uuid, serial, vmid } = node.identity;

  return [
    ...(ip === undefined
      ? []
      : [{ what: 'address', rule: 'duplicate-address' as const, value: canonicalIp(ip), node, path: ['address'] }]),
    ...macs.map((value) => ({ what: 'MAC', rule: 'duplicate-mac' as const, value, node, path: ['mac'] })),
    ...(vmid === undefined
      ? []
      : [{ what: 'VM id', rule: 'duplicate-vmid' as const, value: String(vmid), node, path: ['proxmox', 'vmid'] }]),
    ...(uuid === undefined
      ? []
      : [{ what: 'UUID', rule: 'duplicate-uuid' as const, value: uuid, node, path: ['uuid'] }]),
    ...(serial === undefined
      ? []
      : [{ what: 'serial number', rule: 'duplicate-serial' as const, value: serial, node, path: ['serial'] }]),
  ];
}
