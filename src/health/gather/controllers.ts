/** Checks that the scheduler, the controllers and the kubelets are actually working. A ready pod does not prove that. */
import pLimit from 'p-limit';
import { messageOf } from '../../base/errors.ts';
import type { Deletion, ObjectReadings } from '../object-evidence.ts';
import type { KubernetesSource } from './kubernetes.ts';
import { isActive, startedAt, type Pod } from '../../kubernetes/kinds/pods.ts';
import type { ObjectOf } from '../../kubernetes/kinds/kind.ts';
import { NODES, NAMESPACES, LEASES } from '../../kubernetes/kinds/cluster.ts';
import {
  namespacedName,
  titleOf,
  conditionOf,
  isBeingDeleted,
  writtenAt,
  type KubernetesObject,
} from '../../kubernetes/kinds/fields.ts';
import { SERVICES } from '../../kubernetes/kinds/services.ts';
import { allWorkloads } from '../../kubernetes/kinds/workloads.ts';
import { isNotPermitted } from '../../base/not-permitted.ts';

const MAX_OBJECTS = 50;

async function controlPlanePods({ listPods }: KubernetesSource): Promise<readonly Pod[]> {
  return (await listPods()).filter(
    ({ metadata }) => metadata.namespace === 'kube-system' && metadata.labels['tier'] === 'control-plane',
  );
}

/** `component` is the start of its pods' `NAMESPACE/NAME`. */
function argumentsOf(component: string, pods: readonly Pod[]): readonly string[] {
  return pods
    .filter((pod) => namespacedName(pod).startsWith(component))
    .flatMap(({ spec }) => spec.containers)
    .flatMap(({ command, args }) => [...command, ...args]);
}

function renewedAt(lease: ObjectOf<typeof LEASES>): number {
  return writtenAt(lease) || lease.spec.renewTime;
}

/** The time of the newest Lease, which is renewed every few seconds. A wrong local clock would make all Leases look stale. */
async function clusterTime({ list, now }: KubernetesSource): Promise<number> {
  return Math.min(now, Math.max(0, ...(await list(LEASES)).map(renewedAt)));
}

export async function readSettledMs(source: KubernetesSource): Promise<number> {
  const [now, planes] = await Promise.all([clusterTime(source), controlPlanePods(source)]);

  return now - Math.max(0, ...planes.map(startedAt));
}

export async function readLeases(source: KubernetesSource): Promise<ObjectReadings['leases']> {
  const [leases, now, planes] = await Promise.all([source.list(LEASES), clusterTime(source), controlPlanePods(source)]);

  return leases
    .map((lease) => ({ name: namespacedName(lease), holder: lease.spec.holderIdentity, ageMs: now - renewedAt(lease) }))
    .filter(({ name }) => /^kube-node-lease\/|^kube-system\/kube-(scheduler|controller-manager)$/.test(name))
    .filter(({ name }) => !argumentsOf(name, planes).includes('--leader-elect=false'));
}

export async function readDisabledControllers(source: KubernetesSource): Promise<readonly string[]> {
  return argumentsOf('kube-system/kube-controller-manager', await controlPlanePods(source))
    .flatMap((word) => /^--controllers=(.*)/.exec(word)?.[1]?.split(',') ?? [])
    .flatMap((name) => (name.startsWith('-') ? name.slice(1) : []));
}

export async function readBacklog({ list, listPods, now }: KubernetesSource): Promise<ObjectReadings['backlog']> {
  const [pods, workloads] = await Promise.all([listPods(), allWorkloads(list)]);
  const waiting = (component: string, objects: readonly KubernetesObject[]): ObjectReadings['backlog'] =>
    objects
      .slice(0, MAX_OBJECTS)
      .map((object) => ({ component, object: titleOf(object), ageMs: now - writtenAt(object) }));
  const unseen = workloads.filter(
    (workload) => !isBeingDeleted(workload) && workload.metadata.generation > workload.status.observedGeneration,
  );

  return [...waiting('kube-scheduler', pods.filter(awaitsScheduler)), ...waiting('kube-controller-manager', unseen)];
}

function awaitsScheduler(pod: Pod): boolean {
  const { schedulerName, nodeName, volumes } = pod.spec;
  if (!isActive(pod) || schedulerName !== 'default-scheduler' || nodeName) return false;

  // The scheduler leaves no mark on a pod while it waits for its volume.
  const hasClaim = volumes.some(({ persistentVolumeClaim, ephemeral }) => persistentVolumeClaim ?? ephemeral);

  return !hasClaim && (conditionOf(pod, 'PodScheduled')?.reason || 'SchedulerError') === 'SchedulerError';
}

export async function readDeletions({ list, listPods, now }: KubernetesSource): Promise<readonly Deletion[]> {
  const [namespaces, nodes, services, workloads, pods] = await Promise.all([
    list(NAMESPACES),
    list(NODES),
    list(SERVICES),
    allWorkloads(list),
    listPods(),
  ]);
  const others = [...nodes, ...services, ...workloads];

  // Owners and namespaces wait for their pods, so a namespace's deletions do not count while one there is in its grace period.
  const inGrace = new Set(
    [...others, ...pods].flatMap(({ metadata }) => (metadata.deletionTimestamp > now ? [metadata.namespace] : [])),
  );
  const isDue = (object: KubernetesObject): boolean =>
    isBeingDeleted(object) && !inGrace.has(object.metadata.namespace ?? object.metadata.name);

  return [
    ...namespaces.filter(isDue).map((namespace) => deletionOf(namespace, now, whyNamespaceStays(namespace))),
    ...others.filter(isDue).map((object) => deletionOf(object, now)),
    ...pods.filter(isBeingDeleted).map((pod) => ({ ...deletionOf(pod, now), node: pod.spec.nodeName })),
  ].slice(0, MAX_OBJECTS);
}

function deletionOf(object: KubernetesObject, now: number, known: readonly string[] = []): Deletion {
  const { deletionTimestamp, finalizers } = object.metadata;
  const reasons = [...known, ...finalizerTexts(finalizers)];

  return {
    object: titleOf(object),
    overdueMs: now - deletionTimestamp,
    why: reasons.join('; ') || `its ${object.kind === 'Pod' ? 'kubelet' : 'controller'} has not removed it`,
  };
}

function whyNamespaceStays({ spec, status }: ObjectOf<typeof NAMESPACES>): readonly string[] {
  const held = status.conditions.filter((condition) => condition.status === 'True');

  return [...held.flatMap(({ message }) => message || []), ...finalizerTexts(spec.finalizers)];
}

function finalizerTexts(names: readonly string[]): readonly string[] {
  return names.filter((name) => name !== 'kubernetes').map((name) => `it has the finalizer ${name}`);
}

export async function readPlacements({ list, listPods, now }: KubernetesSource): Promise<ObjectReadings['placements']> {
  const [nodes, pods] = await Promise.all([list(NODES), listPods()]);
  const byNode = Map.groupBy(pods.filter(isActive), ({ spec }) => spec.nodeName);

  return nodes.map(({ metadata, spec }) => {
    const own = byNode.get(metadata.name) ?? [];

    return {
      node: metadata.name,
      ageMs: now - metadata.creationTimestamp,
      podRanges: spec.podCIDRs,
      taints: spec.taints.map(({ key }) => key),
      pods: own.length,
      daemonSets: own
        .flatMap((pod) => pod.metadata.ownerReferences)
        .flatMap(({ kind, name }) => (kind === 'DaemonSet' ? name : [])),
    };
  });
}

const KUBELET_MS = 10_000;
const PARALLEL = 64;

export async function readKubeletErrors({
  list,
  session,
  signal,
  silentNodes = [],
}: KubernetesSource): Promise<ObjectReadings['kubeletErrors']> {
  const ready = (await list(NODES)).filter((node) => conditionOf(node, 'Ready')?.status === 'True');
  const limit = pLimit(PARALLEL);
  const asked = ready.filter(({ metadata }) => !silentNodes.includes(metadata.name));
  const options = { signal, timeoutMs: KUBELET_MS };
  const answers = asked.map(({ metadata: { name: node } }) =>
    limit(async () => {
      await session.kubeletHealthy(node, options);
      await session.dialKubelet?.(node, options);
    }).then(
      () => [],
      (reason: unknown) => {
        if (isNotPermitted(messageOf(reason))) throw reason;
        return [{ node, error: messageOf(reason) }];
      },
    ),
  );
  const errors = (await Promise.all(answers)).flat();

  // If the API server has gone down meanwhile, the errors say nothing about the kubelets.
  if (errors.length > 0) await session.ready({ signal });
  return errors;
}
