/** Cilium on Talos: the values that Talos needs. Values in the cluster file override them. */
import { isAtLeastMinor, tryParseVersion } from '../catalog/version.ts';
import { fieldsOf, type Fields } from '../base/record.ts';
import { isPath, locateChart } from '../spec/chart-mirror.ts';
import { valueLackingBpfRouting, valueNeedingBpfRouting } from '../spec/cilium-routing.ts';
import type { Cluster, CniWants } from '../spec/model.ts';
import { merge } from '../base/merge.ts';
import type { ChartSource, Recipe } from './recipe.ts';

/** The chart's default capabilities, minus SYS_MODULE: Talos does not let workloads load kernel modules. */
const AGENT_CAPABILITIES = [
  'CHOWN',
  'KILL',
  'NET_ADMIN',
  'NET_RAW',
  'IPC_LOCK',
  'SYS_ADMIN',
  'SYS_RESOURCE',
  'DAC_OVERRIDE',
  'FOWNER',
  'SETGID',
  'SETUID',
];

/** With eBPF host routing, CoreDNS does not reach the resolver that Talos has on each node. */
const LEGACY_ROUTING = { bpf: { hostLegacyRouting: true } };

/** Before 1.20, the tunnel stays on IPv4 even if IPv4 is off. */
const IPV6_TUNNEL: NonNullable<Recipe['firstValues']> = {
  values: { underlayProtocol: 'ipv6' },
  isFor: (version) => tryParseVersion(version) !== undefined && !isAtLeastMinor(version, '1.20'),
};

export function ciliumRecipe(cluster: Cluster, { version, values = {}, mirror }: CniWants): Recipe {
  const { kubeProxy, forwardsDnsToHost = true } = cluster.network;
  const routesByBpf = !kubeProxy && fieldsOf(values['bpf'])['masquerade'] === true;
  const allowsLegacy = routesByBpf && valueNeedingBpfRouting(values) === undefined;
  const isIpv6Only =
    cluster.network.pods.every((range) => range.includes(':')) && fieldsOf(values['ipv4'])['enabled'] !== true;
  const sourceWith = (capabilities: readonly string[], isLegacy = allowsLegacy && forwardsDnsToHost): ChartSource => ({
    kind: 'chart',
    ...locateChart({ chart: 'cilium', repository: 'https://helm.cilium.io' }, mirror),
    release: 'cilium',
    namespace: 'kube-system',
    values: merge(ciliumValues(cluster, capabilities, isLegacy), values),
  });

  return {
    name: 'cni',
    product: 'cilium',
    title: 'Cilium',
    version,
    // A local chart gets no default version, because it declares its own.
    latest: isPath(mirror?.chart ?? '') ? undefined : defaultCiliumVersion(cluster.kubernetes),
    source: sourceWith(AGENT_CAPABILITIES),
    digestedSource: routesByBpf ? sourceWith(AGENT_CAPABILITIES, true) : undefined,
    keptValues: allowsLegacy ? LEGACY_ROUTING : undefined,
    firstValues: isIpv6Only ? IPV6_TUNNEL : undefined,
    sourceFor(chart) {
      // Charts before 1.19 do not grant SYSLOG.
      const source = sourceWith([...AGENT_CAPABILITIES, ...(/^v?1\.1[0-8]\b/.test(chart) ? [] : ['SYSLOG'])]);
      if (valueLackingBpfRouting(values, chart) === undefined) return source;
      return { ...source, values: merge(source.values, { bpf: { hostLegacyRouting: false } }) };
    },
    objects: [],
  };
}

/** True if the agent asks for SYS_MODULE, as it does by the chart's default. */
export function loadsModules(values: Fields): boolean {
  const capabilities = fieldsOf(fieldsOf(values['securityContext'])['capabilities'])['ciliumAgent'];
  const isPrivileged = fieldsOf(values['securityContext'])['privileged'] === true;
  return !isPrivileged && (!Array.isArray(capabilities) || capabilities.includes('SYS_MODULE'));
}

/** Lists the settings that the Cilium agent needs on Talos and that `values` lacks. */
export function missingForTalos({ network }: Cluster, values: Fields, version?: string): readonly string[] {
  const needing = valueLackingBpfRouting(values, version);
  const cgroup = fieldsOf(values['cgroup']);
  const replaces = String(values['kubeProxyReplacement'] ?? false) === 'true';

  return [
    ...(loadsModules(values)
      ? ['`securityContext.capabilities.ciliumAgent` without SYS_MODULE, which Talos never grants']
      : []),
    ...(String(fieldsOf(cgroup['autoMount'])['enabled']) === 'false' ? [] : ['`cgroup.autoMount.enabled: false`']),
    ...(cgroup['hostRoot'] === '/sys/fs/cgroup' ? [] : ['`cgroup.hostRoot: /sys/fs/cgroup`']),
    ...(replaces === !network.kubeProxy ? [] : [`\`kubeProxyReplacement: ${!network.kubeProxy}\``]),
    ...(network.kubeProxy || values['k8sServiceHost'] !== undefined
      ? []
      : ['`k8sServiceHost: localhost` and `k8sServicePort: 7445`']),
    ...(needing === undefined
      ? []
      : [`\`bpf.hostLegacyRouting: false\`, which \`${needing}\` needs from Cilium 1.21 on`]),
  ];
}

/** The Cilium for a file without a version. These stay, so that a rebuild installs what ran before. */
function defaultCiliumVersion(kubernetes: string): string {
  if (isAtLeastMinor(kubernetes, '1.36')) return '1.20.5';
  return isAtLeastMinor(kubernetes, '1.34') ? '1.19.11' : '1.18.17';
}

function ciliumValues(
  { network, nodes, scheduleOnControlPlanes }: Cluster,
  capabilities: readonly string[],
  hasLegacyRouting: boolean,
): Readonly<Record<string, unknown>> {
  const { kubeProxy, kubePrism, pods } = network;
  const workers = nodes.filter(({ role }) => role === 'worker').length;
  const isTainted = nodes.every(({ taints }) => Object.keys(taints).length > 0);

  return {
    ipam: { mode: 'kubernetes' },
    kubeProxyReplacement: !kubeProxy,
    // Without kube-proxy, Service addresses work only once Cilium runs, so Cilium reaches the API through KubePrism on each node.
    ...(kubeProxy || !kubePrism.enabled ? {} : { k8sServiceHost: 'localhost', k8sServicePort: kubePrism.port }),
    ...(pods.some((range) => range.includes(':')) ? { ipv6: { enabled: true } } : {}),
    ...(pods.every((range) => range.includes(':')) ? { ipv4: { enabled: false } } : {}),
    securityContext: {
      capabilities: { ciliumAgent: capabilities, cleanCiliumState: ['NET_ADMIN', 'SYS_ADMIN', 'SYS_RESOURCE'] },
    },
    // Talos already mounts the cgroup file system.
    cgroup: { autoMount: { enabled: false }, hostRoot: '/sys/fs/cgroup' },
    ...(hasLegacyRouting && LEGACY_ROUTING),
    operator: {
      // Two operator replicas cannot share a node.
      ...(nodes.length === 1 ? { replicas: 1 } : {}),
      // If every node is tainted, the operator cannot be scheduled with its default tolerations.
      ...(isTainted && (workers > 0 || scheduleOnControlPlanes) ? { tolerations: [{ operator: 'Exists' }] } : {}),
    },
  };
}
