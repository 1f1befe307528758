/**
 * By default, Talos picks the lowest address of a family (`NodeAddressController`). A tailnet address therefore wins over a LAN in
 * 172.16.0.0/12 or 192.168.0.0/16, though not over 10.0.0.0/8. etcd then loses quorum whenever the tailnet is down.
 */
import { shortName } from '../../catalog/extensions/extensions.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { EffectiveConfig } from '../../talos/effective/effective-config.ts';
import type { Finding } from '../finding.ts';
import { isInside, parseIp } from '../ip.ts';
import { wantedIp, type Cluster, type NodeSpec } from '../model.ts';
import { featuresOf } from '../node-features.ts';
import { CGNAT } from './endpoint.ts';
import { findingIn, type ConfigRule, type ConfiguredCluster, type Problem } from './rule.ts';

export const tailnetAddressRule: ConfigRule = {
  name: 'a tailnet does not become the network of etcd and the kubelets',
  check: (cluster) => cluster.nodes.flatMap((node) => checkNode(cluster, node)),
};

/** The extensions that give a node an address in 100.64.0.0/10. */
const TAILNETS = ['tailscale', 'netbird'];

function checkNode(cluster: ConfiguredCluster, node: NodeSpec): readonly Finding[] {
  const config = cluster.configOf(node);
  const problem = config && tailnetProblem(cluster, node, config);
  const spec = [
    ['nodes', node.name, 'image', 'extensions'],
    ['image', 'extensions'],
    ['nodes', node.name],
  ];

  return problem === undefined ? [] : [findingIn(cluster, problem, { node, config: [], spec })];
}

/** Returns undefined unless etcd or the kubelet would use the tailnet's address under `config`. */
export function tailnetProblem(cluster: Cluster, node: NodeSpec, config: EffectiveConfig): Problem | undefined {
  const name = tailnetOf(cluster, node, config);
  const { subnet } = cluster.network;
  const lan = parseIp(wantedIp(node) ?? subnet?.split('/')[0] ?? '');
  if (name === undefined || lan?.kind() !== 'ipv4' || isInside(lan.toString(), CGNAT)) return undefined;

  // The LAN address sorts before 100.64.0.0, so Talos picks it.
  if ((lan.toByteArray()[0] ?? 0) < 100) return undefined;

  const unpinnedComponents = [
    ...(node.role === 'controlplane' && config.etcdSubnets.length === 0 ? ['etcd'] : []),
    ...(config.nodeSubnets.length === 0 && !('node-ip' in config.kubernetes.parts.kubelet.args) ? ['the kubelet'] : []),
  ];
  if (unpinnedComponents.length === 0) return undefined;

  return {
    ...byRule('depends-on-extension'),
    message: `${unpinnedComponents.join(' and ')} of \`${node.name}\` will use the address of ${name}. Talos uses the lowest address, and 100.64.0.0/10 comes before ${lan.toString()}. With the tailnet down, or its key expired, the node is cut off${unpinnedComponents.includes('etcd') ? ' and etcd loses its quorum' : ''}`,
    hint: `Use \`features: {${name}: …}\`, which keeps etcd and the kubelet on the LAN, or set machine.kubelet.nodeIP.validSubnets${unpinnedComponents.includes('etcd') ? ' and cluster.etcd.advertisedSubnets' : ''} to ${subnet ?? 'the LAN'} by patch.`,
    node: node.name,
  };
}

/** A cheap test that needs no rendered config. */
export function mayHaveTailnet({ image, patches }: NodeSpec): boolean {
  const texts = [...image.extensions, ...patches.map(({ text }) => text)];

  return TAILNETS.some((name) => texts.some((text) => text.includes(name)));
}

/** Ignores tailnets set up as a feature, which already binds etcd and the kubelet to the LAN. */
function tailnetOf(cluster: Cluster, node: NodeSpec, config: EffectiveConfig): string | undefined {
  if (featuresOf(cluster, node).some(({ definition }) => definition.isOverlay === true)) return undefined;

  // In userspace mode the host gets no address.
  const isUserspace = config.mentions('TS_USERSPACE=true');
  const extensions = node.image.extensions.map(shortName);
  const documents = config.host.serviceConfigs ?? [];

  return TAILNETS.filter((one) => one !== 'tailscale' || !isUserspace).find(
    (one) => extensions.includes(one) || documents.includes(one),
  );
}
