/** Parses PodDisruptionBudgets for a drain: which pods they cover, and how many evictions they allow. */
import { podName, type PlacedPod } from './pods.ts';
import { conditionOf, type LabelSelector } from '../kinds/fields.ts';
import type { DisruptionBudget } from '../kinds/workloads.ts';
import { selects } from '../label-selector.ts';

export interface Budget {
  readonly namespace: string;
  readonly name: string;
  readonly selector: LabelSelector;
  /** Pods that are not ready may always be evicted. */
  readonly sparesUnready: boolean;
  /** Why Kubernetes cannot evaluate the budget, which then allows no evictions. */
  readonly unknown?: string;
  /** An operator owns the budget, and may lift it or move its pods once the node is cordoned. */
  readonly isOwned?: true;
  readonly expected: number;
  readonly desired: number;
  readonly healthy: number;
  readonly allowed: number;
}

export function budgetOf(budget: DisruptionBudget): Budget {
  const { metadata, spec, status } = budget;

  return {
    namespace: metadata.namespace ?? 'default',
    name: metadata.name,
    selector: spec.selector,
    sparesUnready: spec.unhealthyPodEvictionPolicy === 'AlwaysAllow',
    unknown: whyNotEvaluated(budget),
    isOwned: metadata.ownerReferences.length > 0 || undefined,
    expected: status.expectedPods,
    desired: status.desiredHealthy,
    healthy: status.currentHealthy,
    allowed: status.disruptionsAllowed,
  };
}

function whyNotEvaluated(budget: DisruptionBudget): string | undefined {
  if (budget.status.observedGeneration < budget.metadata.generation) return 'its controller has not processed it yet';

  const condition = conditionOf(budget, 'DisruptionAllowed');
  return condition?.reason === 'SyncFailed' ? condition.message || 'its controller cannot count its pods' : undefined;
}

/** A missing selector matches no pod, and an empty one matches all. */
export function budgetSelectsPod(
  { namespace, selector }: Budget,
  pod: Pick<PlacedPod, 'namespace' | 'labels'>,
): boolean {
  return selector !== undefined && namespace === pod.namespace && selects(selector, { metadata: pod });
}

/** Whether the budget applies to this pod's eviction. */
export function budgetApplies(budget: Budget, { phase, isReady, endsBy }: PlacedPod): boolean {
  if (phase === 'Pending' || endsBy !== undefined) return false;
  return isReady || !(budget.sparesUnready || (budget.healthy >= budget.desired && budget.desired > 0));
}

export const budgetName = podName;
