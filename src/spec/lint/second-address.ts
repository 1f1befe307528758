/** Reports a node whose kubelet or etcd gets another address than `address`, as when a patch prefers another subnet. */
import { byRule } from '../../reference/rules/rules.ts';
import type { EffectiveConfig } from '../../talos/effective/effective-config.ts';
import type { Finding } from '../finding.ts';
import { wantedIp, type NodeSpec } from '../model.ts';
import { lowerWinner, staticAddresses } from '../node-address.ts';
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

/** Returns undefined if the node's own address is the lowest, or if subnet filters or `node-ip` deliberately override it. */
export function otherAddressProblem(
  node: NodeSpec,
  config: EffectiveConfig,
  offered: Readonly<Record<'kubelet' | 'etcd', readonly string[]>>,
): Problem | undefined {
  const own = wantedIp(node);
  if (own === undefined) return undefined;

  const isPinned = 'node-ip' in config.kubernetes.parts.kubelet.args;
  const kubelet = isPinned ? undefined : lowerWinner(own, offered.kubelet, config.nodeSubnets);

  // If `advertisedSubnets` is set, etcd advertises every matching address instead of choosing one.
  const choosesOne = node.role === 'controlplane' && config.etcdSubnets.length === 0;
  const etcd = choosesOne ? lowerWinner(own, offered.etcd, []) : undefined;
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
