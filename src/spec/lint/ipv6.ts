/** IPv6-only and dual-stack nodes: Talos' defaults assume IPv4, and address filters easily leave out a family. */
import { byRule } from '../../reference/rules/rules.ts';
import type { EffectiveConfig } from '../../talos/effective/effective-config.ts';
import { ipOf } from '../../talos/effective/links.ts';
import type { Finding } from '../finding.ts';
import { isInside, isLinkLocal, parseCidr, parseIp, passesSubnetFilter } from '../ip.ts';
import { wantedIp, type NodeSpec } from '../model.ts';
import type { Path } from '../tree.ts';
import { findingIn, type ConfigRule, type ConfiguredCluster, type Problem, fatalSettings } from './rule.ts';
import { textsAt } from '../patch-facts.ts';
import { extensionsOf } from './image.ts';
import { EXTENSIONS, shortName } from '../../catalog/extensions/extensions.ts';
import { NODE_IP } from '../../talos/settings/rows/kubelet.ts';
import { LINK_ADDRESSES } from '../../talos/settings/rows/network.ts';
import { ETCD_ADVERTISED_SUBNETS } from '../../talos/settings/rows/control-plane.ts';

export const ipv6Rule: ConfigRule = {
  name: 'nodes have and use an address of each family that they need',
  check: (cluster) => cluster.nodes.flatMap((node) => checkNode(cluster, node)),
};

type OptionalProblems = readonly ((Problem & { readonly config?: readonly Path[]; readonly key?: Path }) | false)[];

interface Addressing {
  readonly node: NodeSpec;
  readonly config: EffectiveConfig;
  /** The node's addresses that are known from the cluster file. */
  readonly addresses: readonly string[];
  /** DHCP or the platform may add IPv4 addresses. Routers may always add IPv6 addresses. */
  readonly mayGetIpv4: boolean;
  readonly isFilterKnown: boolean;
}

function checkNode(cluster: ConfiguredCluster, node: NodeSpec): readonly Finding[] {
  const config = cluster.configOf(node);
  if (config === undefined) return [];

  const { links } = config;
  const addresses = [wantedIp(node) ?? '', ...links.flatMap((link) => link.addresses.map(ipOf))].filter(
    (ip) => parseIp(ip) !== undefined && !isLinkLocal(ip),
  );
  const mayGetIpv4 = node.address.kind !== 'static' || links.some(({ leases }) => leases.includes('ipv4'));

  // `check` does not know the family of a subnet that comes from a variable.
  const filters = cluster
    .patchesOf(node)
    .documents.flatMap(({ value }) => NODE_FILTER.flatMap((path) => textsAt(value, ...path)));
  const isFilterKnown = !filters.some((subnet) => subnet.includes('${'));
  const hasNetworkExtension = extensionsOf(cluster, node).some((name) =>
    EXTENSIONS.some((one) => one.name === shortName(name) && one.category === 'network'),
  );
  const addressing = { node, isFilterKnown, config, addresses, mayGetIpv4 };

  return [
    ...ipv6OnlyProblems(addressing),
    ...dualStackProblems(addressing),
    ...unmatchedFilterProblems(addressing, hasNetworkExtension),
  ]
    .filter((problem) => problem !== false)
    .map(({ config: paths = [], key = ['network'], ...problem }) =>
      findingIn(
        cluster,
        { ...problem, node: node.name },
        { node, config: paths, spec: [key, ['network'], ['nodes', node.name]] },
      ),
    );
}

function isIpv6(text: string): boolean {
  return text.includes(':');
}

function ipv6OnlyProblems({ node, config, addresses, mayGetIpv4 }: Addressing): OptionalProblems {
  if (mayGetIpv4 || addresses.length === 0 || !addresses.every(isIpv6)) return [];

  const { nameservers, timeservers, host, registries } = config;
  const lacksResolver = nameservers.length === 0 ? !host.hasDhcpV6 : !nameservers.some(isIpv6);
  const subject = `\`${node.name}\` has only IPv6`;

  return [
    lacksResolver && {
      ...byRule('ipv6-only-servers'),
      key: ['network', 'nameservers'],
      config: [['machine', 'network', 'nameservers'], ['nameservers']],
      message: `${subject}, and cannot reach ${nameservers.length === 0 ? "Talos's default name servers 1.1.1.1 and 8.8.8.8" : `its name servers ${nameservers.join(', ')}`}`,
      hint: 'Write an IPv6 address into `network.nameservers`. Talos ignores the servers in router advertisements.',
    },
    host.asksTimeServers &&
      timeservers.length > 0 &&
      timeservers.every((server) => parseIp(server)?.kind() === 'ipv4') && {
        ...byRule('ipv6-only-servers'),
        key: ['network', 'timeservers'],
        config: [
          ['machine', 'time', 'servers'],
          ['ntp', 'servers'],
        ],
        message: `${subject}, and cannot reach its time servers ${timeservers.join(', ')}: etcd and the kubelet wait for time sync`,
        hint: 'Use a time server that has IPv6.',
      },
    !registries.mirrors.some(({ registry }) => registry === 'ghcr.io' || registry === '*') && {
      ...byRule('ipv6-only-registry'),
      message: `${subject}, and pulls its kubelet from ghcr.io, which is reported to have only IPv4`,
      hint: 'Use NAT64 with DNS64, a proxy, or a registry mirror.',
    },
  ];
}

const NODE_FILTER = [
  ['machine', 'kubelet', 'nodeIP', 'validSubnets'],
  ['nodeIP', 'validSubnets'],
];

function dualStackProblems({
  node,
  config: { kubernetes, nodeSubnets },
  isFilterKnown,
  addresses,
  mayGetIpv4,
}: Addressing): OptionalProblems {
  const { pods, services } = kubernetes;
  const [podFamilies, serviceFamilies] = [pods, services].map((ranges) =>
    ranges.map((range) => (isIpv6(range) ? 'IPv6' : 'IPv4')).join(', '),
  );

  // The range rules already report duplicate families and unequal range counts.
  if ([pods, services].some((ranges) => new Set(ranges.map(isIpv6)).size !== pods.length)) return [];

  const isDual = pods.length === 2;
  const allowed = new Set(nodeSubnets.filter((subnet) => !subnet.startsWith('!')).map(isIpv6));
  const own = new Set(addresses.map(isIpv6));
  const common = { severity: 'warning', rule: 'dual-stack', key: ['network', 'pods'] } as const;

  return [
    podFamilies !== serviceFamilies && {
      ...common,
      message: `the pod ranges are ${podFamilies}, and the service ranges ${serviceFamilies}: a pod's first address is not of the family that Services get`,
      hint: 'Write the same families in the same order under `pods` and `services`.',
    },
    isDual &&
      isFilterKnown &&
      allowed.size === 1 && {
        ...common,
        config: NODE_FILTER,
        message: `the cluster is dual-stack, but \`validSubnets\` gives the Node of \`${node.name}\` no ${allowed.has(true) ? 'IPv4' : 'IPv6'} address`,
        hint: 'Add a subnet of that family.',
      },
    isDual &&
      own.size === 1 &&
      !mayGetIpv4 && {
        ...common,
        // A missing IPv6 address is only a notice, because many routers advertise an IPv6 prefix.
        severity: own.has(true) ? 'warning' : 'notice',
        message: `the cluster is dual-stack, but \`${node.name}\` has no ${own.has(true) ? 'IPv4 address' : 'IPv6 address unless a router announces a prefix'}: pods need both IP families to reach other nodes`,
        hint: 'Add the address and a default route under `links`.',
      },
  ];
}

/** KubeSpan's /64 starts with fd and ends with 02. The rest comes from the secrets. */
function mayHoldKubeSpan(subnet: string): boolean {
  const cidr = parseCidr(subnet);
  if (cidr === undefined || !isInside(ipOf(subnet), 'fc00::/7')) return false;
  return cidr.prefix < 64 || cidr.ip.toByteArray()[7] === 2;
}

function unmatchedFilterProblems(addressing: Addressing, hasNetworkExtension: boolean): OptionalProblems {
  const { node, config, addresses, mayGetIpv4, isFilterKnown } = addressing;
  if (mayGetIpv4 || addresses.length === 0) return [];

  const filters = [
    { user: 'the kubelet', subnets: config.nodeSubnets, config: NODE_FILTER, setting: NODE_IP },
    {
      user: 'etcd',
      setting: ETCD_ADVERTISED_SUBNETS,
      subnets: node.role === 'worker' ? [] : config.etcdSubnets,
      config: [['cluster', 'etcd', 'advertisedSubnets']],
    },
  ];

  return filters.map(({ user, subnets, config: paths, setting }) => {
    const included = subnets.filter((subnet) => !subnet.startsWith('!'));
    // Skip tailnet subnets, which the `depends-on-extension` rule reports.
    if (included.length === 0 || included.some((subnet) => isInside(ipOf(subnet), '100.64.0.0/10'))) return false;
    if (config.kubeSpan && included.some(mayHoldKubeSpan)) return false;

    // A router can supply an IPv6 address, and the service of an extension any address.
    const isFatal = isFilterKnown && !hasNetworkExtension && included.every((subnet) => !subnet.includes(':'));

    return (
      !addresses.some((ip) => passesSubnetFilter(ip, subnets)) && {
        ...byRule('no-address-selected'),
        ...(isFatal && fatalSettings(setting, LINK_ADDRESSES)),
        config: paths,
        message: `no address of \`${node.name}\` in the file matches ${subnets.join(', ')}: ${user} does not start until the node has one`,
        hint: `Add the subnet of ${addresses[0]}.`,
      }
    );
  });
}
