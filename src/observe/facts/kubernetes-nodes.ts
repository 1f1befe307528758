/** Has the facts about Kubernetes Nodes that decide whether a node may be disrupted. */
import { wantedIp } from '../../spec/model.ts';
import { nodeIn, valueOf, type KubernetesNodeObservation, type Observation } from './observation.ts';
import type { Fleet } from './machine-spec.ts';
import { asKubernetesName, kubernetesNameOfHost, type KubernetesName } from '../../base/kubernetes-name.ts';

/** Finds a Node by its name in the cluster file. */
export function registeredNode(name: string, observation: Observation): KubernetesNodeObservation | undefined {
  const own = nodeIn(observation, name);
  const known = own === undefined ? undefined : valueOf(own.facts.kubernetesNode);
  return known ?? valueOf(observation.kubernetes)?.nodes.find((node) => node.name === name);
}

/** The name of a node's Node. One that has none yet gets the name under which Talos would register it. */
export function nodeObjectName(name: string, observation: Observation): KubernetesName {
  const registered = registeredNode(name, observation)?.name;
  if (registered !== undefined) return asKubernetesName(registered);

  // The hostname in maintenance mode is not that of the Node.
  const seen = nodeIn(observation, name);
  const hostname = seen?.reached.kind === 'secure' ? valueOf(seen.facts.identity)?.hostname : undefined;

  return kubernetesNameOfHost(hostname || name);
}

/** Returns true if the Node exists and is NotReady for a reason other than a missing CNI. */
export function isNotReady(name: string, observation: Observation): boolean {
  const node = registeredNode(name, observation);
  return node !== undefined && !node.ready && !node.waitsForCni;
}

/** Returns true if both Nodes belong to the same machine and installation, which means that it was renamed. */
export function belongToSameMachine(one: KubernetesNodeObservation, other: KubernetesNodeObservation): boolean {
  const { machineId, systemUuid } = one;
  if (machineId === undefined || systemUuid === undefined) return false;
  return machineId === other.machineId && systemUuid === other.systemUuid;
}

/** Returns true if an unfinished rename has left a machine with two Nodes. */
export function hasSecondNode({ kubernetes }: Observation): boolean {
  const nodes = valueOf(kubernetes)?.nodes ?? [];
  return nodes.some((node) => !node.ready && nodes.some((other) => other !== node && belongToSameMachine(node, other)));
}

/**
 * Returns true if the cluster has more than one Node, so there may be storage replicas to wait for. Unschedulable Nodes count, since they
 * can hold replicas.
 */
export function hasOtherNodes({ kubernetes }: Observation): boolean {
  return (valueOf(kubernetes)?.nodes.length ?? 0) > 1;
}

/** Returns the NotReady Nodes that match no node in the cluster file. They still count, since removing a dead node from the file does not fix it. */
export function deadUnnamedNodes(cluster: Fleet, { kubernetes, nodes: seen }: Observation): readonly string[] {
  const all = valueOf(kubernetes)?.nodes ?? [];
  return all
    .filter(
      (node) =>
        !node.ready &&
        !node.waitsForCni &&
        !cluster.nodes.some((spec) => spec.name === node.name || node.internalIps.includes(wantedIp(spec) ?? '')) &&
        !seen.some(({ facts }) => valueOf(facts.kubernetesNode)?.name === node.name) &&
        !all.some((other) => other !== node && belongToSameMachine(node, other)),
    )
    .map(({ name }) => name);
}
