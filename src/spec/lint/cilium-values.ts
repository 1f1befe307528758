/** Detects Cilium chart values that contradict the cluster, Talos or each other. Names and defaults follow charts 1.17 to 1.20, and 1.21's routing. */
import type { Fields } from '../../base/record.ts';
import { byRule } from '../../reference/rules/rules.ts';
import { valueAt } from '../../talos/effective/accessors.ts';
import { hasLegacyRoutingByDefault, valueNeedingBpfRouting } from '../cilium-routing.ts';
import { isInside } from '../ip.ts';
import { controlPlanes, wantedIp } from '../model.ts';
import {
  badValueProblem,
  poolProblems,
  rangesOverlap,
  type ValuesProblem,
  type ValuesContext,
} from './values-problem.ts';
import { hasUnknownContent } from '../../catalog/manifest-urls.ts';
import { addressesOutsideNodePorts } from '../cilium-host-ports.ts';
import { cniWants, mayBringCrdsBeforeCni } from '../bootstrap/roles.ts';
import { conflictProblems } from './cilium-conflicts.ts';

type OptionalProblems = readonly (ValuesProblem | false)[];

export function ciliumProblems(context: ValuesContext): readonly ValuesProblem[] {
  return [
    apiAddressProblems,
    talosCompatibilityProblems,
    hostRoutingProblems,
    nodePortProblems,
    podRangeProblems,
    dependencyProblems,
    conflictProblems,
    crdProblems,
  ]
    .flatMap((check) => check(context))
    .filter((problem) => problem !== false);
}

const MONITORED_COMPONENTS = [
  'prometheus',
  'operator.prometheus',
  'envoy.prometheus',
  'hubble.relay.prometheus',
  'hubble.metrics',
];

/** Lists the values that depend on missing CRDs. A CRD is missing if neither a new cluster nor Talos' `manifests` provide it. */
export function valuesNeedingCrds(values: Fields, manifests: readonly string[]): readonly string[] {
  const monitors = MONITORED_COMPONENTS.filter(
    (part) => valueAtDottedPath(values, `${part}.enabled`) ?? /^(operator|envoy)/.test(part),
  )
    .map((part) => `${part}.serviceMonitor.enabled`)
    .filter((name) => isOn(values, name));
  const issued = [
    ...(isOff(values, 'hubble.enabled') || isOff(values, 'hubble.tls.enabled') ? [] : ['hubble']),
    ...(isOn(values, 'clustermesh.useAPIServer') ? ['clustermesh.apiserver'] : []),
  ]
    .map((part) => `${part}.tls.auto.method`)
    .filter((name) => valueAtDottedPath(values, name) === 'certmanager');

  return [...monitors, ...issued].filter((name) => lacksCrds(name, manifests));
}

function lacksCrds(value: string, manifests: readonly string[]): boolean {
  const project = value.endsWith('.method') ? /cert-manager/ : /monitoring\.coreos\.com|prometheus/;
  return !manifests.some((text) => project.test(text));
}

/** Reports those of `needing` whose CRDs are not in Talos' manifests. */
export function missingCrdProblems(needing: readonly string[], manifests: readonly string[]): readonly ValuesProblem[] {
  const names = needing.filter((name) => lacksCrds(name, manifests));
  const [value] = names;
  if (value === undefined) return [];

  return [
    {
      ...byRule('cni-needs-crds'),
      value,
      message: `the install fails in a new or rebuilt cluster, which lacks the CRDs for ${names.map((name) => `\`${name}\``).join(', ')}`,
      hint: 'Add the CRDs to `bootstrap.crds`, or remove these values.',
      certain: !manifests.some(hasUnknownContent) ? 'in-new-cluster' : undefined,
    },
  ];
}

function crdProblems({ cluster, values, kubernetes }: ValuesContext): OptionalProblems {
  if (mayBringCrdsBeforeCni(cluster)) return [];
  return missingCrdProblems(valuesNeedingCrds(values, []), kubernetes.manifests);
}

/** Marks a problem with which the chart or its agents fail in any cluster. */
function fatal(problem: ValuesProblem | false): ValuesProblem | false {
  return problem && { ...problem, certain: 'always' };
}

/** Returns true if the values give the agents an address of the API that needs neither KubePrism nor a Service. */
export function namesApiAddress(values: Fields): boolean {
  const urls = valueAtDottedPath(values, 'k8s.apiServerURLs');

  return [urls ?? [], values['k8sServiceHost'] ?? []]
    .flat()
    .some((address) => address !== '' && !/localhost|127\.0\.0\.1/.test(String(address)));
}

/**
 * Holds the address at which Cilium's agents look for the Kubernetes API. The host is empty and the port is NaN if
 * nothing sets them.
 */
interface ApiAddress {
  readonly host: string;
  readonly port: number;
}

function apiAddressProblems(context: ValuesContext): OptionalProblems {
  const { kubernetes, values } = context;
  const { host, port } = agentsApiAddress(context);

  if (valueAtDottedPath(values, 'k8sServiceHostRef.name'))
    return [
      host !== '' &&
        badValueProblem('k8sServiceHostRef', 'cannot be combined with `k8sServiceHost`', 'Write `k8sServiceHost: ""`.'),
    ];

  if (host === 'auto' || (host === '' && namesApiAddress(values))) return [];

  if (host === '' || kubernetes.services.some((range) => isInside(host, range))) {
    const predicate = 'is not an address that works without kube-proxy, so the agents cannot reach the API';
    return [!kubernetes.kubeProxy && badValueProblem('k8sServiceHost', predicate, apiAddressHint(context))];
  }

  if (Number.isNaN(port)) return [badPortProblem(context, 'is required with `k8sServiceHost`')];

  const isLocal = host === 'localhost' || host === '127.0.0.1';
  return [isLocal ? localPortProblem(context, port) : remoteAddressProblem(context, { host, port })];
}

/** Without kube-proxy, Ichor points the agents at KubePrism unless the values say otherwise. */
function agentsApiAddress({ cluster, kubernetes, values }: ValuesContext): ApiAddress {
  const { kubePrism } = cluster.network;
  const defaultPort = !kubernetes.kubeProxy && kubePrism.enabled ? kubePrism.port : undefined;

  return {
    host: String(values['k8sServiceHost'] ?? (defaultPort === undefined ? '' : 'localhost')),
    port: Number(values['k8sServicePort'] ?? defaultPort),
  };
}

/** KubePrism listens on every node, but the API server only on control planes. */
function localPortProblem(context: ValuesContext, port: number): ValuesProblem | false {
  const { cluster, kubernetes } = context;
  const nodeWithoutListener = cluster.nodes.find((node) => {
    const { kubePrismPort, apiPort } = cluster.configOf(node)?.kubernetes ?? kubernetes;
    return port !== kubePrismPort && (node.role === 'worker' || port !== apiPort);
  });
  if (nodeWithoutListener === undefined) return false;

  return badPortProblem(
    context,
    `is ${port}, but the API does not answer at localhost:${port} on ${nodeWithoutListener.name}`,
  );
}

function remoteAddressProblem(context: ValuesContext, { host, port }: ApiAddress): ValuesProblem | false {
  const { cluster, kubernetes, values } = context;
  const planes = controlPlanes(cluster);
  const isVip = planes.some((node) => cluster.configOf(node)?.vips.includes(host));
  const plane = planes.find((node) => wantedIp(node) === host);
  const isDirect = isVip || plane !== undefined;

  // A load balancer may listen on any port, but KubePrism's default is not meant for it.
  const isWrongPort = isDirect ? port !== kubernetes.apiPort : values['k8sServicePort'] === undefined;
  if (isWrongPort) return badPortProblem(context, `is ${port}, which is not the port of the API at ${host}`);
  if (!isDirect || planes.length <= 1 || !kubernetes.kubePrism) return false;

  const risk = isVip
    ? 'the VIP, so every agent loses the API while the VIP moves or has no owner'
    : `${plane?.name}, so every agent loses the API while that node is down`;

  return {
    ...byRule('cilium-api-address'),
    value: 'k8sServiceHost',
    message: `\`k8sServiceHost\` is ${risk}`,
    hint: apiAddressHint(context),
  };
}

function badPortProblem(context: ValuesContext, predicate: string): ValuesProblem {
  return badValueProblem('k8sServicePort', predicate, apiAddressHint(context));
}

function apiAddressHint({ kubernetes }: ValuesContext): string {
  return kubernetes.kubePrism
    ? `Use KubePrism, which answers on every node: \`k8sServiceHost: localhost\` and \`k8sServicePort: ${kubernetes.kubePrismPort}\`.`
    : 'Switch `network.kubePrism` on, or write the host and port of `endpoint`.';
}

function talosCompatibilityProblems({ values }: ValuesContext): OptionalProblems {
  const paths = { 'cni.binPath': '/opt/cni/bin', 'cni.confPath': '/etc/cni/net.d' };
  return [
    ...['ciliumAgent', 'cleanCiliumState']
      .map((container) => `securityContext.capabilities.${container}`)
      .filter(
        (name) =>
          !isOn(values, 'securityContext.privileged') &&
          [valueAtDottedPath(values, name)].flat().includes('SYS_MODULE'),
      )
      .map((name) => badValueProblem(name, 'has SYS_MODULE, which Talos grants to no pod, so the agents do not start'))
      .map(fatal),
    ...Object.entries(paths)
      .filter(([name, path]) => String(valueAtDottedPath(values, name) ?? path).replace(/\/$/, '') !== path)
      .map(([name, path]) => badValueProblem(name, `is not ${path}, where Talos's containerd looks`)),
  ];
}

const STOP_FORWARDING = '`machine.features.hostDNS.forwardKubeDNSToHost: false` in a patch';

function hostRoutingProblems({ cluster, kubernetes, values }: ValuesContext): OptionalProblems {
  const legacy = 'bpf.hostLegacyRouting';
  const needing = valueNeedingBpfRouting(values);
  if (needing !== undefined && isOn(values, legacy))
    return [fatal(badValueProblem(legacy, `cannot be combined with \`${needing}\`, so the agents do not start`))];

  const forwards = cluster.nodes.some((node) => cluster.configOf(node)?.kubernetes.forwardsDnsToHost);
  const masquerades = hasLegacyRoutingByDefault(cniWants(cluster.network.cni)?.version)
    ? !isOff(values, 'bpf.masquerade')
    : isOn(values, 'bpf.masquerade');
  if (kubernetes.kubeProxy || !masquerades || !forwards || !kubernetes.coreDns) return [];

  const harm = "which is known to cut CoreDNS off from Talos's host DNS";
  if (needing !== undefined)
    return [badValueProblem(needing, `needs eBPF host routing, ${harm}`, `Set ${STOP_FORWARDING}.`)];

  return [
    isOff(values, legacy) &&
      badValueProblem(
        legacy,
        `is false with \`bpf.masquerade\`, ${harm}`,
        `Remove the value, or set ${STOP_FORWARDING}.`,
      ),
  ];
}

/** The ranges may leave out some nodes on purpose. If they have none, the subnet has most likely changed. */
function nodePortProblems({ cluster, kubernetes, values }: ValuesContext): OptionalProblems {
  const addresses = cluster.nodes.flatMap((node) => wantedIp(node) ?? []);
  const outside = addressesOutsideNodePorts(values, addresses);
  if (kubernetes.kubeProxy || outside.length === 0 || outside.length < addresses.length) return [];

  return [
    {
      ...byRule('cilium-node-ports'),
      value: 'nodePort.addresses',
      message: `\`nodePort.addresses\` has no node's address, so host ports and NodePorts do not answer at ${outside[0]}`,
      hint: `Add ${cluster.network.subnet ?? "the nodes' subnet"} to it.`,
    },
  ];
}

const FAMILIES = [
  { key: 'ipv4', name: 'IPv4', mark: '.', pool: '10.0.0.0/8' },
  { key: 'ipv6', name: 'IPv6', mark: ':', pool: 'fd00::/104' },
] as const;

function podRangeProblems(context: ValuesContext): OptionalProblems {
  const { kubernetes, values } = context;
  const mode = String(valueAtDottedPath(values, 'ipam.mode') ?? 'kubernetes');
  if (!['kubernetes', 'cluster-pool'].includes(mode) || isOn(values, 'eni.enabled')) return [];

  return FAMILIES.flatMap(({ key, name, mark, pool }): OptionalProblems => {
    const pods = kubernetes.pods.filter((range) => range.includes(mark));
    if (String(valueAtDottedPath(values, `${key}.enabled`) ?? pods.length > 0) !== 'true') return [];
    if (mode === 'kubernetes' && pods.length === 0)
      return [
        badValueProblem(
          `${key}.enabled`,
          `is true, but \`network.pods\` has no ${name} range, so the agents wait for one`,
          'Add the range, or remove the value.',
        ),
      ];

    const poolKey = `ipam.operator.clusterPool${name}PodCIDRList`;
    const nativeKey = `${key}NativeRoutingCIDR`;
    const ranges = mode === 'kubernetes' ? pods : [valueAtDottedPath(values, poolKey) ?? pool].flat().map(String);
    const needsRange =
      values['routingMode'] === 'native' &&
      !isOff(values, `enable${name}Masquerade`) &&
      !isOn(values, 'ipMasqAgent.enabled') &&
      !isOn(values, 'nativeRoutingCIDRFromClusterPool');

    return [
      ...(mode === 'kubernetes' ? [] : poolProblems(context, poolKey, ranges)),
      needsRange &&
        !ranges.some((range) => rangesOverlap(range, String(values[nativeKey]))) &&
        badValueProblem(nativeKey, 'must contain the pod range with `routingMode: native`', `Write ${ranges[0]}.`),
    ];
  });
}

function dependencyProblems({ cluster, kubernetes, values }: ValuesContext): OptionalProblems {
  const needs = (name: string, what: string, isMet: boolean) =>
    isOn(values, name) &&
    !isMet &&
    badValueProblem(name, `needs ${what}`, 'Add the required setting, or remove this value.');
  const replacesProxy =
    !kubernetes.kubeProxy || isOn(values, 'kubeProxyReplacement') || isOn(values, 'nodePort.enabled');
  const proxied = ['gatewayAPI.enabled', 'ingressController.enabled'];
  const knowsDomain =
    kubernetes.domain === 'cluster.local' ||
    valueAtDottedPath(values, 'hubble.peerService.clusterDomain') !== undefined;

  return [
    ...[...proxied, 'l2announcements.enabled'].map((name) => needs(name, '`network.kubeProxy: false`', replacesProxy)),
    ...proxied.map((name) => needs(name, '`l7Proxy: true`', !isOff(values, 'l7Proxy'))),
    fatal(needs('autoDirectNodeRoutes', '`routingMode: native`', (values['routingMode'] || 'tunnel') !== 'tunnel')),
    fatal(
      needs(
        'hubble.ui.enabled',
        '`hubble.relay.enabled: true`',
        isOn(values, 'hubble.relay.enabled') || isOn(values, 'hubble.ui.standalone.enabled'),
      ),
    ),
    fatal(needs('hubble.relay.enabled', '`hubble.enabled: true`', !isOff(values, 'hubble.enabled'))),
    needs('hubble.relay.enabled', `\`hubble.peerService.clusterDomain: ${kubernetes.domain}\``, knowsDomain),
    Boolean(values['tunnel']) &&
      badValueProblem('tunnel', 'was removed in Cilium 1.15', 'Use `routingMode` and `tunnelProtocol`.'),
    Number(valueAtDottedPath(values, 'operator.replicas')) > cluster.nodes.length &&
      badValueProblem('operator.replicas', 'exceeds the number of nodes, and each replica needs its own node'),
  ];
}

function valueAtDottedPath(values: Fields, name: string): unknown {
  return valueAt(values, ...name.split('.'));
}

function isOn(values: Fields, name: string): boolean {
  return String(valueAtDottedPath(values, name)) === 'true';
}

function isOff(values: Fields, name: string): boolean {
  return String(valueAtDottedPath(values, name)) === 'false';
}
