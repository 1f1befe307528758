/** Checks that the Kubernetes endpoint and the VIP are reachable, even when the tailnet is down. */
import { byRule } from '../../reference/rules/rules.ts';
import { ipOf } from '../../talos/effective/links.ts';
import type { Finding } from '../finding.ts';
import { canonicalIp, hostOfUrl, isInside, parseIp } from '../ip.ts';
import { controlPlanes, wantedIp, type NodeSpec } from '../model.ts';
import { hasKubeVip } from '../vip.ts';
import { keyOfNode } from './overridden-keys.ts';
import {
  findingAt,
  findingIn,
  type ConfigRule,
  type ConfiguredCluster,
  type LintedCluster,
  type LintRule,
} from './rule.ts';

export const endpointConfigRules: readonly ConfigRule[] = [
  { name: 'the endpoint is a VIP, a control plane, or declared as outside', check: checkHost },
  { name: 'the API servers listen on the port of the endpoint', check: checkPort },
  { name: 'the endpoint of the nodes does not depend on a tailnet', check: checkTailnet },
  {
    name: 'machines use the endpoint from the cluster file',
    check: (cluster) => cluster.nodes.flatMap((node) => checkEndpointMatches(cluster, node)),
  },
  {
    name: 'a VIP is on a link with layer 2',
    check: (cluster) => controlPlanes(cluster).flatMap((node) => checkVipLink(cluster, node)),
  },
];

export const endpointRules: readonly LintRule[] = [{ name: 'a VIP needs control planes', check: checkVip }];

/** The carrier-grade NAT range (RFC 6598), which Tailscale also uses. */
export const CGNAT = '100.64.0.0/10';

const IN_CONFIG = [['cluster', 'controlPlane', 'endpoint'], ['endpoint']];

/** True if the endpoint is a VIP or a control plane, so no load balancer is in front of the API servers. */
function isOwnHost(cluster: ConfiguredCluster): boolean {
  const { endpoint } = cluster;
  return endpoint.outside === undefined && ownHosts(cluster).includes(canonicalIp(endpoint.host));
}

/** Names by which the control planes are reached: their addresses, the VIPs on all of their links, and their host names. */
function ownHosts(cluster: ConfiguredCluster): readonly string[] {
  const { vip } = cluster.network;
  const announced = vip !== undefined && hasKubeVip(cluster) ? [vip] : [];

  return controlPlanes(cluster).flatMap((node) => {
    const config = cluster.configOf(node);
    const addresses = config?.links.flatMap((link) => [...link.addresses.map(ipOf), ...link.vips]) ?? [];
    return [wantedIp(node) ?? node.name, node.name, ...announced, ...addresses].map(canonicalIp);
  });
}

function checkPort(cluster: ConfiguredCluster): readonly Finding[] {
  const { url, host, port, outside } = cluster.endpoint;
  const [plane] = controlPlanes(cluster);
  const listening = plane === undefined ? undefined : cluster.configOf(plane)?.kubernetes.apiPort;
  if (listening === undefined || port === listening || outside !== undefined) return [];

  const hasPort = url.endsWith(`:${port}`);
  const isOwn = isOwnHost(cluster);
  if (hasPort && !isOwn) return [];

  const problem = {
    severity: isOwn ? 'error' : 'warning',
    ...(hasPort
      ? {
          rule: 'endpoint-port' as const,
          message: `\`endpoint\` has the port ${port}, but the API servers listen on ${listening}, so no node could reach them`,
        }
      : {
          rule: 'endpoint-without-port' as const,
          message: `\`endpoint\` ${url} has no port. Clients would use 443, but the Kubernetes API listens on ${listening}`,
        }),
    hint: `Write https://${host.includes(':') ? `[${host}]` : host}:${listening}, or declare what listens on ${port}: {url: …, outside: "haproxy on nuc"}.`,
  } as const;

  return [findingAt(cluster, problem, ['endpoint', 'url'], ['endpoint'])];
}

function checkHost(cluster: ConfiguredCluster): readonly Finding[] {
  const { host, outside } = cluster.endpoint;
  // If a config could not be rendered, its addresses are unknown.
  const isKnown = controlPlanes(cluster).every((node) => cluster.configOf(node) !== undefined);
  if (outside !== undefined || !isKnown || isOwnHost(cluster)) return [];

  const worker = cluster.nodes.find(
    (node) => node.role === 'worker' && (wantedIp(node) === host || node.name === host),
  );
  const why =
    worker === undefined
      ? 'nothing in the cluster file has that address'
      : `that is the worker \`${worker.name}\`, which has no API server`;
  const hint =
    parseIp(host) === undefined
      ? 'If the host is a load balancer or a DNS record, declare it: {url: …, outside: "what it is"}.'
      : `Set \`network.vip: ${host}\`, use a control plane's address, or declare what it is: {url: …, outside: "haproxy on nuc"}.`;

  return [
    findingAt(
      cluster,
      {
        severity: worker === undefined ? 'warning' : 'error',
        rule: 'endpoint-host-unknown',
        message: `\`endpoint\` host ${host} is neither a VIP nor a control plane: ${why}`,
        hint,
      },
      ['endpoint', 'url'],
      ['endpoint'],
    ),
  ];
}

/**
 * Checks that the rendered endpoint matches the cluster file's. Talos and kubelets use the rendered one, while kubeconfigs, health checks and
 * certificates use the cluster file's.
 */
function checkEndpointMatches(cluster: ConfiguredCluster, node: NodeSpec): readonly Finding[] {
  const { url } = cluster.endpoint;
  const used = cluster.configOf(node)?.kubernetes.endpoint;
  if (used === undefined || normalizedEndpoint(used) === normalizedEndpoint(url)) return [];

  const problem = {
    ...byRule('endpoint-differs'),
    message: `\`${node.name}\` uses the endpoint ${used}, but ${keyOfNode(cluster, node, 'endpoint')} is ${url}, which Ichor and kubeconfigs use`,
    hint: 'Set `endpoint` to the URL that all nodes should use, and remove the patch. Ignore this warning if the difference is intended.',
    node: node.name,
  } as const;

  return [findingIn(cluster, problem, { node, config: IN_CONFIG, spec: [['endpoint']] })];
}

/** Matches tunnel links. They do not carry ARP or NDP, so no client can reach a VIP announced on them. */
const TUNNELS = /^(?:tailscale\d+|kubespan|wg.*|wt\d+|siderolink)$/;

export function isTunnel(link: string): boolean {
  return TUNNELS.test(link);
}

function checkVipLink(cluster: ConfiguredCluster, node: NodeSpec): readonly Finding[] {
  const links = cluster.configOf(node)?.links ?? [];
  return links.flatMap(({ names, vips }) => {
    const tunnel = names.find(isTunnel);
    const [vip] = vips;
    if (tunnel === undefined || vip === undefined) return [];

    const problem = {
      ...byRule('vip-without-layer-2'),
      message: `the VIP ${vip} of \`${node.name}\` is on ${tunnel}, a tunnel without layer 2, so no client could reach it`,
      hint: 'Put the VIP on a link of the LAN. For clients in a tailnet, have every control plane advertise a route to the same address. docs/reference/behaviour/endpoint.md shows how.',
      node: node.name,
    } as const;
    const config = [['link'], ['machine', 'network', 'interfaces']];

    return [
      findingIn(cluster, problem, {
        node,
        config,
        spec: [
          ['nodes', node.name],
          ['network', 'vip'],
        ],
      }),
    ];
  });
}

function normalizedEndpoint(url: string): string {
  if (!URL.canParse(url)) return url;
  const { host, pathname } = new URL(url);
  return `${host}${pathname.replace(/\/$/, '')}`;
}

function checkVip(cluster: LintedCluster): readonly Finding[] {
  const { vip } = cluster.network;
  if (vip === undefined || controlPlanes(cluster).length > 0) return [];

  return [
    findingAt(
      cluster,
      {
        ...byRule('vip-without-control-planes'),
        message: `\`network.vip\` ${vip} cannot work: there is no control plane`,
        hint: 'The VIP is owned by the control plane that etcd elects.',
      },
      ['network', 'vip'],
    ),
  ];
}

function checkTailnet(cluster: ConfiguredCluster): readonly Finding[] {
  const isLanInRange = isInside(ipOf(cluster.network.subnet ?? ''), CGNAT);
  for (const node of cluster.nodes) {
    const host = hostOfUrl(cluster.configOf(node)?.kubernetes.endpoint ?? cluster.endpoint.url);
    if (!host.endsWith('.ts.net') && (isLanInRange || !isInside(host, CGNAT))) continue;

    const problem = {
      ...byRule('endpoint-on-tailnet'),
      message: `\`endpoint\` host ${host} exists only in a tailnet. If the tailnet or its DNS is down, or a key expires, no node can reach the API server`,
      hint: 'Use an address of the LAN, and put the tailnet name into `certSANs` for remote clients.',
    };
    const origin = {
      node,
      config: IN_CONFIG,
      kinds: ['v1alpha1', 'KubeClusterConfig'],
      spec: [['endpoint', 'url'], ['endpoint']],
    };

    return [findingIn(cluster, problem, origin)];
  }

  return [];
}
