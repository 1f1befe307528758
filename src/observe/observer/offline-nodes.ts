/**
 * Matches the file's nodes to the machines of a saved observation, by identity as a run would. Nodes may have been added, renamed or replaced
 * since.
 */
import { driftAfterEdit, type WorkerTaints } from '../facts/node-keys.ts';
import { wantedIp, type Cluster, type NodeSpec } from '../../spec/model.ts';
import { read, valueOf, type NodeObservation, type Observation } from '../facts/observation.ts';
import { factsUnread } from './node-facts.ts';
import type { SeenAddons } from './offline-addons.ts';
import type { RedactedConfigs, SeenConfigs } from './offline.ts';

export interface SeenCluster extends SeenConfigs {
  readonly observation: Observation;
  /** The file's worker taints at the time of the observation. Absent if not recorded. */
  readonly taints?: WorkerTaints;
  /** The add-on digests at the time of the observation. Absent if not recorded. */
  readonly addons?: SeenAddons;
}

export function withNodesOf(
  cluster: Cluster,
  { observation, configs, rewritten = {}, taints }: SeenCluster,
): SeenCluster {
  const names = new Set(cluster.nodes.map(({ name }) => name));
  const unnamed = observation.nodes.filter(({ node }) => !names.has(node));
  const pairs = cluster.nodes.map((spec) => ({
    spec,
    seen: observation.nodes.find(({ node }) => node === spec.name) ?? unnamed.find((seen) => isSameMachine(spec, seen)),
  }));
  const followed = (texts: RedactedConfigs): RedactedConfigs =>
    Object.fromEntries(
      pairs.flatMap(({ spec, seen }) => {
        const config = seen && texts[seen.node];
        return config === undefined || identityMatches(spec, seen).includes(false) ? [] : [[spec.name, config]];
      }),
    );

  return {
    observation: {
      ...observation,
      nodes: pairs.map(({ spec, seen }) => observationOf(spec, seen && withTaintsOf(spec, seen, taints))),
    },
    configs: followed(configs),
    rewritten: followed(rewritten),
  };
}

/** Recomputes a worker's taint drift. Worker taints are compared with the Node object, not with the machine config. */
function withTaintsOf(spec: NodeSpec, seen: NodeObservation, taints: WorkerTaints = {}): NodeObservation {
  const before = taints[seen.node];
  const drift = valueOf(seen.facts.nodeDrift);
  if (before === undefined || drift === undefined) return seen;
  return { ...seen, facts: { ...seen.facts, nodeDrift: read(driftAfterEdit(drift, before, spec), 'a file') } };
}

function observationOf(spec: NodeSpec, seen: NodeObservation | undefined): NodeObservation {
  const node = spec.name;
  if (seen === undefined) {
    const why = 'it is new in the file';
    return { node, reached: { kind: 'unreachable', tried: [], code: 'not-found', why }, facts: factsUnread(why) };
  }

  if (!('address' in seen.reached) || !identityMatches(spec, seen).includes(false)) return { ...seen, node };

  const why = 'the file gives this node another MAC, UUID or serial number now';
  return { node, reached: { kind: 'mistaken', address: seen.reached.address, why }, facts: factsUnread(why) };
}

function isSameMachine(spec: NodeSpec, seen: NodeObservation): boolean {
  const known = identityMatches(spec, seen);
  if (known.length > 0) return !known.includes(false);
  return seen.reached.kind === 'secure' && seen.reached.address === wantedIp(spec);
}

/** Compares MAC, UUID and serial number, skipping any that either side lacks. An earlier file may have named fewer. */
function identityMatches({ identity: wanted }: NodeSpec, seen: NodeObservation | undefined): readonly boolean[] {
  const machine = seen && valueOf(seen.facts.identity);
  if (machine === undefined) return [];

  const macs = new Set(machine.macs.map((mac) => mac.toLowerCase()));
  return [
    ...(wanted.macs.length > 0 && macs.size > 0 ? [wanted.macs.some((mac) => macs.has(mac.toLowerCase()))] : []),
    ...(wanted.uuid && machine.uuid ? [wanted.uuid.toLowerCase() === machine.uuid.toLowerCase()] : []),
    ...(wanted.serial && machine.serial ? [wanted.serial === machine.serial] : []),
  ];
}
