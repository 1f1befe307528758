/** Finds the machines that must reconcile after a cluster change. Reconciling all of them every time would take minutes for 1,000 machines. */
import { fieldsOf } from '../../base/record.ts';
import type { ClusterState, World } from './turn.ts';
import { memoizeByObject } from '../../base/once.ts';

/** Lists the machines that a cluster change affects. Workers do not react to changes in other machines' Nodes. */
export function affectedMachines(before: World['clusters'], { clusters, machines }: World): readonly string[] {
  const owners = new Set<string | undefined>();
  if (Object.values(clusters).every((cluster) => differInLeasesOnly(before[cluster.id], cluster))) return [];

  for (const cluster of Object.values(clusters)) {
    const old = before[cluster.id];
    if (old === undefined || !differOnlyIn(['nodes'], old, cluster)) return Object.keys(machines);
    const was = old.kubernetes.nodes;
    const is = cluster.kubernetes.nodes;
    for (const name in was) if (was[name] !== is[name]) owners.add(was[name]?.machine);
    for (const name in is) if (was[name] !== is[name]) owners.add(is[name]?.machine);
  }

  return Object.keys(machines).filter(
    (name) => owners.has(name) || machines[name]?.run?.config?.facts.role !== 'worker',
  );
}

/** Lease changes are ignored: no machine reads them, and an Ichor run renews its Lease every few seconds. */
export function differInLeasesOnly(one: ClusterState | undefined, other: ClusterState): boolean {
  return one !== undefined && one !== other && leaseComparisons(other)(one);
}

/** Every resource type of every machine asks about the same two states. */
const leaseComparisons = memoizeByObject((other: ClusterState) =>
  memoizeByObject((one: ClusterState) => haveOnlyLeasesChanged(one, other)),
);

function haveOnlyLeasesChanged(one: ClusterState, other: ClusterState): boolean {
  if (!differOnlyIn(['written', 'resourceVersion'], one, other)) return false;
  const was = one.kubernetes.written;
  const is = other.kubernetes.written;
  const changed = Object.keys({ ...was, ...is }).filter((key) => was[key] !== is[key]);
  return changed.length > 0 && changed.every((key) => key.startsWith('coordination.k8s.io/v1 leases '));
}

function differOnlyIn(keys: readonly string[], one: ClusterState, other: ClusterState): boolean {
  const left = fieldsOf(one.kubernetes);
  const right = fieldsOf(other.kubernetes);
  return (
    one.etcd === other.etcd &&
    Object.keys({ ...left, ...right }).every((key) => keys.includes(key) || left[key] === right[key])
  );
}
