/** Decides the order in which a plan changes nodes. Every rolling step uses it, since two orders in one plan would deadlock. */
import type { Cluster, NodeSpec } from '../../spec/model.ts';
import { isNotReady } from './kubernetes-nodes.ts';
import { waveOf } from './waves.ts';
import { nodeIn, valueOf, type NodeObservation, type Observation } from './observation.ts';

/**
 * Returns the nodes in the order in which they are changed. The canary comes first, then each wave. Within a wave, control planes come
 * before workers, and the VIP holder is the last control plane. Failing workers come before healthy workers, which would have to wait for
 * them anyway, and the change may fix them. Ties keep the file's order.
 */
export function nodesInRolloutOrder(cluster: Cluster, observation: Observation): readonly NodeSpec[] {
  const owner = vipOwner(cluster, observation);
  const placeOf = ({ name, role }: NodeSpec): number => {
    if (name === cluster.limits.canary) return 0;
    if (role === 'worker') return isFailingWorker(name, observation) ? 3 : 4;
    if (isFailingControlPlane(name, observation)) return 0.5;
    return name === owner ? 2 : 1;
  };
  const groupOf = rolloutGroupsOf(cluster, observation);

  return cluster.nodes.toSorted(
    (one, other) => groupOf(one.name) - groupOf(other.name) || placeOf(one) - placeOf(other),
  );
}

const CANARY = -1;
const TO_REPAIR = -2;
const CANARY_TO_REPAIR = -3;

/**
 * Numbers the rollout groups in order: the canary, then the waves. If failing workers use up `maxUnavailable`, they block all other workers,
 * so they come before even the canary.
 */
export function rolloutGroupsOf(cluster: Cluster, observation: Observation): (node: string) => number {
  const { canary, maxUnavailable } = cluster.limits;
  const usual = (name: string): number => (name === canary ? CANARY : waveOf(cluster, name));
  const workers = cluster.nodes.flatMap(({ name, role }) => (role === 'worker' ? name : []));
  const broken = new Set(workers.filter((name) => isFailingWorker(name, observation)));
  if (broken.size < maxUnavailable) return usual;

  const firstWaiting = Math.min(...workers.flatMap((name) => (broken.has(name) ? [] : usual(name))));
  if (![...broken].some((name) => usual(name) > firstWaiting)) return usual;

  return (name) => (!broken.has(name) ? usual(name) : name === canary ? CANARY_TO_REPAIR : TO_REPAIR);
}

/**
 * Returns true if the worker is NotReady, or its kubelet is not running with the current config. The kubelet is checked too, since
 * Kubernetes takes almost a minute to mark the Node NotReady, and the user may apply a fix sooner.
 */
function isFailingWorker(name: string, observation: Observation): boolean {
  const facts = nodeIn(observation, name)?.facts;
  const isKubeletLagging = facts && valueOf(facts.notInEffect)?.some(({ part }) => part === 'kubelet');
  return isKubeletLagging === true || isNotReady(name, observation);
}

/** A failing control plane is changed first, since the others would wait for it anyway. */
function isFailingControlPlane(name: string, observation: Observation): boolean {
  const facts = nodeIn(observation, name)?.facts;
  if (facts === undefined) return false;
  const hasLaggingComponent = valueOf(facts.notInEffect)?.some(({ part }) => part.startsWith('kube')) === true;
  return (
    hasLaggingComponent || valueOf(facts.apiServer)?.isReady === false || valueOf(facts.stage)?.stage === 'booting'
  );
}

/** Returns the node that holds the VIP. Changing it last means that the VIP moves only once. */
function vipOwner({ network: { vip } }: Cluster, { nodes }: Observation): string | undefined {
  if (vip === undefined) return undefined;
  const hasVip = ({ facts }: NodeObservation): boolean =>
    valueOf(facts.addresses)?.some((address) => address.split('/')[0] === vip) === true;
  return nodes.find(hasVip)?.node;
}
