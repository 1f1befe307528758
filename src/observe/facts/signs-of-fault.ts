/** Decides whether an observation is worth a diagnosis, so that the plan of a healthy cluster costs no further calls. It names no fault itself. */
import { etcdAlarms } from './node-state.ts';
import { laggingComponents } from './not-in-effect.ts';
import { valueOf, type NodeObservation, type Observation } from './observation.ts';

/** Returns false for a cluster that does not exist yet, and for a node that only does not answer, which a plan reports itself. */
export function hasSignOfFault(observation: Observation): boolean {
  const { nodes, kubernetes, missingObjects } = observation;
  if (!nodes.some(({ reached }) => reached.kind === 'secure')) return false;

  return (
    kubernetes.kind === 'unread' ||
    etcdAlarms(observation).length > 0 ||
    ((missingObjects && valueOf(missingObjects)) ?? []).length > 0 ||
    nodes.some((seen) => isUnready(seen) || lacksStorage(seen))
  );
}

/** Returns true for a configured node on which something does not run as it should, or does not say. */
export function isUnready(seen: NodeObservation): boolean {
  const { stage, services } = seen.facts;
  return (
    seen.reached.kind === 'secure' &&
    (valueOf(stage)?.ready !== true || services.kind === 'unread' || laggingComponents(seen).length > 0)
  );
}

function lacksStorage({ reached, facts }: NodeObservation): boolean {
  if (reached.kind !== 'secure') return false;
  return (
    valueOf(facts.kubernetesNode)?.hasDiskPressure === true ||
    (valueOf(facts.volumes) ?? []).some(({ error = '' }) => error !== '')
  );
}
