/** Gives each node of the file its machine out of an earlier observation, by identity as a run would: nodes may be new, renamed or replaced since. */
import { wantedIp, type Cluster, type NodeSpec } from '../../spec/model.ts';
import { valueOf, type NodeObservation, type Observation } from '../facts/observation.ts';
import { factsUnread } from './node-facts.ts';
import type { RedactedConfigs } from './offline.ts';
import { identityAgreements, isSameMachine } from './same-identity.ts';

export interface SeenCluster {
  readonly observation: Observation;
  readonly configs: RedactedConfigs;
}

export function withNodesOf(cluster: Cluster, { observation, configs }: SeenCluster): SeenCluster {
  const names = new Set(cluster.nodes.map(({ name }) => name));
  const unnamed = observation.nodes.filter(({ node }) => !names.has(node));
  const pairs = cluster.nodes.map((spec) => ({
    spec,
    seen: observation.nodes.find(({ node }) => node === spec.name) ?? unnamed.find((seen) => isMachineOf(spec, seen)),
  }));
  return {
    observation: { ...observation, nodes: pairs.map(({ spec, seen }) => observationOf(spec, seen)) },
    configs: Object.fromEntries(
      pairs.flatMap(({ spec, seen }) => {
        const config = seen && configs[seen.node];
        return config === undefined || agreements(spec, seen).includes(false) ? [] : [[spec.name, config]];
      }),
    ),
  };
}

function observationOf(spec: NodeSpec, seen: NodeObservation | undefined): NodeObservation {
  const node = spec.name;
  if (seen === undefined) {
    const why = 'it is new in the file';
    return { node, reached: { kind: 'unreachable', tried: [], code: 'not-found', why }, facts: factsUnread(why) };
  }
  if (!('address' in seen.reached) || !agreements(spec, seen).includes(false)) return { ...seen, node };
  const why = 'the file gives this node another MAC, UUID or serial number now';
  return { node, reached: { kind: 'mistaken', address: seen.reached.address, why }, facts: factsUnread(why) };
}

function isMachineOf(spec: NodeSpec, seen: NodeObservation): boolean {
  const { reached } = seen;
  return isSameMachine(agreements(spec, seen), reached.kind === 'secure' && reached.address === wantedIp(spec));
}

function agreements({ identity }: NodeSpec, seen: NodeObservation | undefined): readonly boolean[] {
  const machine = seen && valueOf(seen.facts.identity);
  return machine === undefined ? [] : identityAgreements(identity, machine);
}
