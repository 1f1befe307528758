/** How far a node is, read from what was observed of it, and the same in words: the reasons of a plan's steps. */
import { controlPlanes, type Cluster } from '../../spec/model.ts';
import { registeredNode } from './kubernetes-nodes.ts';
import { waveOf } from './waves.ts';
import { nodeIn, valueOf, type EtcdObservation, type NodeObservation, type Observation } from './observation.ts';

export function isConfigured(observed: NodeObservation): boolean {
  if (observed.reached.kind !== 'secure') return false;
  const stage = valueOf(observed.facts.stage);
  const isBooted = stage !== undefined && (stage.stage === 'running' || stage.stage === 'booting');
  return isBooted && !stage.unmet.some((condition) => condition.name === 'install' || condition.name === 'reboot');
}

export function hasEtcd(observed: NodeObservation): boolean {
  const kind = valueOf(observed.facts.etcd)?.kind;
  return kind === 'member' || kind === 'silent';
}

/** It was a member in this boot, and is none any more. */
export function hasLeftEtcd(observed: NodeObservation): boolean {
  const etcd = valueOf(observed.facts.etcd);
  return etcd?.kind === 'none' && etcd.hasLeft === true;
}

/** Talos tries to promote a learner for ten minutes, and only in the boot in which it joined. */
const PROMOTION_ENDS_MS = 11 * 60_000;

/** A learner that will never become a voter. */
export function isLeftLearner(etcd: EtcdObservation, now: number): boolean {
  return etcd.kind === 'member' && etcd.self.learner && now - (etcd.learnerSince ?? now) >= PROMOTION_ENDS_MS;
}

export function isVoter(observed: NodeObservation): boolean {
  const etcd = valueOf(observed.facts.etcd);
  return etcd?.kind === 'member' && etcd.healthy && !etcd.self.learner;
}

/** Two machines' clocks may be so far apart. */
const CLOCKS_APART_MS = 10_000;

/**
 * When a node joined the cluster that it holds on to although that is gone: it has a kubelet that has joined, Kubernetes does not know it,
 * and both its certificate and its start are older than the cluster that answers now. Undefined: it does not, or that is not known.
 */
export function earlierCluster(observed: NodeObservation): number | undefined {
  const kubelet = valueOf(observed.facts.kubelet);
  if (kubelet?.joinedAt == null || kubelet.clusterBornAt === undefined) return undefined;
  const isOlder = Math.max(kubelet.joinedAt, kubelet.startedAt) < kubelet.clusterBornAt - CLOCKS_APART_MS;
  return isOlder ? kubelet.joinedAt : undefined;
}

export function holdsOnText(node: NodeObservation): string {
  const since = valueOf(node.facts.kubelet)?.joinedAt ?? undefined;
  const when = since === undefined ? '' : `, which it joined on ${new Date(since).toISOString().slice(0, 10)}`;
  return `its kubelet still belongs to the earlier cluster${when}`;
}

/** Why nothing may be taken away from this cluster yet: its etcd is not whole, or its API or its canary does not answer. */
export function whyNotUp(cluster: Cluster, observation: Observation): string | undefined {
  for (const { name } of controlPlanes(cluster)) {
    const observed = nodeIn(observation, name);
    if (observed?.reached.kind !== 'secure') return `it waits until ${name} answers with its config`;
    if (!isVoter(observed)) return `it waits until etcd is whole: ${etcdText(observed)}`;
    const etcd = valueOf(observed.facts.etcd);
    // Such a control plane would be left behind by every change.
    if (etcd?.kind === 'member' && etcd.members.length > controlPlanes(cluster).length)
      return 'it waits until every member of etcd is in the file, or removed';
  }
  const { kubernetes } = observation;
  if (kubernetes.kind === 'unread') return `it waits for the Kubernetes API (${kubernetes.why})`;
  return whyCanaryHolds(cluster, observation);
}

/** An earlier run may have lost it with this very change. */
export function whyCanaryHolds({ limits: { canary } }: Cluster, observation: Observation): string | undefined {
  if (canary === undefined || !isAway(canary, observation)) return undefined;
  return `it waits until the canary ${canary} is back; to go on without it, change \`limits.canary\``;
}

/** As with the canary, for the nodes of the waves before that of `node`. */
export function whyWaveHolds({ limits }: Cluster, observation: Observation, node: string): string | undefined {
  if (node === limits.canary) return undefined;
  const away = awayByWave(limits.waves ?? [], observation)
    .slice(0, waveOf({ limits }, node))
    .flat();
  if (away.length === 0) return undefined;
  return `it waits for ${away.join(', ')} of an earlier wave to be back; to go on without a node, take it out of \`limits.waves\``;
}

type Waves = NonNullable<Cluster['limits']['waves']>;

/** Asked for each node of a plan. */
const lastAway = new WeakMap<Observation, { readonly of: Waves; readonly away: readonly (readonly string[])[] }>();

function awayByWave(waves: Waves, observation: Observation): readonly (readonly string[])[] {
  const last = lastAway.get(observation);
  if (last?.of === waves) return last.away;
  const away = waves.map(({ nodes }) => nodes.filter((name) => isAway(name, observation)));
  lastAway.set(observation, { of: waves, away });
  return away;
}

function isAway(name: string, observation: Observation): boolean {
  return nodeIn(observation, name)?.reached.kind !== 'secure' && registeredNode(name, observation) !== undefined;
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
  if (node.value === null) return `Kubernetes knows no Node ${observed.node}`;
  return node.value.ready
    ? `Talos on ${observed.node} is not ready`
    : `Node ${observed.node} is not Ready: ${node.value.why ?? 'no reason given'}`;
}

/** After "waiting for". */
export function readyWait(observed: NodeObservation): string {
  return `${observed.node} to be Ready (${readyText(observed)})`;
}
