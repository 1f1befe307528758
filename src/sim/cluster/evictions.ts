/**
 * PodDisruptionBudgets and evictions, modelled on kubernetes/kubernetes pkg/controller/disruption and pkg/registry/core/pod/storage/eviction.go.
 * One contract suite tests both this code and a real kube-apiserver with its controllers.
 */
import { listAt, numberAt, textAt, textMapAt, treeAt, type Tree } from '../machine/tree.ts';
import { clusterOf, updateCluster, type Turn } from '../machine/turn.ts';
import { storedObjects } from './manifests.ts';
import { timeText, type ClusterSnapshot, type KubernetesObject } from './objects.ts';
import { isBudgetLifted } from './operator-budgets.ts';
import { podObjects } from './system-pods.ts';
import { markTerminating, isDeleting, scaleOf, workloadPods } from './workloads.ts';

/** The budgets, with the status that the disruption controller computes. */
export function budgetObjects(snapshot: ClusterSnapshot): readonly KubernetesObject[] {
  const pods = [...podObjects(snapshot), ...workloadPods(snapshot)];
  const ready = pods.filter((pod) => isReadyPod(pod) && !isDeleting(pod));

  return storedObjects(snapshot, 'PodDisruptionBudget')
    .filter(
      (budget) =>
        !isBudgetLifted(snapshot, budget, {
          guarded: pods.filter((pod) => budgetSelectsPod(budget, pod)),
          ready,
          all: pods,
        }),
    )
    .map((budget) => ({ ...budget, status: statusOf(snapshot, budget, pods) }));
}

function statusOf(snapshot: ClusterSnapshot, budget: KubernetesObject, all: readonly KubernetesObject[]): Tree {
  const pods = all.filter((pod) => budgetSelectsPod(budget, pod));
  const expected = expectedPods(snapshot, budget, pods);
  const currentHealthy = pods.filter((pod) => isReadyPod(pod) && !isDeleting(pod)).length;
  const observedGeneration = numberAt(budget, 'metadata', 'generation') ?? 1;
  const condition = (reason: string, message = ''): readonly Tree[] => [
    {
      type: 'DisruptionAllowed',
      status: reason === 'SufficientPods' ? 'True' : 'False',
      reason,
      message,
      observedGeneration,
      lastTransitionTime: timeText(snapshot.now),
    },
  ];
  if (typeof expected === 'string')
    return {
      observedGeneration,
      currentHealthy: 0,
      desiredHealthy: 0,
      expectedPods: 0,
      disruptionsAllowed: 0,
      conditions: condition('SyncFailed', expected),
    };

  const desiredHealthy = desiredHealthyPods(budget, expected);
  const disruptionsAllowed = expected === 0 ? 0 : Math.max(0, currentHealthy - desiredHealthy);

  return {
    observedGeneration,
    currentHealthy,
    desiredHealthy,
    expectedPods: expected,
    disruptionsAllowed,
    conditions: condition(disruptionsAllowed > 0 ? 'SufficientPods' : 'InsufficientPods'),
  };
}

/** Returns the number of pods if `minAvailable` is a number, otherwise their controllers' total replicas. On failure, returns the error text. */
function expectedPods(
  snapshot: ClusterSnapshot,
  budget: KubernetesObject,
  pods: readonly KubernetesObject[],
): number | string {
  if (numberAt(budget, 'spec', 'minAvailable') !== undefined) return pods.length;

  const scales = new Map<string, number>();
  for (const pod of pods) {
    const [owner] = listAt(pod, 'metadata', 'ownerReferences');
    const uid = textAt(owner, 'uid');
    if (uid === undefined) continue;

    const scale = scaleOf(snapshot, owner);
    if (scale === undefined)
      return `${(textAt(owner, 'kind') ?? '').toLowerCase()}s.apps does not implement the scale subresource`;

    scales.set(uid, scale);
  }

  return [...scales.values()].reduce((sum, scale) => sum + scale, 0);
}

function desiredHealthyPods(budget: KubernetesObject, expected: number): number {
  const resolveIntOrPercent = (value: string): number =>
    value.endsWith('%') ? Math.ceil((expected * Number(value.slice(0, -1))) / 100) : Number(value);
  const minAvailable = textAt(budget, 'spec', 'minAvailable');
  if (minAvailable !== undefined) return resolveIntOrPercent(minAvailable);
  const maxUnavailable = textAt(budget, 'spec', 'maxUnavailable');
  return maxUnavailable === undefined ? 0 : Math.max(0, expected - resolveIntOrPercent(maxUnavailable));
}

/** An empty selector matches every pod in the namespace. A missing selector matches none. */
function budgetSelectsPod(budget: KubernetesObject, pod: KubernetesObject): boolean {
  const spec = treeAt(budget, 'spec');
  if (budget.metadata.namespace !== pod.metadata.namespace || spec['selector'] === undefined) return false;

  const labels = pod.metadata.labels ?? {};
  return (
    Object.entries(textMapAt(spec, 'selector', 'matchLabels')).every(([key, value]) => labels[key] === value) &&
    listAt(spec, 'selector', 'matchExpressions').every((expression) => {
      const value = labels[textAt(expression, 'key') ?? ''];
      const isIn = value !== undefined && listAt(expression, 'values').includes(value);

      switch (textAt(expression, 'operator')) {
        case 'In':
          return isIn;
        case 'NotIn':
          return !isIn;
        case 'Exists':
          return value !== undefined;
        default:
          return value === undefined;
      }
    })
  );
}

function isReadyPod(pod: KubernetesObject): boolean {
  return listAt(pod, 'status', 'conditions').some(
    (condition) => textAt(condition, 'type') === 'Ready' && textAt(condition, 'status') === 'True',
  );
}

export interface Refusal {
  readonly code: number;
  readonly reason: string;
  readonly message: string;
  /** Explains why the disruption budget blocks the eviction. */
  readonly cause?: string;
}

/** Returns undefined if the pod may be evicted. */
export function evictionRefusal(snapshot: ClusterSnapshot, pod: KubernetesObject): Refusal | undefined {
  if (isDeleting(pod) || ['Succeeded', 'Failed', 'Pending'].includes(textAt(pod, 'status', 'phase') ?? ''))
    return undefined;

  const budgets = budgetObjects(snapshot).filter((budget) => budgetSelectsPod(budget, pod));
  if (budgets.length > 1)
    return {
      code: 500,
      reason: 'InternalError',
      message: 'This pod has more than one PodDisruptionBudget, which the eviction subresource does not support.',
    };

  const [budget] = budgets;
  if (budget === undefined) return undefined;

  const current = numberAt(budget, 'status', 'currentHealthy') ?? 0;
  const desired = numberAt(budget, 'status', 'desiredHealthy') ?? 0;
  const bypassesBudget =
    textAt(budget, 'spec', 'unhealthyPodEvictionPolicy') === 'AlwaysAllow' || (current >= desired && desired > 0);
  if ((!isReadyPod(pod) && bypassesBudget) || (numberAt(budget, 'status', 'disruptionsAllowed') ?? 0) > 0)
    return undefined;

  const [condition] = listAt(budget, 'status', 'conditions');
  const { name } = budget.metadata;

  return {
    code: 429,
    reason: 'TooManyRequests',
    message: "Cannot evict pod as it would violate the pod's disruption budget.",
    cause:
      textAt(condition, 'reason') === 'SyncFailed'
        ? `The disruption budget ${name} does not allow evicting pods currently because it failed sync: ${textAt(condition, 'message') ?? ''}`
        : `The disruption budget ${name} needs ${desired} healthy pods and has ${current} currently`,
  };
}

/** Starts the pod's graceful termination. An unscheduled pod without finalizers is removed at once. */
export function deletePod(turn: Turn, namespace: string, name: string): void {
  const cluster = clusterOf(turn);
  const key = `v1 pods ${namespace} ${name}`;
  const pod = cluster?.kubernetes.written[key];
  if (cluster === undefined || pod === undefined) return;

  const { kubernetes } = cluster;
  const { [key]: _, ...others } = kubernetes.written;
  const isBound = textAt(pod, 'spec', 'nodeName') !== undefined || listAt(pod, 'metadata', 'finalizers').length > 0;
  const written = isBound ? { ...kubernetes.written, [key]: markTerminating(pod, turn.now) } : others;
  updateCluster(turn, {
    ...cluster,
    kubernetes: { ...kubernetes, written, resourceVersion: kubernetes.resourceVersion + 1 },
  });
}
