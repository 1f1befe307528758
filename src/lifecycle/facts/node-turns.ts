/**
 * In which order a plan changes nodes. Every kind of step that goes from node to node keeps to it: with two orders in one plan, steps would wait
 * for each other.
 */
import type { Cluster, NodeSpec } from '../../spec/model.ts';
import { isNotReady } from './kubernetes-nodes.ts';
import { waveOf } from './waves.ts';
import { valueOf, type NodeObservation, type Observation } from './observation.ts';

/**
 * The canary, then wave by wave: control planes, the one that has the VIP last, then workers; else as in the file. Workers that are not Ready go before
 * other workers, which wait for them in any case: the change may be what mends them.
 */
export function nodesInTurn(cluster: Cluster, observation: Observation): readonly NodeSpec[] {
  const owner = vipOwner(cluster, observation);
  const placeOf = ({ name, role }: NodeSpec): number => {
    if (name === cluster.limits.canary) return 0;
    if (role === 'worker') return isNotReady(name, observation) ? 3 : 4;
    return name === owner ? 2 : 1;
  };
  const waveOfNode = ({ name }: NodeSpec): number => (name === cluster.limits.canary ? -1 : waveOf(cluster, name));
  return cluster.nodes.toSorted((one, other) => waveOfNode(one) - waveOfNode(other) || placeOf(one) - placeOf(other));
}

/** The API's address moves once when this node goes last. */
function vipOwner({ network: { vip } }: Cluster, { nodes }: Observation): string | undefined {
  if (vip === undefined) return undefined;
  const hasVip = ({ facts }: NodeObservation): boolean =>
    valueOf(facts.addresses)?.some((address) => address.split('/')[0] === vip) === true;
  return nodes.find(hasVip)?.node;
}
