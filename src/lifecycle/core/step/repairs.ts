/**
 * Decides which changes count as repairs. An ordinary change waits for a healthy cluster, but a repair needs neither the Kubernetes API nor a
 * fully healthy etcd. The quorum check still applies.
 */
import { isStillStarting, etcdAlarms, hasEtcd, hasLostLeader, isVoter } from '../../../observe/facts/node-state.ts';
import { nodeIn, valueOf, type NodeObservation, type Observation } from '../../../observe/facts/observation.ts';
import type { ConfigDifference } from '../../../observe/machine-config/diff.ts';
import { laggingComponents } from '../../../observe/facts/not-in-effect.ts';
import type { Step } from './step.ts';
import { traitsOf } from './step-kind.ts';
import { isStoppedKubelet } from '../../../observe/symptoms/services.ts';
import { ETCD } from '../../../talos/settings/rows/control-plane.ts';
import { lacksOnlyKubernetes } from '../../../observe/facts/holds.ts';
import type { Cluster } from '../../../spec/model.ts';

/**
 * Returns true if the node is in a stage in which Talos accepts a config. That includes `booting`, where a node stays if its services
 * cannot start.
 */
export function acceptsConfigChanges({ facts }: NodeObservation): boolean {
  return ['running', 'booting'].includes(valueOf(facts.stage)?.stage ?? '');
}

/** Returns true if etcd gave Ichor no answer, but still passes Talos' own health check. That shows no fault to repair. */
function isEtcdSlow({ facts }: NodeObservation): boolean {
  const service = valueOf(facts.services)?.find(({ id }) => id === 'etcd');
  return valueOf(facts.etcd)?.kind === 'silent' && service?.state === 'Running' && service.health === 'healthy';
}

/** Returns true if the node answers, and its etcd runs but does not vote. */
export function hasFailingEtcd(observed: NodeObservation): boolean {
  return hasEtcd(observed) && !isVoter(observed) && !isEtcdSlow(observed);
}

/** Returns true if this difference may be causing a fault on the node. */
export function mayRepair(observed: NodeObservation, difference: ConfigDifference): boolean {
  const { effect } = difference;
  const { mayFallBack } = observed.facts;

  // A reboot would undo an upgrade that is in its first boot.
  if (effect?.kind === 'reboot' && valueOf(mayFallBack) === true) return false;
  if (isStillStarting(observed)) return true;

  const isEtcdUnhealthy = hasFailingEtcd(observed) && !hasLostLeader(observed);
  if (ETCD.has(difference)) return isEtcdUnhealthy || etcdAlarms({ nodes: [observed] }).includes('NOSPACE');

  const failing = laggingComponents(observed).map(({ part }) => part);
  if (effect?.kind === 'restart') return effect.services?.some((name) => failing.includes(name)) === true;

  // A worker that its network has cut off is never Ready, which an ordinary network change waits for.
  const node = valueOf(observed.facts.kubernetesNode);
  if (effect?.kind === 'network' && !hasEtcd(observed) && node?.ready === false && !node.waitsForCni) return true;

  return effect?.kind !== 'live' && (isEtcdUnhealthy || failing.some((name) => name.startsWith('kube')));
}

/**
 * Returns true if the difference is sent as a repair. While only the Kubernetes API is missing, Ichor does not guess which setting is at
 * fault, and sends them all. A worker's reboot still waits: it could not be drained, its pods would not return, and it cannot bring the
 * API back.
 */
export function isSentAsRepair(
  { cluster, observation }: { readonly cluster: Cluster; readonly observation: Observation },
  observed: NodeObservation,
  difference: ConfigDifference,
): boolean {
  if (mayRepair(observed, difference)) return true;
  if (!lacksOnlyKubernetes(cluster, observation)) return false;

  const { kind } = difference.effect ?? {};
  if (kind === 'reboot') return hasEtcd(observed) && valueOf(observed.facts.mayFallBack) !== true;

  // A live change needs no API anyway, unless it rewrites the config, which restarts Kubernetes.
  return kind !== 'live' || valueOf(observed.facts.config)?.isRewritten === true;
}

export function isRepair(step: Step): boolean {
  return traitsOf(step).repairs === true;
}

/**
 * Also true for any reboot of a node whose kubelet has stopped. Only that cures it, and two such nodes would
 * wait for each other.
 */
export function isRepairOf(step: Step, observation: Observation): boolean {
  const seen = nodeIn(observation, step.node ?? '');
  return (
    isRepair(step) ||
    (step.impact === 'reboot' && seen !== undefined && valueOf(seen.facts.services)?.some(isStoppedKubelet) === true)
  );
}

/** Returns true if Kubernetes accepts writes, which cordons, evictions and the Lease need. */
export function clusterAcceptsWrites(observation: Observation): boolean {
  return observation.kubernetes.kind === 'read' && etcdAlarms(observation).length === 0;
}
