/** Snapshots devices, attached volumes and ready workloads before a node goes down, to check that all of them come back. */
import { needsEviction, listPlacedPods, type PlacedPod } from '../drain/pods.ts';
import { barrierFor, barriersOf, type Taint } from '../drain/taints.ts';
import type { KubernetesCallOptions, KubernetesSession, ObjectServer } from '../port.ts';
import { quantity } from '../drain/requests.ts';
import { listingOnce, type ObjectOf } from '../kinds/kind.ts';
import { VOLUME_ATTACHMENTS } from '../kinds/storage.ts';
import { titleOf } from '../kinds/fields.ts';
import { allWorkloads, podCounts, type WorkloadObject } from '../kinds/workloads.ts';

export interface WorkloadSnapshot {
  /** GPUs and other devices of the node, by resource. */
  readonly devices: ReadonlyMap<string, number>;
  /** Ready and wanted pods of each workload. */
  readonly workloads: ReadonlyMap<string, readonly [number, number]>;
  /** Ready pod counts outside `workloads`, keyed by owner: for example an operator's database, or a bare pod. */
  readonly others: ReadonlyMap<string, number>;
  /** Volume attachments by volume name: undefined if attached, otherwise the reason. */
  readonly attachments: ReadonlyMap<string, string | undefined>;
  /**
   * Pods that the node's cordon or taints keep from returning, keyed by owner. Before the disruption these are the pods on the node;
   * afterwards, the ones that found no other node. Waiting does not bring them back.
   */
  readonly barred?: ReadonlyMap<string, BarredPods>;
}

interface BarredPods {
  readonly count: number;
  readonly by: Taint;
}

export interface WorkloadSnapshotQuery extends KubernetesCallOptions {
  readonly node: string;
  /** The snapshot from before the disruption. Its pods are looked up wherever they run now. */
  readonly before?: WorkloadSnapshot;
  /** PVCs that the disruption erases, as NAMESPACE/NAME. Their users are left out, since they may not start before a restore. */
  readonly erasedClaims?: readonly string[];
}

export async function readWorkloadSnapshot(
  session: Pick<KubernetesSession, 'nodes' | 'objects'>,
  { node, before, erasedClaims = [], ...options }: WorkloadSnapshotQuery,
): Promise<WorkloadSnapshot> {
  const own =
    before === undefined
      ? await listPlacedPods(session.objects, options, { fieldSelector: `spec.nodeName=${node}` })
      : [];
  const list = listingOnce(session.objects, options);
  const [others, attachments, nodes, workloads] = await Promise.all([
    otherPodsOf(session.objects, before?.others ?? otherPods(own), options),
    list(VOLUME_ATTACHMENTS),
    session.nodes(options),
    allWorkloads(list),
  ]);
  const { allocatable = {}, unschedulable = false, taints = [] } = nodes.find(({ name }) => name === node) ?? {};
  const barriers = barriersOf({ unschedulable, taints });
  const emptied = own
    .filter(({ namespace, claims }) => claims.some((claim) => erasedClaims.includes(`${namespace}/${claim}`)))
    .map(podOwnerName);
  const isExpected = ([name]: readonly [string, unknown]): boolean => !emptied.includes(name);

  return {
    barred:
      before === undefined ? barredPods(own, barriers) : await stillBarred(session.objects, before, barriers, options),
    // Kubernetes' own resources have no domain: `cpu`, `hugepages-2Mi`.
    devices: new Map(
      Object.entries(allocatable).flatMap(([name, value]) => (name.includes('/') ? [[name, quantity(value)]] : [])),
    ),
    workloads: new Map(workloads.map(countOf).filter(isExpected)),
    others: new Map([...others].filter(isExpected)),
    attachments: new Map(attachments.map(attachmentOf)),
  };
}

/** Owner kinds left out of `others`: their pods are counted as workloads, run to completion, or are static. */
const EXCLUDED_OWNER_KINDS: ReadonlySet<string> = new Set([
  'Deployment',
  'ReplicaSet',
  'StatefulSet',
  'DaemonSet',
  'Job',
  'Node',
]);

function barredPods(pods: readonly PlacedPod[], barriers: readonly Taint[]): ReadonlyMap<string, BarredPods> {
  const barred = new Map<string, BarredPods>();
  for (const pod of pods.filter(needsEviction)) {
    const by = barrierFor(pod, barriers);
    if (by !== undefined) barred.set(podOwnerName(pod), { count: (barred.get(podOwnerName(pod))?.count ?? 0) + 1, by });
  }
  return barred;
}

/**
 * Finds the pods that a cordon or taint still keeps off the node. Only cordons and taints from before the disruption count, since a booting
 * node's taints clear by themselves.
 */
async function stillBarred(
  objects: ObjectServer,
  { barred = new Map<string, BarredPods>() }: WorkloadSnapshot,
  barriers: readonly Taint[],
  options: KubernetesCallOptions,
): Promise<ReadonlyMap<string, BarredPods>> {
  const lasting = [...barred].filter(([, { by }]) => barriers.some(({ key }) => key === by.key));
  const unplaced =
    lasting.length === 0 ? [] : await listPlacedPods(objects, options, { fieldSelector: 'spec.nodeName=' });

  return new Map(
    lasting.flatMap(([name, { count, by }]) => {
      const waiting = unplaced.filter((pod) => podOwnerName(pod) === name).length;
      // A StatefulSet creates no further pod while one is Pending.
      return waiting === 0
        ? []
        : [[name, { count: name.startsWith('StatefulSet ') ? count : Math.min(count, waiting), by }]];
    }),
  );
}

function otherPods(pods: readonly PlacedPod[]): ReadonlyMap<string, number> {
  const ready = new Map<string, number>();
  for (const pod of pods) {
    if (pod.isMirror || EXCLUDED_OWNER_KINDS.has(pod.controller?.kind ?? '') || pod.phase === 'Succeeded') continue;
    // Nothing starts such a pod again.
    if (pod.controller === undefined && pod.phase === 'Failed') continue;
    const name = podOwnerName(pod);
    ready.set(name, (ready.get(name) ?? 0) + Number(pod.isReady));
  }

  return ready;
}

/** Counts the ready pods of these owners on all nodes. */
async function otherPodsOf(
  objects: ObjectServer,
  makers: ReadonlyMap<string, number>,
  options: KubernetesCallOptions,
): Promise<ReadonlyMap<string, number>> {
  const namespaces = [...new Set([...makers.keys()].map((name) => name.replace(/^\S+ |\/.*$/g, '')))];
  const found = await Promise.all(
    namespaces.map(async (namespace) => otherPods(await listPlacedPods(objects, options, { namespace }))),
  );
  return new Map(found.flatMap((ready) => [...ready].filter(([name]) => makers.has(name))));
}

function podOwnerName({ namespace, name, controller }: PlacedPod): string {
  return controller === undefined ? `Pod ${namespace}/${name}` : `${controller.kind} ${namespace}/${controller.name}`;
}

function attachmentOf({
  metadata,
  spec,
  status,
}: ObjectOf<typeof VOLUME_ATTACHMENTS>): readonly [string, string | undefined] {
  const problem = status.attachError.message;
  const why = `not attached to ${spec.nodeName}${problem === undefined ? '' : `: ${problem}`}`;

  return [spec.source.persistentVolumeName ?? metadata.name, status.attached ? undefined : why];
}

function countOf(workload: WorkloadObject): readonly [string, readonly [number, number]] {
  const { ready, desired } = podCounts(workload);

  return [titleOf(workload), [ready, desired]];
}

/** Describes anything that was healthy before and is unhealthy now. A missing workload is assumed to have been removed on purpose. */
export function describeRegression(before: WorkloadSnapshot, now: WorkloadSnapshot): string | undefined {
  for (const [name, count] of before.devices) {
    const found = now.devices.get(name) ?? 0;
    if (found < count) return `${name}: ${found} of ${count} as before`;
  }

  for (const [name, problem] of now.attachments)
    if (problem !== undefined && before.attachments.has(name) && before.attachments.get(name) === undefined)
      return `volume ${name} (${problem})`;

  const barred = (name: string): number => now.barred?.get(name)?.count ?? 0;
  const pods = [...before.others].flatMap(([name, ready]) => {
    const readyNow = now.others.get(name);
    return readyNow !== undefined && readyNow + barred(name) < ready ? `${name} (${readyNow} of ${ready} ready)` : [];
  });
  const workloads = [...before.workloads].flatMap(([name, [ready, wanted]]) => {
    const [readyNow, wantedNow] = now.workloads.get(name) ?? [0, 0];
    return ready >= wanted && readyNow + barred(name) < wantedNow ? `${name} (${readyNow} of ${wantedNow} ready)` : [];
  });
  const worse = [...workloads, ...pods];
  const more = worse.length > 3 ? ` and ${worse.length - 3} more` : '';

  return worse.length === 0 ? undefined : `${worse.slice(0, 3).join(', ')}${more}`;
}
