/**
 * Ports that nodes need of each other. A firewall keeps connections that are open, so a node passes the trial of a rule that closes one, and the
 * cluster breaks days later.
 */
import type { EffectiveConfig } from '../../talos/effective/effective-config.ts';
import type { FirewallRule } from '../../talos/effective/firewall.ts';
import type { Finding } from '../finding.ts';
import { isInside, passes } from '../ip.ts';
import { wantedIp, type Cni, type NodeSpec } from '../model.ts';
import { documentPlace, type ConfigRule, type ConfiguredCluster } from './rule.ts';

export const firewallRule: ConfigRule = {
  name: 'the firewall leaves open what nodes need of each other',
  check(cluster) {
    // Nodes with the same rules and role would all give the same findings.
    const seen = new Set<string>();
    return cluster.nodes.flatMap((node) => {
      const config = cluster.configOf(node);
      if (config === undefined) return [];
      const { firewall } = config;
      if (!firewall.blocks && firewall.rules.length === 0) return [];
      const key = JSON.stringify([node.role, firewall]);
      if (seen.has(key)) return [];
      const findings = checkNode(cluster, node, config);
      if (findings.length > 0) seen.add(key);
      return findings;
    });
  },
};

interface Need {
  readonly protocol: 'tcp' | 'udp';
  readonly port: number;
  /** Absent: all nodes. */
  readonly on?: NodeSpec['role'];
  readonly from?: NodeSpec['role'];
  readonly without: string;
}

const NEEDS: readonly Need[] = [
  { protocol: 'tcp', port: 2379, on: 'controlplane', from: 'controlplane', without: 'no control plane can join etcd' },
  { protocol: 'tcp', port: 2380, on: 'controlplane', from: 'controlplane', without: 'etcd loses its members' },
  { protocol: 'tcp', port: 6443, on: 'controlplane', without: 'kubelets do not reach this API server' },
  { protocol: 'tcp', port: 50_001, on: 'controlplane', from: 'worker', without: 'workers get no certificate' },
  { protocol: 'tcp', port: 50_000, from: 'controlplane', without: 'talosctl does not reach it by an endpoint' },
  { protocol: 'tcp', port: 10_250, from: 'controlplane', without: '`kubectl logs` and `kubectl exec` fail' },
];

/** All else between nodes goes through it, and Talos does not filter that. */
const KUBESPAN: Need = { protocol: 'udp', port: 51_820, without: 'KubeSpan does not connect them' };

function needsOf(cni: Cni, { kubeSpan, kubernetes }: EffectiveConfig): readonly Need[] {
  if (kubeSpan) return [KUBESPAN];
  const port = kubernetes.cni.kind === 'flannel' ? VXLAN_PORT : tunnelPort(cni);
  return port === undefined
    ? NEEDS
    : [...NEEDS, { protocol: 'udp', port, without: 'pods do not reach pods on other nodes' }];
}

const VXLAN_PORT = 4789;

/** Undefined where the CNI has no tunnel, or the file does not tell which. */
function tunnelPort(cni: Cni): number | undefined {
  const { product, values = {} } = (cni.kind === 'none' ? cni.install : undefined) ?? {};
  if (product === 'calico') return 'calicoNetwork' in values ? undefined : VXLAN_PORT;
  if (product !== 'cilium' || values['routingMode'] === 'native' || 'encryption' in values) return undefined;
  return Number(values['tunnelPort'] ?? 0) || (values['tunnelProtocol'] === 'geneve' ? 6081 : 8472);
}

function checkNode(cluster: ConfiguredCluster, node: NodeSpec, config: EffectiveConfig): readonly Finding[] {
  const { firewall } = config;
  const closed = needsOf(cluster.network.cni, config).flatMap((need) => {
    if (need.on !== undefined && need.on !== node.role) return [];
    const rules = firewall.rules.filter((rule) => isAbout(rule, need));
    const peer = cluster.nodes.find((other) => {
      const ip =
        other === node || (need.from ?? other.role) !== other.role ? undefined : sourceOf(cluster, other, need);
      if (ip === undefined) return false;
      // network/nftables_chain_config.go: where all else is taken, each rule drops the sources that it does not name.
      return firewall.blocks ? !rules.some((rule) => admits(rule, ip)) : !rules.every((rule) => admits(rule, ip));
    });
    return peer === undefined ? [] : [{ need, peer, rule: rules[0] }];
  });
  return closed.map(({ need: { protocol, port, without }, peer, rule }): Finding => {
    const where =
      rule === undefined
        ? documentPlace(cluster, node, { kind: 'NetworkDefaultActionConfig' }, [['ingress']])
        : documentPlace(cluster, node, { kind: 'NetworkRuleConfig', name: rule.name }, [['ingress']]);
    return {
      severity: 'warning',
      rule: 'firewall-closes-port',
      message: `the firewall of \`${node.name}\` closes ${protocol.toUpperCase()} port ${port} for \`${peer.name}\` (${wantedIp(peer)}): ${without}`,
      hint: 'Open it with a NetworkRuleConfig. Connections that are open stay, so the fault shows only later.',
      node: node.name,
      ...(where && { where }),
    };
  });
}

/** Undefined where the file does not tell: the node uses DHCP, or another network for this. */
function sourceOf(cluster: ConfiguredCluster, node: NodeSpec, { port }: Need): string | undefined {
  const [ip, config] = [wantedIp(node), cluster.configOf(node)];
  const subnets = (port === 2379 || port === 2380 ? config?.etcdSubnets : config?.nodeSubnets) ?? [];
  const isUsed = ip !== undefined && (subnets.every((subnet) => subnet.startsWith('!')) || passes(ip, subnets));
  return isUsed ? ip : undefined;
}

function isAbout({ protocol, ports }: FirewallRule, need: Need): boolean {
  return protocol === need.protocol && ports.some(([low, high]) => need.port >= low && need.port <= high);
}

function admits({ sources }: FirewallRule, ip: string): boolean {
  return (
    sources.some(({ subnet }) => isInside(ip, subnet)) && !sources.some(({ except }) => isInside(ip, except ?? ''))
  );
}
