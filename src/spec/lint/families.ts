/**
 * Checks IP families. The API server exits if the node's address is not in the family of the first service range. Talos picks node addresses
 * in the order of those ranges, or of `validSubnets` (`NodeIPController`, kube-apiserver's options).
 */
import type { EffectiveConfig } from '../../talos/effective/effective-config.ts';
import { ipOf } from '../../talos/effective/links.ts';
import { IPV6_RANGES } from '../default-ranges.ts';
import type { Finding } from '../finding.ts';
import { isInside, parseCidr, parseIp } from '../ip.ts';
import type { NodeSpec } from '../model.ts';
import { wantedIp } from '../model.ts';
import { clusterRanges, rangeOrigin } from './ranges.ts';
import type { ConfigRule, ConfiguredCluster, Problem } from './rule.ts';
import { findingIn } from './rule.ts';

export const familyRules: readonly ConfigRule[] = [
  { name: 'nodes have an address in the IP family of the service range', check: checkFamilies },
];

type Family = 'ipv4' | 'ipv6';

/** The IP families that a node certainly has, and those that it may get from the network. */
interface Families {
  readonly known: readonly Family[];
  /** Families that DHCP or IPv6 router advertisements may add. */
  readonly possible: readonly Family[];
  readonly isLeased: boolean;
}

function checkFamilies(cluster: ConfiguredCluster): readonly Finding[] {
  const ranges = clusterRanges(cluster);
  const wanted = (ranges?.services ?? []).flatMap((cidr) => parseCidr(cidr)?.ip.kind() ?? []);
  const [first] = wanted;
  if (ranges === undefined || first === undefined) return [];

  const groups = new Map<string, { readonly problem: Problem; readonly nodes: NodeSpec[] }>();
  for (const node of cluster.nodes) {
    const config = cluster.configOf(node);
    const problem = config === undefined ? undefined : problemOf(node, config, ranges.services, wanted);
    if (problem === undefined) continue;
    const group = groups.get(problem.rule) ?? { problem, nodes: [] };
    group.nodes.push(node);
    groups.set(problem.rule, group);
  }

  return [...groups.values()].map(({ problem, nodes: [node, ...others] }) => {
    const more = others.length === 0 ? '' : ` (and ${others.length} more)`;
    const message = `\`${node?.name}\`${more} ${problem.message}`;
    return findingIn(cluster, { ...problem, message }, rangeOrigin(ranges.plane, 'services'));
  });
}

function problemOf(
  node: NodeSpec,
  config: EffectiveConfig,
  services: readonly string[],
  wanted: readonly Family[],
): Problem | undefined {
  const { known, possible, isLeased } = familiesOf(node, config);
  if (known.length === 0) return undefined;

  const [first] = wanted;
  const list = services.join(', ');
  if (!wanted.some((family) => known.includes(family))) {
    // A DHCP lease can supply the missing IPv4 address.
    if (isLeased && wanted.includes('ipv4')) return undefined;

    const isCertain = !wanted.some((family) => possible.includes(family));
    return {
      severity: isCertain ? 'error' : 'warning',
      rule: 'services-of-other-family',
      message: `has no address in the IP family of the services ${list}: ${isCertain ? '' : 'unless the network supplies one, '}its kubelet would find no address for the node, and never start`,
      hint: wanted.includes('ipv4')
        ? `For IPv6 only, write \`pods: ${IPV6_RANGES.pods}\` and \`services: ${IPV6_RANGES.services}\` under \`network\`. For dual-stack, list two ranges under each key.`
        : 'Use pod and service ranges in the nodes’ IP family. For dual-stack, list one range per family under each key.',
    };
  }

  if (node.role !== 'controlplane' || first === undefined || known.includes(first)) return undefined;

  const [name, other] = first === 'ipv6' ? ['IPv6', 'IPv4'] : ['IPv4', 'IPv6'];
  const mayBeAssigned = possible.includes(first);

  return {
    severity: mayBeAssigned ? 'warning' : 'error',
    rule: 'services-family-first',
    message: `has an ${other} address${mayBeAssigned ? `, and an ${name} address only if the network supplies one` : ' only'}, but the first service range is ${name} (${list}): the API server never starts unless both are of the same family`,
    hint: `Write the ${other} ranges first, under \`pods\` and under \`services\`.`,
  };
}

function familiesOf(node: NodeSpec, { links, defaultDhcp, nodeSubnets }: EffectiveConfig): Families {
  const isAllowed = (ip: string): boolean => {
    const positive = nodeSubnets.filter((cidr) => !cidr.startsWith('!'));
    return positive.length === 0 || positive.some((cidr) => isInside(ip, cidr));
  };
  const own = links.flatMap(({ addresses }) => addresses.map(ipOf));
  const addresses = [...own, wantedIp(node) ?? ''].filter((ip) => isAllowed(ip) && !/^fe80:/i.test(ip));
  const known = new Set(addresses.flatMap((ip) => parseIp(ip)?.kind() ?? []));
  const isLeased = defaultDhcp || links.some(({ isRouteLeased }) => isRouteLeased);

  return {
    known: [...known],
    possible: isLeased || node.hasUnmanagedLinks === true ? ['ipv4', 'ipv6'] : ['ipv6'],
    isLeased,
  };
}
