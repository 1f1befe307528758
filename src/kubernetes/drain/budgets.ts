/** Parses PodDisruptionBudgets for a drain: which pods they cover, and how many evictions they allow. */
import { map, number, objects, text } from '../objects.ts';
import type { LiveObject } from '../port.ts';
import { podName, type PlacedPod } from './pods.ts';

export interface Budget {
  readonly namespace: string;
  readonly name: string;
  readonly selector: Selector | undefined;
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

interface Selector {
  readonly labels: Readonly<Record<string, unknown>>;
  readonly expressions: readonly Readonly<Record<string, unknown>>[];
}

export function budgetOf(object: LiveObject): Budget {
  const spec = map(object, 'spec');
  const status = map(object, 'status');
  const selector = map(spec, 'selector');
  const condition = objects(status['conditions']).find(({ type }) => type === 'DisruptionAllowed');
  const isStale = (number(status, 'observedGeneration') ?? 0) < (number(object.metadata, 'generation') ?? 0);
  const unknown = isStale
    ? 'its controller has not processed it yet'
    : condition?.['reason'] === 'SyncFailed'
      ? (text(condition, 'message') ?? 'its controller cannot count its pods')
      : undefined;

  return {
    namespace: object.metadata.namespace ?? 'default',
    name: object.metadata.name,
    // A missing selector matches no pod; an empty one matches all.
    selector:
      spec['selector'] === undefined
        ? undefined
        : { labels: map(selector, 'matchLabels'), expressions: objects(selector['matchExpressions']) },
    sparesUnready: text(spec, 'unhealthyPodEvictionPolicy') === 'AlwaysAllow',
    unknown,
    isOwned: objects(map(object, 'metadata')['ownerReferences']).length > 0 ? true : undefined,
    expected: number(status, 'expectedPods') ?? 0,
    desired: number(status, 'desiredHealthy') ?? 0,
    healthy: number(status, 'currentHealthy') ?? 0,
    allowed: number(status, 'disruptionsAllowed') ?? 0,
  };
}

export function budgetSelectsPod(
  { namespace, selector }: Budget,
  pod: Pick<PlacedPod, 'namespace' | 'labels'>,
): boolean {
  if (selector === undefined || namespace !== pod.namespace) return false;
  return (
    Object.entries(selector.labels).every(([key, value]) => pod.labels[key] === value) &&
    selector.expressions.every((expression) => isMet(expression, pod.labels))
  );
}

function isMet(expression: Readonly<Record<string, unknown>>, labels: Readonly<Record<string, string>>): boolean {
  const value = labels[text(expression, 'key') ?? ''];
  const { values } = expression;
  const isListed = value !== undefined && Array.isArray(values) && values.includes(value);

  switch (text(expression, 'operator')) {
    case 'In':
      return isListed;
    case 'NotIn':
      return !isListed;
    case 'Exists':
      return value !== undefined;
    case 'DoesNotExist':
      return value === undefined;
    default:
      return false;
  }
}

/** Whether the budget applies to this pod's eviction. */
export function budgetApplies(budget: Budget, { phase, isReady, endsBy }: PlacedPod): boolean {
  if (phase === 'Pending' || endsBy !== undefined) return false;
  return isReady || !(budget.sparesUnready || (budget.healthy >= budget.desired && budget.desired > 0));
}

export const budgetName = podName;
