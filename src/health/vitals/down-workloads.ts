/** Finds the Deployments and StatefulSets that had ready pods, and have none. */
import { conditionOf, isBeingDeleted, namespacedName, titleOf } from '../../kubernetes/kinds/fields.ts';
import { isActive, type Pod } from '../../kubernetes/kinds/pods.ts';
import { podCounts, type WorkloadObject } from '../../kubernetes/kinds/workloads.ts';
import { selects } from '../../kubernetes/label-selector.ts';
import { toTroubledPod } from '../gather/kubernetes.ts';
import type { History } from './history.ts';
import type { DownWorkload } from './vitals.ts';

const DOWN_AFTER_MS = 3 * 60_000;

/** A condition that changes later than this after the creation of its object has had another value in between. */
const SETTLED_MS = 15_000;

/** A container that has restarted this often has been backing off for about three minutes. */
const CRASHES = 5;

/** A pod that keeps crashing counts as ready once it has stayed ready for this long. */
const STEADY_MS = 60_000;

type ListPods = (namespace: string) => Promise<readonly Pod[]>;

/**
 * The workloads that are down, and have a ready pod only for the moment between two crashes. One that is not down yet gets the benefit of
 * the doubt, since a pod's restarts may be months old.
 */
export async function findBrieflyReady(
  before: History['workloads'],
  workloads: readonly WorkloadObject[],
  now: number,
  listPods: ListPods,
): Promise<readonly WorkloadObject[]> {
  const found = workloads
    .filter((workload) => podCounts(workload).ready > 0)
    .filter((workload) => before.at - (before.idle[keyOf(workload)]?.since ?? now) >= DOWN_AFTER_MS)
    .map(async (workload) => {
      const pods = await activePodsOf(workload, listPods);
      const ready = pods.filter((pod) => conditionOf(pod, 'Ready')?.status === 'True');

      return ready.every((pod) => isBetweenCrashes(pod, now)) ? [workload] : [];
    });

  return (await Promise.all(found)).flat();
}

export function nextIdleWorkloads(
  before: History['workloads'],
  workloads: readonly WorkloadObject[],
  now: number,
  brieflyReady: readonly WorkloadObject[] = [],
): History['workloads'] {
  const entries = workloads
    .filter((workload) => podCounts(workload).ready === 0 || brieflyReady.includes(workload))
    .map((workload) => {
      const existed = workload.metadata.creationTimestamp < before.at - SETTLED_MS;
      const known = before.idle[keyOf(workload)];
      const readyAt = known === undefined && existed ? before.at : known?.readyAt;
      const since = podCounts(workload).desired === 0 ? undefined : (known?.since ?? now);

      return [keyOf(workload), { readyAt, since }] as const;
    });

  return { at: now, idle: Object.fromEntries(entries) };
}

/** `listPods` is called only for the namespaces of workloads without a ready pod. */
export async function findDownWorkloads(
  workloads: readonly WorkloadObject[],
  { at: now, idle }: History['workloads'],
  listPods: ListPods,
): Promise<readonly DownWorkload[]> {
  const found = workloads.map(async (workload): Promise<readonly DownWorkload[]> => {
    const { kind, metadata } = workload;
    const { readyAt, since: seenSince } = idle[keyOf(workload)] ?? {};
    if (seenSince === undefined || isBeingDeleted(workload) || now - metadata.creationTimestamp < DOWN_AFTER_MS)
      return [];

    const pods = await activePodsOf(workload, listPods);
    const since = Math.max(readyAt ?? 0, Math.min(seenSince, unreadySince(workload, pods) || now));
    if (now - since < DOWN_AFTER_MS || (readyAt === undefined && !showsPastReadiness(workload, pods))) return [];

    return [{ kind, name: namespacedName(workload), since, pods: pods.map((pod) => stateOf(pod, now)) }];
  });

  return (await Promise.all(found)).flat();
}

async function activePodsOf({ metadata, spec }: WorkloadObject, listPods: ListPods): Promise<readonly Pod[]> {
  const all = await listPods(metadata.namespace ?? '');

  return all.filter((pod) => isActive(pod) && selects(spec.selector, pod));
}

function isBetweenCrashes(pod: Pod, now: number): boolean {
  const ready = conditionOf(pod, 'Ready');
  const hasCrashedOften = pod.status.containerStatuses.some(({ restartCount }) => restartCount >= CRASHES);

  return hasCrashedOften && ready?.status === 'True' && now - ready.lastTransitionTime < STEADY_MS;
}

/** A workload that is deleted and created again starts afresh. */
function keyOf(workload: WorkloadObject): string {
  return `${titleOf(workload)} ${workload.metadata.creationTimestamp}`;
}

/** By the objects alone, for the doctor and for a watcher that has just started. 0 if they have no times. */
function unreadySince(workload: WorkloadObject, pods: readonly Pod[]): number {
  const available = conditionOf(workload, 'Available');
  if (pods.length === 0) return available?.status === 'False' ? available.lastTransitionTime : 0;

  return Math.max(...pods.map(podUnreadySince));
}

/** A container without a probe is ready for a moment after each restart, which does not count. */
function podUnreadySince(pod: Pod): number {
  const changedAt = conditionOf(pod, 'Ready')?.lastTransitionTime || pod.metadata.creationTimestamp;
  const isCrashing = pod.status.containerStatuses.some(
    ({ restartCount, state }) => restartCount >= CRASHES && state.waiting?.reason === 'CrashLoopBackOff',
  );

  return isCrashing && changedAt > 0 ? changedAt - DOWN_AFTER_MS : changedAt;
}

function showsPastReadiness(workload: WorkloadObject, pods: readonly Pod[]): boolean {
  const createdAt = workload.metadata.creationTimestamp;
  if (workload.kind === 'Deployment') {
    const hasRolledOut = conditionOf(workload, 'Progressing')?.reason === 'NewReplicaSetAvailable';
    const available = conditionOf(workload, 'Available');

    // A Deployment that may take all its pods down for an update stays Available, so only its revision shows a past.
    const isUpdate = Number(workload.metadata.annotations['deployment.kubernetes.io/revision']) > 1;
    if (hasRolledOut || (isUpdate && available?.status === 'True')) return true;

    return available !== undefined && available.lastTransitionTime - createdAt > SETTLED_MS;
  }

  // A StatefulSet has no conditions. Its pod has changed since it was initialized, or has replaced an earlier one.
  return pods.some((pod) => {
    const startedAt = conditionOf(pod, 'Initialized')?.lastTransitionTime ?? pod.metadata.creationTimestamp;
    const changedAt = conditionOf(pod, 'Ready')?.lastTransitionTime ?? 0;

    return changedAt - startedAt > SETTLED_MS || pod.metadata.creationTimestamp - createdAt > DOWN_AFTER_MS;
  });
}

function stateOf(pod: Pod, now: number): DownWorkload['pods'][number] {
  const reason = isBetweenCrashes(pod, now)
    ? 'CrashLoopBackOff'
    : (toTroubledPod(pod, [], now)?.reason ?? pod.status.phase);

  return { name: namespacedName(pod), node: pod.spec.nodeName, reason: reason === 'Running' ? 'not ready' : reason };
}
