/**
 * Whether a running node may be changed now. Every kind of step that changes its Talos asks here, and so does the text about the differences that stay.
 * Each function returns the reason to wait, or undefined.
 */
import { controlPlanes, type Cluster } from '../../spec/model.ts';
import { registeredNode } from './kubernetes-nodes.ts';
import { etcdAlarms, etcdText, isVoter } from './node-state.ts';
import { nodeIn, valueOf, type Observation } from './observation.ts';
import { waveOf } from './waves.ts';

/** For steps that reboot the node, restart a service on it or change its network. */
export function whyNotDisrupted(cluster: Cluster, observation: Observation, node: string): string | undefined {
  return whyNotUp(cluster, observation) ?? whyNotChanged(cluster, observation, node);
}

/** For any change of its config. An earlier run may have lost the canary, or a node of an earlier wave, with this very change. */
export function whyNotChanged(cluster: Cluster, observation: Observation, node: string): string | undefined {
  return whyCanaryHolds(cluster, observation) ?? whyWaveHolds(cluster, observation, node);
}

/** For the cluster as a whole: its etcd is not whole, or its API or its canary does not answer. */
export function whyNotUp(cluster: Cluster, observation: Observation): string | undefined {
  for (const { name } of controlPlanes(cluster)) {
    const observed = nodeIn(observation, name);
    if (observed?.reached.kind !== 'secure') return `it waits until ${name} answers with its config`;
    if (!isVoter(observed)) return `it waits until all members of etcd are healthy: ${etcdText(observed)}`;
    const etcd = valueOf(observed.facts.etcd);
    // Such a control plane would be left behind by every change.
    if (etcd?.kind === 'member' && etcd.members.length > controlPlanes(cluster).length)
      return 'it waits until every member of etcd is in the file, or removed';
  }
  const [alarm] = etcdAlarms(observation);
  if (alarm !== undefined) return `it waits until the alarm ${alarm} of etcd is cleared`;
  const { kubernetes } = observation;
  if (kubernetes.kind === 'unread') return `it waits for the Kubernetes API (${kubernetes.why})`;
  return whyCanaryHolds(cluster, observation);
}

function whyCanaryHolds({ limits: { canary } }: Cluster, observation: Observation): string | undefined {
  if (canary === undefined || !isAway(canary, observation)) return undefined;
  return `it waits until the canary ${canary} is back; to go on without it, change \`limits.canary\``;
}

function whyWaveHolds({ limits }: Cluster, observation: Observation, node: string): string | undefined {
  if (node === limits.canary || limits.waves === undefined) return undefined;
  const away = awayByWave(limits.waves, observation).slice(0, waveOf({ limits }, node)).flat();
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
