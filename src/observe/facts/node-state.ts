/** Derives a node's state from its observation, and formats it as reasons for a plan's steps. */
import type { EtcdAlarmName } from '../../talos-api/etcd-alarms.ts';
import {
  ETCD_NOT_STARTED,
  NO_ETCD_HERE,
  valueOf,
  type EtcdObservation,
  type KubernetesNodeObservation,
  type NodeObservation,
  type Observation,
} from './observation.ts';
import type { MachineStage } from './observation.ts';

export function isConfigured(observed: NodeObservation): boolean {
  if (observed.reached.kind !== 'secure') return false;
  const stage = valueOf(observed.facts.stage);
  const isBooted = stage !== undefined && (stage.stage === 'running' || stage.stage === 'booting');
  return isBooted && !stage.unmet.some((condition) => condition.name === 'install' || condition.name === 'reboot');
}

/** Returns true until the node's services are up. From Talos 1.15 on, the stage of a control plane no longer waits for it to join etcd. */
export function isStillStarting({ facts }: NodeObservation): boolean {
  const etcd = valueOf(facts.etcd);
  const stage = valueOf(facts.stage)?.stage;
  const awaitsEtcd = etcd?.kind === 'none' && etcd.service === ETCD_NOT_STARTED && etcd.hasLeft !== true;

  return stage === 'booting' || (stage === 'running' && awaitsEtcd);
}

/**
 * Returns true if all of Talos' own services run and the boot still has not finished: it waits for the service of an extension. Talos
 * reboots such a node after 70 minutes, and accepts an upgrade or a reboot meanwhile.
 */
export function isBootStuck({ facts }: NodeObservation): boolean {
  const stage = valueOf(facts.stage);
  if (stage?.stage !== 'booting') return false;
  return stage.ready || (stage.unmet.length === 1 && stage.unmet[0]?.name === 'nodeReady');
}

export function hasEtcd(observed: NodeObservation): boolean {
  const kind = valueOf(observed.facts.etcd)?.kind;
  return kind === 'member' || kind === 'silent';
}

/** True for a machine that waits in maintenance mode, and for a VM that does not exist yet. */
export function isBlank({ reached, facts }: NodeObservation): boolean {
  return reached.kind === 'maintenance' || valueOf(facts.virtualMachine)?.kind === 'absent';
}

export function isResetting({ facts }: NodeObservation): boolean {
  return valueOf(facts.stage)?.stage === 'resetting';
}

/** Returns true if the node has left etcd during this boot. */
export function hasLeftEtcd(observed: NodeObservation): boolean {
  const etcd = valueOf(observed.facts.etcd);
  return etcd?.kind === 'none' && etcd.hasLeft === true;
}

/** Before 1.15, Talos tries to promote a learner for ten minutes, and only in the boot in which it joined. */
const PROMOTION_ENDS_MS = 11 * 60_000;

/** Returns true for a learner that will never become a voter. */
export function isAbandonedLearner(etcd: EtcdObservation, now: number): boolean {
  if (etcd.kind !== 'member' || !etcd.self.learner || etcd.isPromotionRetried === true) return false;

  return now - (etcd.learnerSince ?? now) >= PROMOTION_ENDS_MS;
}

/** Returns true for a healthy voter that counts towards quorum, even while etcd has an alarm. */
export function isVoter(observed: NodeObservation): boolean {
  const etcd = valueOf(observed.facts.etcd);
  return etcd?.kind === 'member' && etcd.healthy && !etcd.self.learner;
}

/** A voter that has a leader proves that etcd has quorum. */
export function provesQuorum(etcd: EtcdObservation | undefined): boolean {
  return etcd?.kind === 'member' && !etcd.self.learner;
}

export function hasLostLeader({ facts }: NodeObservation): boolean {
  const etcd = valueOf(facts.etcd);
  return etcd?.kind === 'silent' && etcd.isLeaderless === true;
}

/** Alarms are cluster-wide: every member reports all of them. Any alarm makes etcd reject writes. */
export function etcdAlarms({ nodes }: Pick<Observation, 'nodes'>): readonly EtcdAlarmName[] {
  const all = nodes.flatMap(({ facts }) => {
    const etcd = valueOf(facts.etcd);
    return etcd?.kind === 'member' ? (etcd.alarms ?? []) : [];
  });
  return [...new Set(all)];
}

const MAX_CLOCK_SKEW_MS = 10_000;

/**
 * If the node still belongs to a previous cluster, returns when it joined. That is so if its kubelet has joined but has
 * no Node, and both the kubelet's certificate and its start predate the current cluster. The result is undefined
 * otherwise, or if unknown.
 */
export function previousClusterJoinTime(observed: NodeObservation): number | undefined {
  const kubelet = valueOf(observed.facts.kubelet);
  if (kubelet?.joinedAt == null || kubelet.clusterBornAt === undefined) return undefined;
  const isOlder = Math.max(kubelet.joinedAt, kubelet.startedAt) < kubelet.clusterBornAt - MAX_CLOCK_SKEW_MS;
  return isOlder ? kubelet.joinedAt : undefined;
}

export function earlierClusterText(node: NodeObservation): string {
  const since = valueOf(node.facts.kubelet)?.joinedAt ?? undefined;
  const when = since === undefined ? '' : `, which it joined on ${new Date(since).toISOString().slice(0, 10)}`;
  return `its kubelet still belongs to the earlier cluster${when}`;
}

export function stageText(observed: NodeObservation): string {
  const stage = observed.facts.stage;
  return stage.kind === 'read'
    ? `${observed.node} is in stage ${stage.value.stage}`
    : `the stage of ${observed.node} is unknown: ${stage.why}`;
}

export function etcdText(observed: NodeObservation): string {
  const etcd = observed.facts.etcd;
  if (etcd.kind === 'unread') return `etcd on ${observed.node} is unknown: ${etcd.why}`;
  if (etcd.value.kind === 'member')
    return etcd.value.self.learner
      ? `etcd on ${observed.node} is a learner`
      : `etcd on ${observed.node} is not healthy`;

  if (etcd.value.kind === 'silent')
    return `Ichor cannot tell whether etcd on ${observed.node} is a member: ${etcd.value.why}`;
  if (etcd.value.hasLeft) return `etcd on ${observed.node} has left its cluster`;

  return `etcd on ${observed.node} is not a member yet`;
}

export function readyText(observed: NodeObservation): string {
  const node = observed.facts.kubernetesNode;
  if (node.kind === 'unread') return `the Node ${observed.node} is unknown: ${node.why}`;
  if (node.value === null) return `Kubernetes has no Node ${observed.node}`;
  return node.value.ready
    ? `Talos on ${observed.node} is not ready`
    : `Node ${observed.node} is not Ready: ${notReadyReason(node.value)}`;
}

/** Every new Node waits for its CNI, and the kubelet's message about that reads like a fault. The doctor still quotes it. */
export function notReadyReason({ waitsForCni, why }: KubernetesNodeObservation): string {
  return waitsForCni ? 'no CNI runs on it yet' : (why ?? 'no reason given');
}

/** Describes a wait for the node to become Ready. The text completes "waiting for …". */
export function readyWait(observed: NodeObservation): string {
  return `${observed.node} to be Ready (${readyText(observed)})`;
}

/**
 * Returns true for a control plane in maintenance mode whose EPHEMERAL partition may still hold etcd data. Talos shows the partition's
 * contents only once the node has a config again.
 */
export function mayHideEtcd({ reached, facts }: NodeObservation): boolean {
  const hasPartition = valueOf(facts.disks)?.some(({ contents }) => contents.includes('EPHEMERAL')) === true;
  return (
    reached.kind === 'maintenance' && hasPartition && facts.etcd.kind === 'unread' && facts.etcd.why !== NO_ETCD_HERE
  );
}

export function hiddenEtcdText(names: readonly string[]): string {
  return `${names.join(', ')} may still have etcd data on EPHEMERAL, which Ichor cannot read in maintenance`;
}

/** Returns true if the machine is on, although its Talos API does not answer. */
export function hasOpenPort({ reached }: NodeObservation): boolean {
  return reached.kind === 'unreachable' && reached.ports?.some(({ state }) => state === 'open') === true;
}

/** How long a boot counts as the explanation for a node's faults. */
const BOOT_MS = 5 * 60_000;

/** True for a node that installs, or that has booted lately and is not ready yet. `starts` are the start times of its services. */
export function isStarting(
  stage: MachineStage | undefined,
  starts: Readonly<Record<string, number>> | undefined,
  now: number,
): boolean {
  if (stage === undefined || (stage.stage === 'running' && stage.ready)) return false;

  return stage.stage === 'installing' || Math.abs(now - Math.min(...Object.values(starts ?? {}))) < BOOT_MS;
}
