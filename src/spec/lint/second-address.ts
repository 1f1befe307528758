/**
 * If a node has several addresses in one family, Talos gives the kubelet and etcd the lowest in the first subnet of their filters
 * (`NodeIPController`, etcd's `SpecController`).
 */
import { byRule } from '../../reference/rules/rules.ts';
import type { EffectiveConfig } from '../../talos/effective/effective-config.ts';
import { ipOf } from '../../talos/effective/links.ts';
import type { Finding } from '../finding.ts';
import { filterBySubnets, parseIp } from '../ip.ts';
import { wantedIp, type NodeSpec } from '../model.ts';
import { findingIn, type ConfigRule, type ConfiguredCluster, type Problem } from './rule.ts';

export const secondAddressRule: ConfigRule = {
  name: '`address` is the address that the kubelet and etcd use',
  check: (cluster) => cluster.nodes.flatMap((node) => checkNode(cluster, node)),
};

function checkNode(cluster: ConfiguredCluster, node: NodeSpec): readonly Finding[] {
  const config = cluster.configOf(node);
  if (config === undefined) return [];

  const addresses = staticAddresses(config);
  const problem = otherAddressProblem(node, config, { kubelet: addresses, etcd: addresses });
  if (problem === undefined) return [];

  const spec = [
    ['nodes', node.name, 'links'],
    ['nodes', node.name],
  ];

  return [findingIn(cluster, problem, { node, config: [], spec })];
}

export function staticAddresses({ links }: EffectiveConfig): readonly string[] {
  return links.flatMap(({ addresses }) => addresses.map(ipOf));
}

/** Returns undefined if the node's own address is the lowest, or if subnet filters or `node-ip` deliberately override it. */
export function otherAddressProblem(
  node: NodeSpec,
  config: EffectiveConfig,
  offered: Readonly<Record<'kubelet' | 'etcd', readonly string[]>>,
): Problem | undefined {
  const own = wantedIp(node);
  if (own === undefined) return undefined;

  const isPinned = 'node-ip' in config.kubernetes.parts.kubelet.args;
  const kubelet = isPinned ? undefined : lowerAllowedAddress(own, offered.kubelet, config.nodeSubnets);

  // If `advertisedSubnets` is set, etcd advertises every matching address instead of choosing one.
  const choosesOne = node.role === 'controlplane' && config.etcdSubnets.length === 0;
  const etcd = choosesOne ? lowerAllowedAddress(own, offered.etcd, []) : undefined;
  if (kubelet === undefined && etcd === undefined) return undefined;

  const uses = [
    ...(kubelet === undefined
      ? []
      : [{ what: `its Kubernetes Node gets ${kubelet}`, key: 'machine.kubelet.nodeIP.validSubnets' }]),
    ...(etcd === undefined ? [] : [{ what: `etcd announces ${etcd}`, key: 'cluster.etcd.advertisedSubnets' }]),
  ];

  return {
    ...byRule('other-node-address'),
    message: `\`${node.name}\` has the address ${own}, but ${uses.map(({ what }) => what).join(' and ')}: Talos uses the lowest address of a node`,
    hint: `Set ${uses.map(({ key }) => key).join(' and ')} by patch, to subnets that contain only the intended address.`,
    node: node.name,
  };
}

function lowerAllowedAddress(
  own: string,
  addresses: readonly string[],
  subnets: readonly string[],
): string | undefined {
  const candidates = [own, ...addresses]
    .filter((ip) => orderKey(ip).length === orderKey(own).length)
    .filter((ip) => parseIp(ip)?.range() !== 'linkLocal' && parseIp(ip)?.range() !== 'loopback')
    .toSorted((one, other) => (orderKey(one) < orderKey(other) ? -1 : 1));
  const allowed = filterBySubnets(candidates, subnets);
  const [chosen = own] = allowed;

  return allowed.includes(own) && orderKey(chosen) < orderKey(own) ? chosen : undefined;
}

/** A sort key that has the same length for all addresses of a family. */
function orderKey(ip: string): string {
  return (parseIp(ip)?.toByteArray() ?? []).map((byte) => byte.toString(16).padStart(2, '0')).join('');
}
