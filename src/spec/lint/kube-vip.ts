/** Checks kube-vip, which replaces Talos' own VIP. It needs an address and a layer-2 link, and must run on every control plane. */
import { plural } from '../../base/plural.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../finding.ts';
import { canonicalIp, passesSubnetFilter } from '../ip.ts';
import { controlPlanes } from '../model.ts';
import { hasKubeVip } from '../vip.ts';
import { isTunnel } from './endpoint.ts';
import {
  findingAt,
  findingIn,
  type ConfigRule,
  type ConfiguredCluster,
  type LintedCluster,
  type LintRule,
} from './rule.ts';

export const kubeVipRules: readonly LintRule[] = [
  { name: 'kube-vip has an address and runs on every control plane', check: checkFeature },
];

export const kubeVipConfigRules: readonly ConfigRule[] = [
  { name: 'Talos and kube-vip never announce the same address', check: checkDuplicateVip },
  { name: 'no control plane takes the VIP of kube-vip for its own address', check: checkSubnets },
];

function checkFeature(cluster: LintedCluster): readonly Finding[] {
  if (!hasKubeVip(cluster)) return [];

  const { vip, subnet } = cluster.network;
  const feature = cluster.features.find(({ name }) => name === 'kube-vip');
  const problem = (message: string, hint: string, option?: string): Finding =>
    findingAt(
      cluster,
      { ...byRule('kube-vip'), message, hint },
      ...(option === undefined ? [] : [['features', 'kube-vip', option]]),
      ['features', 'kube-vip'],
    );
  if (vip === undefined || subnet === undefined)
    return [
      problem(
        `kube-vip has no address to announce: the file has no \`network.${vip === undefined ? 'vip' : 'subnet'}\``,
        vip === undefined
          ? 'Choose a free address in the control planes’ network, for example `network: {vip: 10.0.4.100}`.'
          : 'Write the network of the nodes as `network.subnet`: kubelet and etcd are bound to it, so that neither mistakes the VIP for its node’s address.',
      ),
    ];

  const others = controlPlanes(cluster).filter(({ name }) => feature?.nodes.includes(name) !== true);
  const link = feature?.options['link'];

  return [
    ...(others.length === 0
      ? []
      : [
          problem(
            `kube-vip runs on every control plane, and ${others.map(({ name }) => `\`${name}\``).join(', ')} could mistake the VIP for a node address`,
            'Omit `nodes`, or list all control planes.',
            'nodes',
          ),
        ]),
    ...(typeof link === 'string' && isTunnel(link)
      ? [
          problem(
            `kube-vip cannot announce ${vip} on ${link}, a tunnel without layer 2, so no client could reach it`,
            'Remove `link`, so that the VIP stays on the LAN. Clients in a tailnet reach it through a subnet router, or through a route that every control plane advertises. docs/reference/behaviour/endpoint.md shows how.',
            'link',
          ),
        ]
      : []),
  ];
}

/** Detects a Talos VIP, from a patch or `links`, that duplicates kube-vip's address. */
function checkDuplicateVip(cluster: ConfiguredCluster): readonly Finding[] {
  const vip = canonicalIp(cluster.network.vip ?? '');
  if (!hasKubeVip(cluster)) return [];

  return controlPlanes(cluster).flatMap((node) => {
    if (cluster.configOf(node)?.vips.map(canonicalIp).includes(vip) !== true) return [];

    const problem = {
      ...byRule('vip-both'),
      message: `the config of \`${node.name}\` has ${vip} as a Talos VIP, and kube-vip announces it too, so two nodes would have the same address`,
      hint: 'Remove the `vip` of that link or the Layer2VIPConfig, or remove the feature `kube-vip`.',
      node: node.name,
    } as const;
    const config = [['Layer2VIPConfig'], ['link'], ['machine', 'network', 'interfaces']];

    return [
      findingIn(cluster, problem, {
        node,
        config,
        spec: [
          ['nodes', node.name],
          ['features', 'kube-vip'],
        ],
      }),
    ];
  });
}

/** Subnet filters from a patch are used unchanged, so they must exclude the VIP themselves. */
function checkSubnets(cluster: ConfiguredCluster): readonly Finding[] {
  const { vip } = cluster.network;
  if (!hasKubeVip(cluster) || vip === undefined || cluster.network.subnet === undefined) return [];

  return controlPlanes(cluster).flatMap((node) => {
    const config = cluster.configOf(node);
    // `checkFeature` reports control planes that lack the feature.
    const hasFeature = cluster.features.some(({ name, nodes }) => name === 'kube-vip' && nodes.includes(node.name));
    if (config === undefined || !hasFeature) return [];

    const permissiveFilters = [
      ...(config.nodeSubnets.length === 0 || passesSubnetFilter(vip, config.nodeSubnets)
        ? ['machine.kubelet.nodeIP.validSubnets']
        : []),
      ...(config.etcdSubnets.length === 0 || passesSubnetFilter(vip, config.etcdSubnets)
        ? ['cluster.etcd.advertisedSubnets']
        : []),
    ];
    if (permissiveFilters.length === 0) return [];

    const problem = {
      ...byRule('kube-vip'),
      message: `\`${node.name}\` would mistake the VIP ${vip} for its own address while it holds the VIP: ${permissiveFilters.join(' and ')} ${plural(permissiveFilters.length, 'does', 'do')} not exclude it`,
      hint: `Write "!${vip}" as the last entry of each subnet list: Talos does not know that kube-vip shares this address.`,
      node: node.name,
    } as const;

    return [
      findingIn(cluster, problem, {
        node,
        config: permissiveFilters.map((path) => path.split('.')),
        spec: [['features', 'kube-vip']],
      }),
    ];
  });
}
