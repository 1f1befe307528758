/** Checks the node, pod and service ranges: no overlaps, no host bits, and suitable sizes. */
import { counted } from '../../base/plural.ts';
import { isAtLeastMinor } from '../../catalog/version.ts';
import { byRule } from '../../reference/rules/rules.ts';
import { ipOf } from '../../talos/effective/links.ts';
import type { Finding } from '../finding.ts';
import { bitsOf, contains, hasHostBits, isInside, networkOf, overlaps, parseCidr } from '../ip.ts';
import { controlPlanes, wantedIp, type NodeSpec } from '../model.ts';
import { textsAt } from '../patch-facts.ts';
import {
  findingAt,
  findingIn,
  firstSourcePosition,
  type ConfigOrigin,
  type ConfigRule,
  type ConfiguredCluster,
  type LintedCluster,
  type Problem,
} from './rule.ts';
import { addressPosition } from './node-network.ts';

export const rangeRules: readonly ConfigRule[] = [
  { name: 'no node has an address in the pod or service range', check: checkAddresses },
  { name: 'node, pod and service ranges do not overlap', check: checkOverlaps },
  { name: 'networks have no host bits', check: checkHostBits },
  { name: 'pods and services have the same number of ranges, one for each family', check: checkFamilies },
  { name: 'the API server accepts the service range', check: checkServiceSize },
  { name: 'the pod range has room for every node', check: checkPodRangeCapacity },
];

/** The pod and service ranges in the first control plane's config. */
export interface ClusterRanges {
  readonly plane: NodeSpec;
  readonly pods: readonly string[];
  readonly services: readonly string[];
}

export function clusterRanges(cluster: ConfiguredCluster): ClusterRanges | undefined {
  const [plane] = controlPlanes(cluster);
  const kubernetes = plane === undefined ? undefined : cluster.configOf(plane)?.kubernetes;
  return plane === undefined || kubernetes === undefined
    ? undefined
    : { plane, pods: kubernetes.pods, services: kubernetes.services };
}

/** The config and spec paths that can set the pod or service ranges. */
export function rangeOrigin(node: NodeSpec, key: 'pods' | 'services'): ConfigOrigin {
  const configKey = key === 'pods' ? 'podSubnets' : 'serviceSubnets';
  const argument = ['cluster', 'apiServer', 'extraArgs', 'service-cluster-ip-range'];

  return {
    node,
    config: [...(key === 'services' ? [argument] : []), ['cluster', 'network', configKey], [configKey]],
    spec: [['network', key], ['network']],
  };
}

interface Range {
  readonly key: 'pods' | 'services';
  readonly cidr: string;
}

function podAndServiceRanges({ pods, services }: ClusterRanges): readonly Range[] {
  return [
    ...pods.map((cidr) => ({ key: 'pods', cidr }) as const),
    ...services.map((cidr) => ({ key: 'services', cidr }) as const),
  ];
}

const RANGE_NAMES = { pods: 'pod range', services: 'service range' };

/** Talos never uses an address in the pod or service range as the node IP (`NodeIPConfigController`), so the kubelet would wait forever. */
function checkAddresses(cluster: ConfiguredCluster): readonly Finding[] {
  const ranges = clusterRanges(cluster);
  if (ranges === undefined) return [];

  const taken = podAndServiceRanges(ranges);
  // `checkOverlaps` reports a whole subnet inside a range.
  if (taken.some(({ cidr }) => isWithin(cluster.network.subnet ?? '', cidr))) return [];

  return cluster.nodes.flatMap((node) => {
    const ip = wantedIp(node);
    const range = ip === undefined ? undefined : taken.find(({ cidr }) => isInside(ip, cidr));
    if (ip === undefined || range === undefined) return [];

    const others = cluster.configOf(node)?.links.flatMap(({ addresses }) => addresses.map(ipOf)) ?? [];
    if (others.some((other) => !taken.some(({ cidr }) => isInside(other, cidr)))) return [];

    const message = `${ip} of \`${node.name}\` lies in the ${RANGE_NAMES[range.key]} ${range.cidr}. Talos never uses such an address as the node IP, so the kubelet never starts`;
    const hint = 'Give the node another address, or change the range before you create the cluster.';

    return [
      findingAt(cluster, { ...byRule('address-in-range'), message, hint, node: node.name }, [
        'nodes',
        node.name,
        'address',
      ]),
    ];
  });
}

/** A partial overlap works, but the nodes cannot reach an external machine whose address is inside the overlap. */
function checkOverlaps(cluster: ConfiguredCluster): readonly Finding[] {
  const ranges = clusterRanges(cluster);
  if (ranges === undefined) return [];

  const inside = podAndServiceRanges(ranges);
  const outside = nodeRanges(cluster);

  return inside.flatMap((range, index) => {
    const origin = rangeOrigin(ranges.plane, range.key);
    const name = `the ${RANGE_NAMES[range.key]} ${range.cidr}`;
    const clusterOverlaps = inside
      .slice(index + 1)
      .filter(({ cidr }) => isOverlap(range.cidr, cidr))
      .map(({ key, cidr }) => {
        const message = `${name} and the ${RANGE_NAMES[key]} ${cidr} overlap. Kubernetes excludes service addresses from the pod range, so fewer nodes fit`;
        return findingIn(cluster, { severity: 'warning', rule: 'ranges-overlap', message }, origin);
      });
    const nodeOverlaps = outside
      .filter(({ cidr }) => isOverlap(range.cidr, cidr))
      .map(({ what, cidr, where, nodes }) => {
        const isWhole = isWithin(cidr, range.cidr) && nodes.some((node) => !hasOtherAddress(cluster, node, inside));
        const message = isWhole
          ? `the ${what} ${cidr} lies in ${name}. Talos never uses such an address as a node IP, so no kubelet starts`
          : isWithin(cidr, range.cidr)
            ? `the ${what} ${cidr} and ${name} overlap. The cluster works, but Kubernetes may assign an address that a machine already uses`
            : `the ${what} ${cidr} and ${name} overlap. The nodes cannot reach machines on your network whose address is in both ranges, because the packets stay in the cluster`;
        const hint = isWhole ? undefined : overlapHint(cluster, cidr, range.cidr);
        const problem = {
          severity: isWhole ? 'error' : 'warning',
          rule: 'ranges-overlap',
          message,
          hint,
        } as const;

        return where === undefined ? findingIn(cluster, problem, origin) : { ...problem, where };
      });

    return [...nodeOverlaps, ...clusterOverlaps];
  });
}

/**
 * True if the node has, or may get from DHCP or the platform, an address outside these ranges. Talos skips only addresses inside them
 * (`NodeIPConfigController`).
 */
function hasOtherAddress(cluster: ConfiguredCluster, node: NodeSpec, taken: readonly Range[]): boolean {
  const isFree = (ip: string): boolean => !taken.some(({ cidr }) => isInside(ip, cidr));
  const links = cluster.configOf(node)?.links ?? [];
  const ip = wantedIp(node);
  if ([...(ip === undefined ? [] : [ip]), ...links.flatMap(({ addresses }) => addresses.map(ipOf))].some(isFree))
    return true;

  const { subnet } = cluster.network;
  return ip === undefined && (subnet === undefined || !taken.some(({ cidr }) => isWithin(subnet, cidr)));
}

/** A running cluster's ranges cannot change, so the hint suggests changing the network. */
function overlapHint(cluster: ConfiguredCluster, network: string, range: string): string {
  if (isWithin(network, range))
    return `Renumber that link to a network outside ${range}, or choose another range before you create the cluster.`;

  const { subnet } = cluster.network;
  const lan = parseCidr(subnet ?? '');
  const isWider = lan !== undefined && network !== subnet && lan.prefix > (parseCidr(network)?.prefix ?? 0);
  const prefix = isWider
    ? `If your network is ${subnet}, write the address with /${lan.prefix}. Otherwise keep`
    : 'Keep';

  return `${prefix} machines and DHCP leases out of ${range}.`;
}

function isWithin(inner: string, outer: string): boolean {
  const left = parseCidr(inner);
  const right = parseCidr(outer);
  return left !== undefined && right !== undefined && right.prefix <= left.prefix && contains(right, left.ip);
}

function isOverlap(one: string, other: string): boolean {
  const left = parseCidr(one);
  const right = parseCidr(other);
  return left !== undefined && right !== undefined && overlaps(left, right);
}

interface NodeRange {
  readonly what: string;
  readonly cidr: string;
  readonly where: Finding['where'];
  /** The nodes in this network. */
  readonly nodes: readonly NodeSpec[];
}

/** `network.subnet`, plus any node network that lies outside it or has a wider prefix. */
function nodeRanges(cluster: ConfiguredCluster): readonly NodeRange[] {
  const { subnet = '' } = cluster.network;
  const lan = parseCidr(subnet);
  const own = new Map<string, NodeRange>();

  for (const node of cluster.nodes) {
    for (const address of cluster.configOf(node)?.links.flatMap(({ addresses }) => addresses) ?? []) {
      const network = parseCidr(address);
      if (network === undefined) continue;
      if (lan !== undefined && contains(lan, network.ip) && network.prefix >= lan.prefix) continue;

      const cidr = networkOf(network);
      const known = own.get(cidr) ?? {
        what: `network of \`${node.name}\``,
        cidr,
        where: addressPosition(cluster, node, address),
        nodes: [],
      };
      own.set(cidr, { ...known, nodes: [...known.nodes, node] });
    }
  }

  const where = firstSourcePosition(cluster, ['network', 'subnet']);
  return [
    ...(lan === undefined ? [] : [{ what: 'node network', cidr: subnet, where, nodes: cluster.nodes }]),
    ...own.values(),
  ];
}

function checkFamilies(cluster: ConfiguredCluster): readonly Finding[] {
  const ranges = clusterRanges(cluster);
  if (ranges === undefined) return [];

  const { plane, pods, services } = ranges;
  const found: Finding[] = [];

  for (const key of ['pods', 'services'] as const) {
    const families = ranges[key].map((cidr) => parseCidr(cidr)?.ip.kind());
    if (new Set(families).size === families.length) continue;
    const message = `\`network.${key}\` has two ranges of one family: at most one for IPv4 and one for IPv6`;
    found.push(findingIn(cluster, { ...byRule('ranges-of-one-family'), message }, rangeOrigin(plane, key)));
  }

  if (pods.length !== services.length) {
    const isRefused = cluster.configOf(plane)?.mentions('KubeNetworkConfig') === true;
    const message = `the cluster has ${counted(pods.length, 'pod range')} and ${counted(services.length, 'service range')}${isRefused ? `, but Talos ${plane.talos} requires the same number of each` : ', so only one of the two is dual-stack. The KubeNetworkConfig of Talos 1.14 refuses that'}`;
    const problem = { severity: isRefused ? 'error' : 'warning', rule: 'ranges-unequal', message } as const;
    found.push(findingIn(cluster, problem, rangeOrigin(plane, pods.length > services.length ? 'pods' : 'services')));
  }

  return found;
}

/** The allowed host bits of a service range. The API server exits otherwise (`validateClusterIPFlags` and `ServiceIPRange` of kube-apiserver). */
const SERVICE_BITS = { most: 20, least: 3 };

function checkServiceSize(cluster: ConfiguredCluster): readonly Finding[] {
  const ranges = clusterRanges(cluster);
  return (ranges?.services ?? []).flatMap((cidr) => {
    const range = parseCidr(cidr);
    if (range === undefined || ranges === undefined) return [];

    const width = bitsOf(range.ip);
    const bits = width - range.prefix;
    if (bits <= SERVICE_BITS.most && bits >= SERVICE_BITS.least) return [];

    const isWide = bits > SERVICE_BITS.most;
    // Kubernetes 1.34 accepts any size, and Talos 1.14 enforces the limit itself.
    const { kubernetes, talos } = ranges.plane;
    if (isWide && isAtLeastMinor(kubernetes, '1.34')) {
      if (isAtLeastMinor(talos, '1.14')) return [];

      const message = `the service range ${cidr} is larger than the /${width - SERVICE_BITS.most} that KubeNetworkConfig of Talos 1.14 accepts`;
      return [
        findingIn(
          cluster,
          { severity: 'warning', rule: 'service-range-size', message },
          rangeOrigin(ranges.plane, 'services'),
        ),
      ];
    }

    const limit = width - (isWide ? SERVICE_BITS.most : SERVICE_BITS.least);
    const message = `the service range ${cidr} is too ${isWide ? 'large' : 'small'}: the API server ${isWide ? 'accepts at most' : 'needs at least'} a /${limit}, and never starts with this one`;
    const hint = `For example, write ${networkOf({ ip: range.ip, prefix: isWide ? limit : limit - 4 })}.`;
    const problem = { severity: 'error', rule: 'service-range-size', message, hint } as const;

    return [findingIn(cluster, problem, rangeOrigin(ranges.plane, 'services'))];
  });
}

const NODE_MASKS = { ipv4: 24, ipv6: 64 };

/** The controller manager exits if the node mask is more than 16 bits longer than the IPv6 pod range's prefix. */
const MAX_NODE_MASK_BITS = 16;

/** The controller manager gives each node a /24 (IPv6: /64) of the pod range; a node that gets none stays NotReady. */
function checkPodRangeCapacity(cluster: ConfiguredCluster): readonly Finding[] {
  const ranges = clusterRanges(cluster);
  const kubernetes = ranges === undefined ? undefined : cluster.configOf(ranges.plane)?.kubernetes;
  if (ranges === undefined || kubernetes === undefined) return [];

  const allocates = kubernetes.parts.controllerManager.args['allocate-node-cidrs']?.at(-1) !== 'false';
  return (allocates ? ranges.pods : []).flatMap((cidr) => {
    const range = parseCidr(cidr);
    if (range === undefined) return [];

    const family = range.ip.kind();
    const mask = kubernetes.nodeMask[family] ?? NODE_MASKS[family];
    const bits = mask - range.prefix;
    const room = bits < 0 ? 0 : 2 ** bits;
    const isWide = family === 'ipv6' && bits > MAX_NODE_MASK_BITS;
    if (room >= cluster.nodes.length && !isWide) return [];

    const message = isWide
      ? `the pod range ${cidr} is too large for nodes that get a /${mask} each. The controller manager allows at most ${MAX_NODE_MASK_BITS} bits between the two prefixes, and never starts`
      : `the pod range ${cidr} has room for ${counted(room, 'node')} at a /${mask} per node, but the cluster has ${cluster.nodes.length}. The rest would get no pod subnet, and never be Ready with a CNI that needs one`;
    const hint = isWide
      ? `For example, write ${networkOf({ ip: range.ip, prefix: mask - MAX_NODE_MASK_BITS })}.`
      : 'Use a larger pod range, or give each node a smaller subnet with the controller manager’s `node-cidr-mask-size`.';

    // A CNI with its own IPAM ignores the pod CIDR that Kubernetes assigns to a node.
    const severity = isWide || bits < 0 || kubernetes.cni.kind === 'flannel' ? 'error' : 'warning';
    const rule = isWide ? 'pod-range-too-large' : 'pod-range-too-small';
    return [findingIn(cluster, { severity, rule, message, hint }, rangeOrigin(ranges.plane, 'pods'))];
  });
}

function checkHostBits(cluster: ConfiguredCluster): readonly Finding[] {
  const ranges = clusterRanges(cluster);
  const inSubnet = hostBitsOf(cluster.network.subnet ?? '').map((message) =>
    findingAt(cluster, { severity: 'warning', rule: 'host-bits', message }, ['network', 'subnet']),
  );

  // Only a warning, because Kubernetes masks off the host bits.
  const ofRange = (message: string): Problem => ({ severity: 'warning', rule: 'host-bits', message });
  const inRanges =
    ranges === undefined
      ? []
      : podAndServiceRanges(ranges).flatMap(({ key, cidr }) =>
          hostBitsOf(cidr).map((message) => findingIn(cluster, ofRange(message), rangeOrigin(ranges.plane, key))),
        );

  return [
    ...inSubnet,
    ...inRanges,
    ...cluster.nodes.flatMap((node) => advertisedWithHostBits(cluster, node)),
    ...cluster.features.flatMap((feature) => routesWithHostBits(cluster, feature.name, feature.options['routes'])),
  ];
}

function hostBitsOf(cidr: string): readonly string[] {
  const parsed = parseCidr(cidr);
  return parsed !== undefined && hasHostBits(parsed)
    ? [`${cidr} has host bits set: the network is ${networkOf(parsed)}`]
    : [];
}

/** tailscaled crash-loops if an advertised route has host bits. */
function advertisedWithHostBits(cluster: ConfiguredCluster, node: NodeSpec): readonly Finding[] {
  return cluster
    .patchesOf(node)
    .documents.filter(({ kind, name }) => kind === 'ExtensionServiceConfig' && name === 'tailscale')
    .flatMap((document) =>
      textsAt(document.value, 'environment').flatMap((line, index) =>
        (line.match(/\d+(?:\.\d+){3}\/\d+/g) ?? [])
          .filter((cidr) => cluster.configOf(node)?.mentions(cidr))
          .flatMap(hostBitsOf)
          .map((message) => {
            const where = document.place(['environment', index]);
            return {
              severity: 'error',
              rule: 'host-bits',
              message,
              node: node.name,
              where,
            } satisfies Finding;
          }),
      ),
    );
}

function routesWithHostBits(cluster: LintedCluster, feature: string, routes: unknown): readonly Finding[] {
  const list = Array.isArray(routes) ? routes.filter((route): route is string => typeof route === 'string') : [];
  return list
    .flatMap(hostBitsOf)
    .map((message) =>
      findingAt(cluster, { severity: 'error', rule: 'host-bits', message }, ['features', feature, 'routes']),
    );
}
