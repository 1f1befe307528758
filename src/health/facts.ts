/** What several rules derive from the evidence. */
import type { EtcdMember } from '../observe/facts/observation.ts';
import type { EtcdAlarmName } from '../talos-api/etcd-alarms.ts';
import type { Evidence, NodeEvidence } from './evidence.ts';
import { ipsOf, isUp, logOf, namesOf, planesOf } from './search.ts';

/** The name of a CNI's DaemonSet, or of one of its pods. */
export const CNI_AGENT: RegExp = /(^|\/)(kube-flannel|cilium|calico-node|kube-router|antrea-agent)(-\w{5})?$/;

export function mebibytes(bytes: number): string {
  return `${(bytes / 2 ** 20).toFixed(bytes < 10 * 2 ** 20 ? 1 : 0)} MiB`;
}

export function holdersOf(evidence: Evidence): readonly string[] {
  return namesOf(evidence.nodes.filter((node) => ipsOf(node).includes(evidence.vip ?? '')));
}

export function membersOf(evidence: Evidence): readonly EtcdMember[] {
  return (
    planesOf(evidence).flatMap(({ facts }) => (facts.etcd?.kind === 'member' ? [facts.etcd.members] : []))[0] ?? []
  );
}

export function hasAlarm(evidence: Evidence, alarm: EtcdAlarmName): boolean {
  return planesOf(evidence).some(({ problems = [] }) =>
    problems.some(({ kind, message }) => kind === 'etcd-alarm' && message.includes(alarm)),
  );
}

export function sizeOf({ etcd, config }: NodeEvidence): readonly string[] {
  if (etcd === undefined || config === undefined) return [];
  return [
    `the database has ${mebibytes(etcd.sizeBytes)}, ${mebibytes(etcd.usedBytes)} in use; the quota is ${mebibytes(config.etcdQuotaBytes)}`,
  ];
}

const SERVICES: Readonly<Record<number, string>> = {
  2379: 'etcd clients',
  2380: 'etcd peers',
  6443: 'Kubernetes API',
  10_250: 'kubelet',
  50_000: 'Talos API',
  50_001: 'trustd',
};

export function describeService(port: number): string {
  return `${port} (${SERVICES[port]})`;
}

/** etcd tries its peers every five seconds. */
const DIALLED_MS = 20_000;

/** The cluster's own ports of this node at which other nodes get no answer, as these nodes see it. */
export function blockedTo(
  node: NodeEvidence,
  { nodes }: Evidence,
): readonly { readonly from: string; readonly port: number }[] {
  const ips = ipsOf(node);
  return nodes
    .filter((other) => other !== node && isUp(other))
    .flatMap((other) => {
      const unanswered = (other.stuckConnections ?? []).flatMap(({ peer, port, isOpen }) =>
        !isOpen && ips.includes(peer) ? port : [],
      );
      const isLogged = logOf(other, 'etcd', DIALLED_MS).some((line) =>
        ips.some((ip) => line.includes(`dial tcp ${ip}:2380: i/o timeout`)),
      );
      return [...new Set([...unanswered, ...(isLogged ? [2380] : [])])].flatMap((port) =>
        port in SERVICES ? { from: other.name, port } : [],
      );
    });
}
