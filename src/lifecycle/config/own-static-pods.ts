/** Waits until a node has acted on an edit of the user's static pods. Talos calls a control plane ready only while all its static pods are. */
import { valueOf, type NodeObservation, type Observation } from '../../observe/facts/observation.ts';
import { monotonicTime } from '../../observe/facts/observation.ts';
import { pending, type Judgement } from '../core/step/step-kind.ts';

/** The kubelet fetches the manifests every 20 s, and Talos asks it for their status every 15 s. Until then, the old pod looks ready. */
export const STATIC_POD_DELAY_MS = 40_000;

export function checkStaticPods(
  { node, facts }: NodeObservation,
  observation: Observation,
  before: Observation | undefined,
): Judgement | undefined {
  if (before !== undefined && monotonicTime(observation) - monotonicTime(before) < STATIC_POD_DELAY_MS)
    return pending(`the kubelet of ${node} to act on its static pods`);

  const unmet = valueOf(facts.stage)?.unmet.find(({ name }) => name === 'staticPods');

  return unmet && pending(`the static pods of ${node} (${unmet.reason})`);
}
