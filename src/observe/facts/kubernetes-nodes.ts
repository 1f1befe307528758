/** The state of Kubernetes' Nodes, for a decision to disrupt one. */
import { wantedIp } from '../../spec/model.ts';
import { nodeIn, valueOf, type KubernetesNodeObservation, type Observation } from './observation.ts';
import type { Fleet } from './machine-spec.ts';

/** By the name in the file. */
export function registeredNode(name: string, observation: Observation): KubernetesNodeObservation | undefined {
  const own = nodeIn(observation, name);
  const known = own === undefined ? undefined : valueOf(own.facts.kubernetesNode);
  return known ?? valueOf(observation.kubernetes)?.nodes.find((node) => node.name === name);
}

/** Registered and not Ready, for another reason than a missing CNI. */
export function isNotReady(name: string, observation: Observation): boolean {
  const node = registeredNode(name, observation);
  return node !== undefined && !node.ready && !node.waitsForCni;
}

/** Two Nodes of one machine and one installation: it was renamed. */
export function areOfOneMachine(one: KubernetesNodeObservation, other: KubernetesNodeObservation): boolean {
  const { machineId, systemUuid } = one;
  if (machineId === undefined || systemUuid === undefined) return false;
  return machineId === other.machineId && systemUuid === other.systemUuid;
}

/** A rename was begun, and the Node of the other name is still there. */
export function hasSecondNode({ kubernetes }: Observation): boolean {
  const nodes = valueOf(kubernetes)?.nodes ?? [];
  return nodes.some((one) => !one.ready && nodes.some((other) => other !== one && areOfOneMachine(one, other)));
}

/** Storage keeps copies also on nodes that take no pods. With a single node there are none that could be complete. */
export function hasOtherNodes({ kubernetes }: Observation): boolean {
  return (valueOf(kubernetes)?.nodes.length ?? 0) > 1;
}

/** Whether another node is open for what runs on this one: Ready, not cordoned, and without a taint that this one does not have. */
export function hasNodeForPodsOf(node: KubernetesNodeObservation, { kubernetes }: Observation): boolean {
  const tolerated = new Set(node.taints);
  return (valueOf(kubernetes)?.nodes ?? []).some(
    (other) =>
      other.name !== node.name &&
      other.ready &&
      other.schedulable &&
      (other.taints ?? []).every((taint) => tolerated.has(taint)),
  );
}

/** Nodes that are not Ready, and whose name and address no node of the file has. Taking a dead node out of the file does not bring it back. */
export function deadUnnamedNodes(cluster: Fleet, { kubernetes, nodes: seen }: Observation): readonly string[] {
  const all = valueOf(kubernetes)?.nodes ?? [];
  return all
    .filter(
      (node) =>
        !node.ready &&
        !node.waitsForCni &&
        !cluster.nodes.some((spec) => spec.name === node.name || node.internalIps.includes(wantedIp(spec) ?? '')) &&
        !seen.some(({ facts }) => valueOf(facts.kubernetesNode)?.name === node.name) &&
        !all.some((other) => other !== node && areOfOneMachine(node, other)),
    )
    .map(({ name }) => name);
}
