/**
 * Checks that the firewall allows the ports that nodes and pods need. Established connections survive a rule change, so a bad rule passes its
 * trial and breaks the cluster days later.
 */
import { groupBy } from '../../base/node-names.ts';
import { isAtLeastMinor } from '../../catalog/version.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { EffectiveConfig } from '../../talos/effective/effective-config.ts';
import type { EffectiveFirewall, FirewallRule } from '../../talos/effective/firewall.ts';
import type { Finding } from '../finding.ts';
import { isInside, overlaps, parseCidr, passesSubnetFilter } from '../ip.ts';
import { wantedIp, type NodeSpec } from '../model.ts';
import { hasOwnPodRanges } from './cni-ports.ts';
import { isClient, portId, requiredPorts, type RequiredPort } from './required-ports.ts';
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

/** A port that a node's firewall closes for clients that need it. */
export interface ClosedPort {
  readonly node: NodeSpec;
  readonly need: RequiredPort;
  /** For the node's own pods, the node itself. */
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

  const pods = podRangesOf(cluster, node);
  return requiredPorts(cluster, node).flatMap((need) => {
    if (need.isInTunnel === true) return [];

    const rules = firewall.rules.filter((rule) => coversPort(rule, need));
    const needing = cluster.nodes.filter((other) => isClient(need, other, node));

    // If the default action is accept, each rule drops the sources that it does not list (network/nftables_chain_config.go).
    const isOpen = (allows: (rule: FirewallRule) => boolean): boolean =>
      firewall.blocks ? rules.some(allows) : rules.every(allows);

    // Any rule may admit an unknown address. Without a rule, a blocked port is closed for it too.
    const isOpenForPods = (): boolean =>
      isOpen((rule) => pods.length === 0 || pods.some((range) => allowsPartOf(rule, range)));
    if (need.isFromPods && isOpenForPods()) return [];

    const peers = needing.filter((other) => {
      if (need.protocol === 'esp') return firewall.blocks;
      if (need.from === 'own-pods') return !isOpenForPods();
      const ip = sourceAddressOf(cluster, other, need);
      return !isOpen((rule) => ip === undefined || allowsSource(rule, ip));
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
  const byLine = groupBy(placed, ({ need, where }) => JSON.stringify([portId(need), where]));
  const warned = new Set(
    placed.flatMap(({ need, where }) => (need.mayBeUnused === true ? [] : JSON.stringify([need.port, where]))),
  );

  return [...byLine.values()].flatMap((alike) => {
    const [{ need, where }] = alike;
    const severity: Finding['severity'] = alike.every((one) => one.need.mayBeUnused === true) ? 'notice' : 'warning';

    // A line that closes the port for nodes too has its warning already.
    if (severity === 'notice' && warned.has(JSON.stringify([need.port, where]))) return [];

    const nodes = alike.map(({ node }) => `\`${node.name}\``).join(', ');
    const isIpsec = need.protocol === 'esp';
    const effect = isIpsec
      ? "drops the ESP packets of Cilium's IPsec"
      : `closes ${need.protocol.toUpperCase()} port ${need.port} for ${peersText(alike)}`;
    const message = `the firewall of ${nodes} ${effect}: ${need.effectIfClosed}`;
    const problem: Finding = { severity, rule: 'firewall-closes-port', message, hint: hintFor(cluster, alike[0]) };

    return [...groupBy(alike, ({ node, firewall }) => JSON.stringify([node.role, firewall])).values()].map((same) => ({
      finding: { ...problem, node: same[0].node.name, ...(where && { where }) },
      ports: same.map(({ one }) => one),
    }));
  });
}

function hintFor(cluster: ConfiguredCluster, { node, need }: ClosedPort): string {
  if (need.protocol === 'esp')
    return 'No NetworkRuleConfig can allow ESP. Use `encryption.type: wireguard`, or the default action `accept`.';
  if (need.from !== 'own-pods')
    return 'Open the port with a NetworkRuleConfig. Established connections keep working, so the failure appears only later.';
  const ranges = podRangesOf(cluster, node).join(', ');
  return `Add the pods' range${ranges && ` (${ranges})`} to the \`ingress\` of a NetworkRuleConfig for this port.`;
}

/** Empty if the file does not tell them. */
function podRangesOf(cluster: ConfiguredCluster, node: NodeSpec): readonly string[] {
  const ranges = cluster.configOf(node)?.kubernetes.pods ?? [];
  return hasOwnPodRanges(cluster.network.cni, ranges) ? [] : ranges;
}

function positionOf(cluster: ConfiguredCluster, { node, rule }: ClosedPort): Finding['where'] {
  const document =
    rule === undefined ? { kind: 'NetworkDefaultActionConfig' } : { kind: 'NetworkRuleConfig', name: rule };
  return documentPosition(cluster, node, document, [['ingress']]);
}

function peersText(ports: readonly [ClosedPort, ...ClosedPort[]]): string {
  const { from } = ports[0].need;
  if (from === 'own-pods') return 'pods on the same node';
  const peers = [...new Set(ports.flatMap((one) => one.peers))];
  if (peers.length === 1 || !ports.every(({ isForAll }) => isForAll))
    return peers.map((peer) => `\`${peer.name}\` (${wantedIp(peer) ?? 'no fixed address'})`).join(', ');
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
        where,
      };
    });
}

/** The node's source address for this traffic. Undefined if the node uses DHCP or a different network. */
function sourceAddressOf(cluster: ConfiguredCluster, node: NodeSpec, { service }: RequiredPort): string | undefined {
  const ip = wantedIp(node);
  const config = cluster.configOf(node);
  const subnets = (service === 'etcd' ? config?.etcdSubnets : config?.nodeSubnets) ?? [];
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

/** A part is enough, since the file does not tell which part of the pods' range a node gets. */
function allowsPartOf({ sources }: FirewallRule, range: string): boolean {
  const wanted = parseCidr(range);
  if (wanted === undefined) return true;

  const admitted = sources.flatMap(({ subnet }) => parseCidr(subnet) ?? []);
  const excepted = sources.flatMap(({ except }) => parseCidr(except ?? '') ?? []);

  return (
    admitted.some((cidr) => overlaps(cidr, wanted)) &&
    !excepted.some((cidr) => cidr.prefix <= wanted.prefix && overlaps(cidr, wanted))
  );
}
