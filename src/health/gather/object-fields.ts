/** Reads the fields that Kubernetes objects of many kinds share. */
import type { LiveObject } from '../../kubernetes/port.ts';
import { listAt, textAt, valueAt } from '../../talos/effective/accessors.ts';

export function nameOf({ metadata: { namespace, name } }: LiveObject): string {
  return namespace === undefined ? name : `${namespace}/${name}`;
}

export function titleOf(object: LiveObject): string {
  return `${object.kind} ${nameOf(object)}`;
}

export function conditionOf(object: LiveObject, type: string): unknown {
  return listAt(object, 'status', 'conditions').find((condition) => textAt(condition, 'type') === type);
}

/** Milliseconds since the epoch; 0 if the field is absent. */
export function timeAt(value: unknown, ...path: readonly string[]): number {
  return Date.parse(textAt(value, ...path) ?? '') || 0;
}

/** When the object was last written, ignoring status updates, by the API server's clock. */
export function writtenAt({ metadata }: LiveObject): number {
  const writes = listAt(metadata, 'managedFields').filter((entry) => textAt(entry, 'subresource') !== 'status');
  return Math.max(timeAt(metadata, 'creationTimestamp'), ...writes.map((entry) => timeAt(entry, 'time')));
}

/** When the pod was created, or one of its running containers last started. */
export function startedAt(pod: LiveObject): number {
  const starts = listAt(pod, 'status', 'containerStatuses').map((one) => timeAt(one, 'state', 'running', 'startedAt'));
  return Math.max(timeAt(pod.metadata, 'creationTimestamp'), ...starts);
}

/** False for a pod that has ended or is being deleted. */
export function isActive(pod: LiveObject): boolean {
  return (
    !/^(Succeeded|Failed)$/.test(textAt(pod, 'status', 'phase') ?? '') &&
    pod.metadata['deletionTimestamp'] === undefined
  );
}

export function wantedPods({ spec, status }: LiveObject): number {
  return Number(valueAt(status, 'desiredNumberScheduled') ?? valueAt(spec, 'replicas') ?? 1);
}

/** True if the workload's controller still has pods to create. */
export function lacksPods(workload: LiveObject): boolean {
  const count = (key: string): number => Number(valueAt(workload, 'status', key) ?? 0);
  if (workload.kind === 'Job') return count('active') + count('succeeded') === 0;
  const key = { DaemonSet: 'currentNumberScheduled', Deployment: 'updatedReplicas' }[workload.kind] ?? 'replicas';
  return count(key) < wantedPods(workload);
}
