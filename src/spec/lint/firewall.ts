/**
 * Checks that the firewall allows the ports needed between nodes. Established connections survive a rule change, so a bad rule passes its
 * trial and breaks the cluster days later.
 */
import { groupBy } from '../../base/node-names.ts';
import { isAtLeastMinor } from '../../catalog/version.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { EffectiveConfig } from '../../talos/effective/effective-config.ts';
import type { EffectiveFirewall, FirewallRule } from '../../talos/effective/firewall.ts';
import type { Finding } from '../finding.ts';
import { isInside, passesSubnetFilter } from '../ip.ts';
import { wantedIp, type NodeSpec } from '../model.ts';
import { cniPorts, type CniPort } from './cni-ports.ts';
import { documentPosition, type ConfigRule, type ConfiguredCluster } from './rule.ts';

export const firewallRules: readonly ConfigRule[] = [
  { name: 'the firewall allows the required traffic between nodes', check: checkPorts },
  { name: 'the firewall allows replies', check: checkReplies },
];

function checkReplies(cluster: ConfiguredCluster): readonly Finding[] {
  // Nodes with the same rules and role would all give the same findings.
  const seen = new Set<string>();
  return cluster.nodes.flatMap((node) => {
    const config = cluster.configOf(node);
    if (config === undefined) return [];
    const { firewall } = config;
    if (!firewall.blocks && firewall.rules.length === 0) return [];
    const key = JSON.stringify([node.role, firewall]);
    if (seen.has(key)) return [];
    const findings = checkReturnTraffic(cluster, node, config);
    if (findings.length > 0) seen.add(key);
    return findings;
  });
}

interface RequiredPort extends CniPort {
  /** The role that must accept the traffic. Default: all nodes. */
  readonly on?: NodeSpec['role'];
  readonly from?: NodeSpec['role'];
}

const REQUIRED_PORTS: readonly RequiredPort[] = [
  {
    protocol: 'tcp',
    port: 2379,
    on: 'controlplane',
    from: 'controlplane',
    effectIfClosed: 'no control plane can join etcd',
  },
  {
    protocol: 'tcp',
    port: 2380,
    on: 'controlplane',
    from: 'controlplane',
    effectIfClosed: 'etcd members cannot reach each other',
  },
  { protocol: 'tcp', port: 50_001, on: 'controlplane', from: 'worker', effectIfClosed: 'workers get no certificate' },
  {
    protocol: 'tcp',
    port: 50_000,
    from: 'controlplane',
    effectIfClosed: 'talosctl cannot reach the node through a control plane',
  },
  { protocol: 'tcp', port: 10_250, from: 'controlplane', effectIfClosed: '`kubectl logs` and `kubectl exec` fail' },
];

/** KubeSpan carries all other traffic between nodes, and Talos does not filter inside the tunnel. */
const KUBESPAN: RequiredPort = {
  protocol: 'udp',
  port: 51_820,
  effectIfClosed: 'KubeSpan cannot connect the two nodes',
};

function requiredPorts(cluster: ConfiguredCluster, { kubeSpan, kubernetes }: EffectiveConfig): readonly RequiredPort[] {
  if (kubeSpan) return [KUBESPAN];
  const plane = cluster.nodes.find(({ role }) => role === 'controlplane');
  return [
    ...REQUIRED_PORTS,
    {
      protocol: 'tcp',
      port: kubernetes.apiPort,
      on: 'controlplane',
      effectIfClosed: 'kubelets do not reach this API server',
    },
    ...cniPorts(cluster.network.cni, plane && cluster.configOf(plane)?.kubernetes),
  ];
}

/** A port that a node's firewall closes for nodes that need it. */
export interface ClosedPort {
  readonly node: NodeSpec;
  readonly need: RequiredPort;
  readonly peers: readonly NodeSpec[];
  /** The port is closed for every node that needs it. */
  readonly isForAll: boolean;
  /** The first rule that covers the port. */
  readonly rule: string | undefined;
  readonly firewall: EffectiveFirewall;
}

/** The required ports that the node would close with this firewall. Default: the one of its rendered config. */
export function closedPorts(
  cluster: ConfiguredCluster,
  node: NodeSpec,
  firewall = cluster.configOf(node)?.firewall,
): readonly ClosedPort[] {
  const config = cluster.configOf(node);
  if (config === undefined || firewall === undefined || (!firewall.blocks && firewall.rules.length === 0)) return [];
  return requiredPorts(cluster, config).flatMap((need) => {
    if (need.on !== undefined && need.on !== node.role) return [];
    const rules = firewall.rules.filter((rule) => coversPort(rule, need));
    const needing = cluster.nodes.filter((other) => other !== node && (need.from ?? other.role) === other.role);
    // If the default action is accept, each rule drops the sources that it does not list (network/nftables_chain_config.go).
    const isOpenFor = (ip: string): boolean =>
      firewall.blocks ? rules.some((rule) => allowsSource(rule, ip)) : rules.every((rule) => allowsSource(rule, ip));
    if (need.isFromPods && config.kubernetes.pods.some((range) => isOpenFor(range.replace(/\/.*/, '')))) return [];
    const peers = needing.filter((other) => {
      if (need.protocol === 'esp') return firewall.blocks;
      const ip = sourceAddressOf(cluster, other, need);
      return ip !== undefined && !isOpenFor(ip);
    });
    if (peers.length === 0) return [];
    return { node, need, peers, isForAll: peers.length === needing.length, rule: rules[0]?.name, firewall };
  });
}

/** A finding about the first of the nodes that share a role and a firewall, with the closed ports that it stands for. */
export interface PortFinding {
  readonly finding: Finding;
  readonly ports: readonly ClosedPort[];
}

/** Each message names all nodes on which the same line of the file closes the port. */
export function closedPortFindings(cluster: ConfiguredCluster, closed: readonly ClosedPort[]): readonly PortFinding[] {
  const placed = closed.map((one) => ({ ...one, one, where: positionOf(cluster, one) }));
  const byLine = groupBy(placed, ({ need, where }) => JSON.stringify([need.protocol, need.port, where]));
  return [...byLine.values()].flatMap((alike) => {
    const [{ need, where }] = alike;
    const nodes = alike.map(({ node }) => `\`${node.name}\``).join(', ');
    const isIpsec = need.protocol === 'esp';
    const effect = isIpsec
      ? "drops the ESP packets of Cilium's IPsec"
      : `closes ${need.protocol.toUpperCase()} port ${need.port} for ${peersText(alike)}`;
    const message = `the firewall of ${nodes} ${effect}: ${need.effectIfClosed}`;
    const hint = isIpsec
      ? 'No NetworkRuleConfig can allow ESP. Use `encryption.type: wireguard`, or the default action `accept`.'
      : 'Open the port with a NetworkRuleConfig. Established connections keep working, so the failure appears only later.';
    return [...groupBy(alike, ({ node, firewall }) => JSON.stringify([node.role, firewall])).values()].map((same) => ({
      finding: { ...byRule('firewall-closes-port'), message, hint, node: same[0].node.name, ...(where && { where }) },
      ports: same.map(({ one }) => one),
    }));
  });
}

function positionOf(cluster: ConfiguredCluster, { node, rule }: ClosedPort): Finding['where'] {
  const document =
    rule === undefined ? { kind: 'NetworkDefaultActionConfig' } : { kind: 'NetworkRuleConfig', name: rule };
  return documentPosition(cluster, node, document, [['ingress']]);
}

function peersText(ports: readonly [ClosedPort, ...ClosedPort[]]): string {
  const peers = [...new Set(ports.flatMap((one) => one.peers))];
  if (peers.length === 1 || !ports.every(({ isForAll }) => isForAll))
    return peers.map((peer) => `\`${peer.name}\` (${wantedIp(peer)})`).join(', ');
  const { from } = ports[0].need;
  return from === undefined ? 'all other nodes' : `all ${from === 'worker' ? 'workers' : 'control planes'}`;
}

function checkPorts(cluster: ConfiguredCluster): readonly Finding[] {
  const closed = cluster.nodes.flatMap((node) => closedPorts(cluster, node));
  return closedPortFindings(cluster, closed).map(({ finding }) => finding);
}

/** The Linux range of source ports for outgoing connections. */
const EPHEMERAL_PORTS = { low: 32_768, high: 60_999 };
/** If a rule covers fewer ephemeral ports than this, a retry is likely to succeed. */
const MANY_PORTS = 300;

/**
 * If the default action is `accept`, Talos has no rule for established connections (siderolabs/talos#13926, fixed after the first 1.14 release
 * candidate).
 */
function checkReturnTraffic(cluster: ConfiguredCluster, node: NodeSpec, config: EffectiveConfig): readonly Finding[] {
  const { firewall, nameservers, timeservers } = config;
  if (firewall.blocks || isAtLeastMinor(node.talos, '1.15')) return [];
  const isAnswered = (rule: FirewallRule): boolean =>
    rule.sources.some(({ subnet, except }) => subnet === '0.0.0.0/0' && except === undefined) ||
    (rule.protocol === 'udp' &&
      [nameservers, timeservers].every(
        (servers) => servers.length > 0 && servers.every((ip) => allowsSource(rule, ip)),
      ));
  const covered = ({ ports }: FirewallRule): number =>
    ports.reduce(
      (sum, [low, high]) =>
        sum + Math.max(0, Math.min(high, EPHEMERAL_PORTS.high) - Math.max(low, EPHEMERAL_PORTS.low) + 1),
      0,
    );
  return firewall.rules
    .filter((rule) => covered(rule) >= MANY_PORTS && !isAnswered(rule))
    .map(({ name, protocol }) => {
      const where = documentPosition(cluster, node, { kind: 'NetworkRuleConfig', name }, [['portSelector']]);
      return {
        ...byRule('firewall-drops-answers'),
        message: `the firewall rule ${name} of \`${node.name}\` covers the source ports of outgoing connections: Talos ${isAtLeastMinor(node.talos, '1.14') ? 'may drop' : 'drops'} replies from ${protocol === 'udp' ? 'name and time servers' : 'registries and other servers'} that the rule does not list`,
        hint: `Leave ${EPHEMERAL_PORTS.low}-${EPHEMERAL_PORTS.high} out of the rule, or block by default (NetworkDefaultActionConfig), which always allows replies.`,
        node: node.name,
        ...(where && { where }),
      };
    });
}

/** The node's source address for this traffic. Undefined if the node uses DHCP or a different network. */
function sourceAddressOf(cluster: ConfiguredCluster, node: NodeSpec, { port }: RequiredPort): string | undefined {
  const [ip, config] = [wantedIp(node), cluster.configOf(node)];
  const subnets = (port === 2379 || port === 2380 ? config?.etcdSubnets : config?.nodeSubnets) ?? [];
  const isUsed =
    ip !== undefined && (subnets.every((subnet) => subnet.startsWith('!')) || passesSubnetFilter(ip, subnets));
  return isUsed ? ip : undefined;
}

function coversPort({ protocol, ports }: FirewallRule, need: RequiredPort): boolean {
  return protocol === need.protocol && ports.some(([low, high]) => need.port >= low && need.port <= high);
}

function allowsSource({ sources }: FirewallRule, ip: string): boolean {
  return (
    sources.some(({ subnet }) => isInside(ip, subnet)) && !sources.some(({ except }) => isInside(ip, except ?? ''))
  );
}
