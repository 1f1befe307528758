/** Scheduling barriers of a node: its taints, and its cordon, which the scheduler treats as a taint. */
import type { PlacedPod } from './pods.ts';

export interface Taint {
  readonly key: string;
  readonly value?: string;
  readonly effect: string;
}

export const CORDON: Taint = { key: 'node.kubernetes.io/unschedulable', effect: 'NoSchedule' };

export function barriersOf(node: {
  readonly unschedulable: boolean;
  readonly taints: readonly Taint[];
}): readonly Taint[] {
  return node.unschedulable ? [CORDON, ...node.taints] : node.taints;
}

/** The first taint that prevents scheduling the pod. Such a taint does not move a pod that is already running. */
export function barrierFor({ tolerations }: PlacedPod, taints: readonly Taint[]): Taint | undefined {
  return taints.find(
    (taint) =>
      taint.effect !== 'PreferNoSchedule' &&
      !tolerations.some(
        ({ key, operator, value, effect }) =>
          (key === undefined || key === taint.key) &&
          (effect === undefined || effect === taint.effect) &&
          (operator === 'Exists' || (value ?? '') === (taint.value ?? '')),
      ),
  );
}

/** Describes a node's cordon or taint for a message: `its cordon`, `its taint gpu`. */
export function barrierText({ key }: Taint): string {
  return key === CORDON.key ? 'its cordon' : `its taint ${key}`;
}
