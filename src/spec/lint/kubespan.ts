/** Detects KubeSpan settings that leave the mesh incomplete, or that fragment every full-size packet. */
import { isAtLeastMinor } from '../../catalog/version.ts';
import type { EffectiveConfig } from '../../talos/effective/effective-config.ts';
import type { Finding } from '../finding.ts';
import { wantedIp, type NodeSpec } from '../model.ts';
import { valueAt } from '../patch-facts.ts';
import { primaryLink } from './node-network.ts';
import { documentPosition, findingIn, type ConfigRule, type ConfiguredCluster, type Problem } from './rule.ts';

export const kubeSpanRule: ConfigRule = { name: 'KubeSpan connects all nodes, and its packets fit the MTU', check };

type Warning = Omit<Problem, 'severity'> | false;

function check(cluster: ConfiguredCluster): readonly Finding[] {
  if (cluster.nodes.length < 2) return [];

  const outside = cluster.nodes.find((node) => cluster.configOf(node)?.kubeSpan === false);
  return cluster.nodes.flatMap((node) => {
    const config = cluster.configOf(node);
    if (config?.kubeSpan !== true) return [];

    const origin = { node, config: [['machine', 'network', 'kubespan']], spec: [['network', 'kubeSpan'], ['network']] };
    const where = documentPosition(cluster, node, { kind: 'KubeSpanConfig' }, [[]]);

    return [...peerWarnings(node, config, outside), ...mtuWarnings(node, config), ...cniWarnings(cluster, config)]
      .filter((warning) => warning !== false)
      .map((warning) => ({
        ...findingIn(cluster, { severity: 'warning', ...warning, node: node.name }, origin),
        ...(where && { where }),
      }));
  });
}

function peerWarnings(
  { name }: NodeSpec,
  { mesh, discovery }: EffectiveConfig,
  outside: NodeSpec | undefined,
): readonly Warning[] {
  const { endpointFilters: filters } = mesh;
  return [
    outside !== undefined && {
      rule: 'kubespan-partial',
      message: `\`${name}\` has KubeSpan but \`${outside.name}\` does not: their traffic is not encrypted, and needs a direct route`,
      hint: 'Set `network.kubeSpan: true`, and remove the patch.',
    },
    discovery &&
      !mesh.usesDiscoveryService && {
        rule: 'kubespan-without-discovery',
        message: `\`${name}\` has KubeSpan without the discovery service: the Kubernetes registry cannot find peers that are reachable only through KubeSpan`,
        hint: 'Remove `cluster.discovery.registries.service.disabled`.',
      },
    filters.length > 0 &&
      filters.every((filter) => filter.startsWith('!')) &&
      !mesh.hasExtraEndpoints && {
        rule: 'kubespan-endpoints',
        message: `KubeSpan's \`filters.endpoints\` of \`${name}\` has only exclusions, so the node offers its peers no endpoint`,
        hint: 'Begin the list with 0.0.0.0/0 and ::/0.',
      },
  ];
}

function mtuWarnings(node: NodeSpec, { mesh, links, kubernetes }: EffectiveConfig): readonly Warning[] {
  const linkMtu = primaryLink(node, links)?.mtu ?? 1500;
  const overhead = wantedIp(node)?.includes(':') === true ? 80 : 60;
  const isAligned = isAtLeastMinor(node.talos, '1.14');
  const flannelMtu = mesh.flannelMtu ?? (isAligned ? mesh.mtu : linkMtu);

  // Only the configs of control planes say which CNI runs.
  const hasTunnel = node.role === 'controlplane' && kubernetes.cni.kind === 'flannel' && !mesh.advertisesPods;
  return [
    mesh.mtu + overhead > linkMtu && {
      rule: 'kubespan-mtu',
      message: `KubeSpan's MTU of ${mesh.mtu} and WireGuard's ${overhead} bytes exceed the MTU of ${linkMtu} on the link of \`${node.name}\`: full packets are fragmented or lost`,
      hint: `Set KubeSpan's \`mtu\` to ${Math.max(1280, linkMtu - 80)} in a patch.`,
    },
    hasTunnel &&
      flannelMtu > mesh.mtu && {
        rule: 'kubespan-mtu',
        message: `flannel sends packets of up to ${flannelMtu} bytes into KubeSpan, whose MTU is ${mesh.mtu}: every full packet between pods is fragmented`,
        hint: isAligned
          ? 'Remove `backendMTU` from KubeFlannelCNIConfig.'
          : "Upgrade to Talos 1.14, which sets flannel's MTU, or accept the lower throughput.",
      },
  ];
}

function cniWarnings({ network: { cni } }: ConfiguredCluster, { mesh }: EffectiveConfig): readonly Warning[] {
  const { product, values } = (cni.kind === 'none' ? cni.install : undefined) ?? {};
  const hasOwnPools =
    product === 'calico' ||
    (product === 'cilium' && (valueAt(values, 'ipam', 'mode') ?? 'kubernetes') !== 'kubernetes');

  return [
    mesh.advertisesPods &&
      hasOwnPools && {
        rule: 'kubespan-cni',
        message: `KubeSpan advertises the pod ranges that Kubernetes assigns, but ${product} assigns pod addresses itself: packets for pods can go to the wrong node`,
        hint: 'Remove `advertiseKubernetesNetworks`.',
      },
    product === 'cilium' &&
      valueAt(values, 'encryption', 'enabled') === true && {
        rule: 'kubespan-cni',
        message: 'both Cilium and KubeSpan encrypt the traffic between nodes, and each reduces the usable MTU',
        hint: 'Turn off either Cilium’s encryption or KubeSpan.',
      },
  ];
}
