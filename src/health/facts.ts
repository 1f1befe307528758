/** Facts that several rules derive from the evidence. */
import { binarySize } from '../base/byte-size.ts';
import { majorityOf } from '../base/majority.ts';
import type { EtcdMember } from '../observe/facts/observation.ts';
import { METHOD_TITLES, powerStateOf, type PowerState } from '../providers/power/port.ts';
import type { EtcdAlarmName } from '../talos-api/etcd-alarms.ts';
import type { NodeEvidence } from './evidence.ts';
import { ipsOf, isUp, logOf, namesOf, nodeAt, controlPlaneEvidence } from './search.ts';
import { provesQuorum } from '../observe/facts/node-state.ts';
import { isNewer } from './newer-versions.ts';
import { EVICTION_THRESHOLD_PERCENT } from '../catalog/image-space.ts';
import type { RuleEvidence } from './needs.ts';

export function vipHolders(evidence: RuleEvidence): readonly string[] {
  return namesOf(evidence.nodes.filter((node) => ipsOf(node).includes(evidence.vip ?? '')));
}

export function membersOf(evidence: Pick<RuleEvidence, 'nodes'>): readonly EtcdMember[] {
  return (
    controlPlaneEvidence(evidence).flatMap(({ facts }) =>
      facts.etcd?.kind === 'member' ? [facts.etcd.members] : [],
    )[0] ?? []
  );
}

/** The voters that have a leader. Empty if etcd has no quorum. */
export function quorumHolders({ nodes }: RuleEvidence): readonly string[] {
  return namesOf(nodes.filter(({ facts }) => provesQuorum(facts.etcd)));
}

export function lacksLeader({ problems = [] }: NodeEvidence): boolean {
  return problems.some(({ kind }) => kind === 'etcd-majority');
}

export function hasAlarm(evidence: RuleEvidence, alarm: EtcdAlarmName): boolean {
  return controlPlaneEvidence(evidence).some(({ problems = [] }) =>
    problems.some(({ kind, id }) => kind === 'etcd-alarm' && id === alarm),
  );
}

export function etcdSizeLines({ etcd, config }: NodeEvidence): readonly string[] {
  if (etcd === undefined || config === undefined) return [];
  return [
    `the database has ${binarySize(etcd.sizeBytes)}, ${binarySize(etcd.usedBytes)} in use; the quota is ${binarySize(config.etcdQuotaBytes)}`,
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

/** The minimum number of loss events to report, since any busy link loses an occasional packet. */
const MIN_LOSS_EVENTS = 3;

export function lossyPairs(
  evidence: RuleEvidence,
): readonly { readonly from: string; readonly to: string; readonly setbacks: number }[] {
  return evidence.nodes.flatMap(({ name: from, losses = [] }) =>
    losses.flatMap(({ peer, setbacks }) => {
      const to = nodeAt(evidence, peer)?.name ?? from;
      return to !== from && setbacks >= MIN_LOSS_EVENTS ? { from, to, setbacks } : [];
    }),
  );
}

/** True if either node loses packets, so that a connection between them may stall by chance. */
export function isLossy(one: NodeEvidence, other: NodeEvidence, evidence: RuleEvidence): boolean {
  return lossyPairs(evidence).some(({ from, to }) =>
    [one.name, other.name].some((name) => name === from || name === to),
  );
}

/** How far back to search etcd's log for dial timeouts. etcd dials its peers every five seconds. */
const DIAL_LOG_WINDOW_MS = 20_000;

/** The node's cluster ports that other nodes fail to connect to. */
export function blockedInboundPorts(
  node: NodeEvidence,
  evidence: RuleEvidence,
): readonly { readonly from: string; readonly port: number }[] {
  const ips = ipsOf(node);
  return evidence.nodes
    .filter((other) => other !== node && isUp(other))
    .flatMap((other) => {
      const unanswered = (other.stuckConnections ?? []).flatMap(({ peer, port, isOpen }) =>
        !isOpen && ips.includes(peer) ? port : [],
      );
      const isLogged = logOf(other, 'etcd', DIAL_LOG_WINDOW_MS).some((line) =>
        ips.some((ip) => line.includes(`dial tcp ${ip}:2380: i/o timeout`)),
      );

      return [...new Set([...unanswered, ...(isLogged ? [2380] : [])])].flatMap((port) =>
        port in SERVICES && !isLossy(node, other, evidence) ? { from: other.name, port } : [],
      );
    });
}

/** The power state from the node's BMC or plug. Undefined if that device controls another machine. */
export function powerOf({
  facts,
  miswired,
}: NodeEvidence): { readonly state: PowerState; readonly device: string } | undefined {
  const { state, by } = powerStateOf({
    methods: facts.power?.methods.filter(({ method }) => method !== 'proxmox') ?? [],
  });
  return by === undefined || miswired !== undefined ? undefined : { state, device: METHOD_TITLES[by] };
}

/** A sentence, with a leading space, on how this node's outage affects etcd quorum. Empty unless etcd has exactly the voters that it needs. */
export function quorumNote({ name }: NodeEvidence, evidence: RuleEvidence): string {
  const voters = membersOf(evidence).filter(({ learner }) => !learner);
  if (!voters.some(({ hostname }) => hostname === name)) return '';

  const healthy = evidence.nodes.filter(
    ({ facts: { etcd } }) => etcd?.kind === 'member' && etcd.healthy && !etcd.self.learner,
  );
  const spare = healthy.length - majorityOf(voters.length);

  // A member has listed the voters, so etcd has quorum even if this computer reaches too few of them.
  return spare === 0 ? ' etcd cannot lose another member.' : '';
}

/** True if the active Ichor run is known to disrupt this node. Only then does the run explain why the node is unreachable. */
export function isDisruptedByRun({ name }: NodeEvidence, { run }: RuleEvidence): boolean {
  return run !== undefined && run.nodes !== 'any' && run.nodes.includes(name);
}

/** Compares the running Kubernetes components with the cluster file. `behind` lists those that are not at the desired version. */
export function kubernetesVersions({ nodes }: RuleEvidence): {
  readonly behind: readonly string[];
  readonly isMixed: boolean;
  /** A running version that is newer than the file's. */
  readonly newer: string | undefined;
} {
  const all = nodes.flatMap(({ name: node, facts, wanted }) =>
    [
      ...(facts.kubernetesParts ?? []).map(({ name, runningImage = '' }) => ({ name, text: runningImage })),
      { name: 'kubelet', text: facts.kubernetesNode?.kubelet ?? '' },
    ].flatMap(({ name, text }) => {
      const version = /(?:^|:)(v\d+\.\d+\.\d+)/.exec(text)?.[1];
      return version === undefined
        ? []
        : {
            version,
            isAhead: isNewer(version, wanted.kubernetes ?? ''),
            isCurrent: version === wanted.kubernetes,
            line: `${name} on ${node} runs ${version}, but the cluster file specifies ${wanted.kubernetes}`,
          };
    }),
  );
  return {
    behind: all.flatMap(({ isCurrent, line }) => (isCurrent ? [] : line)),
    newer: all.find(({ isAhead }) => isAhead)?.version,
    isMixed: new Set(all.map(({ version }) => version)).size > 1,
  };
}

/** The id of the node's first service or static pod that matches and keeps failing. */
export function failingService({ problems = [] }: NodeEvidence, pattern: RegExp): string | undefined {
  return problems.find(
    ({ kind, service = '' }) => (kind === 'crash' || kind === 'service-failed') && pattern.test(service),
  )?.service;
}

/** The file systems that are as full as the kubelet's threshold for evictions. */
export function fullMounts({ mounts = [] }: NodeEvidence): NonNullable<NodeEvidence['mounts']> {
  return mounts.filter(
    ({ sizeBytes, availableBytes }) => availableBytes < sizeBytes * (1 - Number(EVICTION_THRESHOLD_PERCENT) / 100),
  );
}
