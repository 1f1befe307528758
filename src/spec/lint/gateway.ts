/** Checks default routes. A fully static node needs one in its config, and the kernel rejects a gateway that the link cannot reach. */
import { byRule } from '../../reference/rules/rules.ts';
import type { EffectiveConfig } from '../../talos/effective/effective-config.ts';
import { describeLink, ipOf, type EffectiveLink } from '../../talos/effective/links.ts';
import type { Finding } from '../finding.ts';
import { canonicalIp, isInside, isLinkLocal, parseIp } from '../ip.ts';
import { wantedIp, type NodeSpec } from '../model.ts';
import { hasPlatformNetwork, linkSourcePosition } from './node-network.ts';
import { findingAt, type ConfigRule, type ConfiguredCluster } from './rule.ts';

export const gatewayRules: readonly ConfigRule[] = [
  { name: 'every node has a default route', check: checkGateway },
  {
    name: 'gateways are reachable from their links',
    check: (cluster) => cluster.nodes.flatMap((node) => checkGatewayReachable(cluster, node)),
  },
];

interface DefaultGateway {
  readonly ip: string;
  /** True if an address or direct route of the link covers the gateway. */
  readonly isOnLink: boolean;
  /** True if the kernel rejects this route and the node has no other default route. */
  readonly isCutOff: boolean;
}

export function defaultGateways(config: EffectiveConfig | undefined): readonly DefaultGateway[] {
  return (config?.links ?? []).flatMap((link) =>
    link.routes.flatMap(({ network, gateway }) =>
      config === undefined || network !== undefined || gateway === undefined
        ? []
        : {
            ip: canonicalIp(gateway),
            isOnLink: isOnLink(gateway, link),
            isCutOff: isOutOfReach(gateway, link) && !gateway.includes(':') && !hasIpv4Route(config),
          },
    ),
  );
}

function hasIpv4Route({ links, hasRoutingDaemon }: EffectiveConfig): boolean {
  return (
    hasRoutingDaemon ||
    links.some(
      (link) =>
        link.isRouteLeased ||
        link.routes.some(
          ({ network, gateway = '' }) =>
            network === undefined && !gateway.includes(':') && !isOutOfReach(gateway, link),
        ),
    )
  );
}

function checkGateway(cluster: ConfiguredCluster): readonly Finding[] {
  const nodesWithoutRoute = cluster.nodes.filter((node) => {
    const config = cluster.configOf(node);
    return config !== undefined && lacksRoute(node, config);
  });
  const [first, ...others] = nodesWithoutRoute;
  if (first === undefined) return [];

  const subject = others.length === 0 ? `\`${first.name}\` has` : `\`${first.name}\` and ${others.length} more have`;
  return [
    findingAt(
      cluster,
      {
        ...byRule('no-default-route'),
        message: `${subject} a static address and no gateway. Without a default route, a node cannot pull its installer or images from outside its network`,
        hint: 'Write `network: {gateway: …}`, or `gateway` on the node. If all images come from your own network, you can ignore this.',
        node: first.name,
      },
      ['nodes', first.name, 'address'],
      ['nodes', first.name],
    ),
  ];
}

function lacksRoute(node: NodeSpec, { links, defaultDhcp, hasRoutingDaemon }: EffectiveConfig): boolean {
  if (hasPlatformNetwork(node) || hasRoutingDaemon) return false;
  if (node.image.kernelArgs.some((argument) => argument.startsWith('ip='))) return false;

  const families = links.flatMap(({ addresses }) => addresses.map((address) => parseIp(ipOf(address))?.kind()));
  // IPv6 nodes can get a default route from router advertisements.
  if (!families.includes('ipv4') || families.includes('ipv6')) return false;

  const isLeased = defaultDhcp || links.some(({ isRouteLeased }) => isRouteLeased);
  return !isLeased && !links.some(({ routes }) => routes.some(({ network }) => network === undefined));
}

/** The kernel rejects an off-link gateway with "network is unreachable", and Talos retries forever. */
function checkGatewayReachable(cluster: ConfiguredCluster, node: NodeSpec): readonly Finding[] {
  const { gateway: common, subnet = '' } = cluster.network;
  // Other rules already report an address or gateway outside the subnet.
  const isAlreadyReported =
    subnet !== '' && (!isInside(common ?? '', subnet) || !isInside(wantedIp(node) ?? '', subnet));
  const config = cluster.configOf(node);
  if (config === undefined) return [];

  return config.links.flatMap((link) =>
    link.routes
      .filter(
        ({ gateway }) =>
          gateway !== undefined && !(gateway === common && isAlreadyReported) && isOutOfReach(gateway, link),
      )
      .map(({ network, gateway }) => {
        const where = linkSourcePosition(cluster, node, link);
        // Only an IPv4 gateway can cut the node off, because an IPv6 router may advertise the gateway's network.
        const isCutOff = network === undefined && gateway?.includes(':') === false && !hasIpv4Route(config);
        const effect = isCutOff
          ? 'the node has no default route, so it cannot pull its installer and images'
          : `there is no route to ${network ?? 'other networks'} through it`;

        return {
          severity: isCutOff && !hasPlatformNetwork(node) ? 'error' : 'warning',
          rule: 'gateway-out-of-reach',
          message: `the gateway ${gateway} of \`${node.name}\` is outside the networks of ${describeLink(link.selector, 'its link')} (${link.addresses.join(', ')}): ${effect}`,
          hint: 'Write the address with the prefix of its network, such as 10.0.4.101/24, or add a route to the gateway itself before this route.',
          node: node.name,
          where,
        } satisfies Finding;
      }),
  );
}

function isOutOfReach(gateway: string, link: EffectiveLink): boolean {
  const family = parseIp(gateway)?.kind();
  if (family === undefined || isLinkLocal(gateway) || link.leases.includes(family)) return false;
  return link.addresses.some((address) => parseIp(ipOf(address))?.kind() === family) && !isOnLink(gateway, link);
}

function isOnLink(gateway: string, { addresses, routes }: EffectiveLink): boolean {
  const direct = routes.flatMap((route) => (route.gateway === undefined ? (route.network ?? []) : []));
  return [...addresses, ...direct].some((network) => isInside(gateway, network));
}
