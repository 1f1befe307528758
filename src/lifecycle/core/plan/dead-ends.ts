/** Decides whether a final state keeps a step from ever ending. The plan and the engine both ask here. */
import type { FinalState } from '../../../health/run-causes.ts';
import { controlPlanes, type Cluster } from '../../../spec/model.ts';
import { traitsOf } from '../step/step-kind.ts';
import type { Step } from '../step/step.ts';

/** Returns the nodes whose faults can hold the step up. */
export function nodesOfStep({ node }: Step, cluster: Cluster): readonly string[] {
  return node === undefined ? controlPlanes(cluster).map(({ name }) => name) : [node];
}

/**
 * Finds the fault that keeps the step from ever finishing. One working control plane is enough for a step of the whole cluster, so each of
 * the step's nodes must lack a component that it needs.
 */
export function deadEndOf(step: Step, cluster: Cluster, states: readonly FinalState[]): FinalState | undefined {
  const { needsComponents = [] } = traitsOf(step);
  return stateOnAll(nodesOfStep(step, cluster), needsComponents, states);
}

/**
 * Finds the fault that keeps a step from ever getting its turn, which comes when one of the `absent` nodes is back. A node counts as back
 * without its scheduler and controller manager.
 */
export function deadEndOfTurn(absent: readonly string[], states: readonly FinalState[]): FinalState | undefined {
  return stateOnAll(absent, ['kubelet', 'etcd', 'kube-apiserver'], states);
}

function stateOnAll(
  nodes: readonly string[],
  components: readonly string[],
  states: readonly FinalState[],
): FinalState | undefined {
  const found = nodes.map((name) =>
    states.find(({ node, component }) => node === name && components.includes(component)),
  );
  return found.includes(undefined) ? undefined : found[0];
}

/** Leaves out the states that one of the steps may repair without waiting for `waiting`. The steps are in dependency order. */
export function withoutRepairable(
  states: readonly FinalState[],
  waiting: Step,
  steps: readonly Step[],
): readonly FinalState[] {
  if (states.length === 0) return states;
  const later = new Set([waiting.id]);
  for (const { id, waitsFor } of steps) if (waitsFor.some((other) => later.has(other))) later.add(id);
  return states.filter((state) => !steps.some((step) => !later.has(step.id) && mayRenew(step, state)));
}

function mayRenew(step: Step, { node, component }: FinalState): boolean {
  const { repairs, takesNodeDown, restartsService, needsComponents = [component] } = traitsOf(step);
  return (
    step.node === node &&
    (repairs === true || takesNodeDown === true || (restartsService === true && needsComponents.includes(component)))
  );
}
