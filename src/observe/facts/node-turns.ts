/**
 * In which order a plan changes nodes. Every kind of step that goes from node to node keeps to it: with two orders in one plan, steps would wait
 * for each other.
 */
import type { Cluster, NodeSpec } from '../../spec/model.ts';
import { isNotReady } from './kubernetes-nodes.ts';
import { waveOf } from './waves.ts';
import { nodeIn, valueOf, type NodeObservation, type Observation } from './observation.ts';

/**
 * The canary, then wave by wave: control planes, the one that has the VIP last, then workers; else as in the file. Workers that are not Ready go before
 * other workers, which wait for them in any case: the change may be what mends them.
 */
export function nodesInTurn(cluster: Cluster, observation: Observation): readonly NodeSpec[] {
  const owner = vipOwner(cluster, observation);
  const placeOf = ({ name, role }: NodeSpec): number => {
    if (name === cluster.limits.canary) return 0;
    if (role === 'worker') return isFailingWorker(name, observation) ? 3 : 4;
    if (isFailingPlane(name, observation)) return 0.5;
    return name === owner ? 2 : 1;
  };
  const groupOf = groupsOf(cluster, observation);
  return cluster.nodes.toSorted(
    (one, other) => groupOf(one.name) - groupOf(other.name) || placeOf(one) - placeOf(other),
  );
}

const [CANARY, TO_MEND, CANARY_TO_MEND] = [-1, -2, -3];

/**
 * The groups that go one after another, as ascending numbers: the canary, then the waves. Where workers that are not Ready use up `maxUnavailable`, no
 * other worker can go before they are mended: then they go first, also before the canary and earlier waves.
 */
export function groupsOf(cluster: Cluster, observation: Observation): (node: string) => number {
  const { canary, maxUnavailable } = cluster.limits;
  const usual = (name: string): number => (name === canary ? CANARY : waveOf(cluster, name));
  const workers = cluster.nodes.flatMap(({ name, role }) => (role === 'worker' ? name : []));
  const broken = new Set(workers.filter((name) => isFailingWorker(name, observation)));
  if (broken.size < maxUnavailable) return usual;
  const firstWaiting = Math.min(...workers.flatMap((name) => (broken.has(name) ? [] : usual(name))));
  if (![...broken].some((name) => usual(name) > firstWaiting)) return usual;
  return (name) => (!broken.has(name) ? usual(name) : name === canary ? CANARY_TO_MEND : TO_MEND);
}

/** Kubernetes marks a Node as not Ready almost a minute after its kubelet has stopped, and the correction may come sooner. */
function isFailingWorker(name: string, observation: Observation): boolean {
  const facts = nodeIn(observation, name)?.facts;
  const isKubeletLate = facts && valueOf(facts.notInEffect)?.some(({ part }) => part === 'kubelet');
  return isKubeletLate === true || isNotReady(name, observation);
}

/** The other control planes wait for it in any case. */
function isFailingPlane(name: string, observation: Observation): boolean {
  const facts = nodeIn(observation, name)?.facts;
  if (facts === undefined) return false;
  const isLate = valueOf(facts.notInEffect)?.some(({ part }) => part.startsWith('kube')) === true;
  return isLate || valueOf(facts.apiServer)?.isReady === false || valueOf(facts.stage)?.stage === 'booting';
}

/** The API's address moves once when this node goes last. */
function vipOwner({ network: { vip } }: Cluster, { nodes }: Observation): string | undefined {
  if (vip === undefined) return undefined;
  const hasVip = ({ facts }: NodeObservation): boolean =>
    valueOf(facts.addresses)?.some((address) => address.split('/')[0] === vip) === true;
  return nodes.find(hasVip)?.node;
}
