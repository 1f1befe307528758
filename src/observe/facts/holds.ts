/**
 * Decides whether a running node may be changed now. It is used by every step that changes a node's Talos, and to
 * explain remaining differences. Each `why…` function returns the reason to wait, or undefined.
 */
import { controlPlanes, type Cluster } from '../../spec/model.ts';
import { registeredNode } from './kubernetes-nodes.ts';
import { etcdAlarms, etcdText, isVoter } from './node-state.ts';
import { nodeIn, valueOf, type Observation } from './observation.ts';
import { waveOf } from './waves.ts';
import { waitingReason, type WaitingReason } from './waiting-reason.ts';

/** Guards steps that reboot the node, restart one of its services or change its network. */
export function whyDisruptionMustWait(
  cluster: Cluster,
  observation: Observation,
  node: string,
): WaitingReason | undefined {
  return whyClusterNotReady(cluster, observation) ?? whyChangeMustWait(cluster, observation, node);
}

/** Guards any config change. In an earlier run, this same change may have broken the canary or a node of an earlier wave. */
export function whyChangeMustWait(cluster: Cluster, observation: Observation, node: string): WaitingReason | undefined {
  return whyCanaryHolds(cluster, observation) ?? whyWaveHolds(cluster, observation, node);
}

/**
 * Returns a cluster-wide reason to wait: etcd is degraded, or the Kubernetes API or the canary does not answer. The control planes in
 * `without` may be down.
 */
export function whyClusterNotReady(
  cluster: Cluster,
  observation: Observation,
  without: readonly string[] = [],
): WaitingReason | undefined {
  const { kubernetes } = observation;
  const whyNoApi =
    kubernetes.kind === 'unread' ? waitingReason(`for the Kubernetes API (${kubernetes.why})`) : undefined;

  return whyEtcdNotReady(cluster, observation, without) ?? whyNoApi ?? whyCanaryHolds(cluster, observation);
}

/** Returns true if the Kubernetes API is all that a change would wait for. Any pending setting may then be the one that brings it back. */
export function lacksOnlyKubernetes(cluster: Cluster, observation: Observation): boolean {
  if (observation.kubernetes.kind !== 'unread') return false;

  return (whyEtcdNotReady(cluster, observation, []) ?? whyCanaryHolds(cluster, observation)) === undefined;
}

function whyEtcdNotReady(
  cluster: Cluster,
  observation: Observation,
  without: readonly string[],
): WaitingReason | undefined {
  for (const { name } of controlPlanes(cluster)) {
    if (without.includes(name)) continue;

    const observed = nodeIn(observation, name);
    if (observed?.reached.kind !== 'secure') {
      const isNew = observation.kubernetes.kind === 'read' && registeredNode(name, observation) === undefined;
      return waitingReason(`until ${name} ${isNew ? 'has joined' : 'is back'}`);
    }

    if (!isVoter(observed)) return waitingReason(`until all members of etcd are healthy: ${etcdText(observed)}`);

    const etcd = valueOf(observed.facts.etcd);
    // A control plane that is missing from the file would miss every change.
    if (etcd?.kind === 'member' && etcd.members.length > controlPlanes(cluster).length)
      return waitingReason('until every member of etcd is in the file, or removed');
  }

  const [alarm] = etcdAlarms(observation);

  return alarm === undefined ? undefined : waitingReason(`until the etcd alarm ${alarm} is cleared`);
}

function whyCanaryHolds({ limits: { canary } }: Cluster, observation: Observation): WaitingReason | undefined {
  if (canary === undefined || !isAway(canary, observation)) return undefined;
  return waitingReason(`until the canary ${canary} is back; to continue without it, change \`limits.canary\``);
}

function whyWaveHolds({ limits }: Cluster, observation: Observation, node: string): WaitingReason | undefined {
  if (node === limits.canary || limits.waves === undefined) return undefined;
  const away = awayByWave(limits.waves, observation).slice(0, waveOf({ limits }, node)).flat();
  if (away.length === 0) return undefined;
  return waitingReason(
    `for ${away.join(', ')} of an earlier wave to be back; to continue without a node, remove it from \`limits.waves\``,
  );
}

type Waves = NonNullable<Cluster['limits']['waves']>;

/** Caches the result of `awayByWave` for each observation, since a plan asks for it once per node. */
const awayByWaveCache = new WeakMap<
  Observation,
  { readonly of: Waves; readonly away: readonly (readonly string[])[] }
>();

function awayByWave(waves: Waves, observation: Observation): readonly (readonly string[])[] {
  const last = awayByWaveCache.get(observation);
  if (last?.of === waves) return last.away;
  const away = waves.map(({ nodes }) => nodes.filter((name) => isAway(name, observation)));
  awayByWaveCache.set(observation, { of: waves, away });
  return away;
}

function isAway(name: string, observation: Observation): boolean {
  return nodeIn(observation, name)?.reached.kind !== 'secure' && registeredNode(name, observation) !== undefined;
}
