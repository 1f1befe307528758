/** Checks that the scheduler, the controllers and the kubelets are actually working. A ready pod does not prove that. */
import pLimit from 'p-limit';
import { messageOf } from '../../base/errors.ts';
import { groupBy } from '../../base/node-names.ts';
import type { LiveObject } from '../../kubernetes/port.ts';
import { listAt, textAt, textsAt, valueAt } from '../../talos/effective/accessors.ts';
import type { Deletion, ObjectReadings } from '../object-evidence.ts';
import type { KubernetesSource } from './kubernetes.ts';
import { conditionOf, isActive, nameOf, startedAt, timeAt, titleOf, writtenAt } from './object-fields.ts';

const MAX_OBJECTS = 50;

export async function readLeases({ list, now }: KubernetesSource): Promise<Partial<ObjectReadings>> {
  const [all, pods] = await Promise.all([list('leases'), list('pods')]);
  const planes = pods.filter(
    ({ metadata }) => metadata.namespace === 'kube-system' && metadata.labels?.['tier'] === 'control-plane',
  );
  const argumentsOf = (component: string): readonly string[] =>
    planes
      .filter((pod) => nameOf(pod).startsWith(component))
      .flatMap((pod) => listAt(pod, 'spec', 'containers'))
      .flatMap((one) => [...textsAt(one, 'command'), ...textsAt(one, 'args')]);
  const renewedAt = (lease: LiveObject): number => writtenAt(lease) || timeAt(lease, 'spec', 'renewTime');

  // Measure ages against the newest Lease, renewed every few seconds, so that a wrong local clock does not make Leases look stale.
  const newest = Math.min(now, Math.max(0, ...all.map(renewedAt)));
  return {
    settledMs: newest - Math.max(0, ...planes.map(startedAt)),
    leases: all
      .map((lease) => ({
        name: nameOf(lease),
        holder: textAt(lease, 'spec', 'holderIdentity') ?? '',
        ageMs: newest - renewedAt(lease),
      }))
      .filter(({ name }) => /^kube-node-lease\/|^kube-system\/kube-(scheduler|controller-manager)$/.test(name))
      .filter(({ name }) => !argumentsOf(name).includes('--leader-elect=false')),
    disabledControllers: argumentsOf('kube-system/kube-controller-manager')
      .flatMap((word) => /^--controllers=(.*)/.exec(word)?.[1]?.split(',') ?? [])
      .flatMap((name) => (name.startsWith('-') ? name.slice(1) : [])),
  };
}

export async function readBacklog({ list, now }: KubernetesSource): Promise<Partial<ObjectReadings>> {
  const [pods, workloads] = await Promise.all([list('pods'), list('deployments', 'daemonsets', 'statefulsets')]);
  const waiting = (component: string, objects: readonly LiveObject[]): ObjectReadings['backlog'] =>
    objects
      .slice(0, MAX_OBJECTS)
      .map((object) => ({ component, object: titleOf(object), ageMs: now - writtenAt(object) }));
  const unscheduled = pods.filter(
    (pod) =>
      isActive(pod) &&
      textAt(pod, 'spec', 'schedulerName') === 'default-scheduler' &&
      !textAt(pod, 'spec', 'nodeName') &&
      // The scheduler leaves no mark on a pod while it waits for its volume.
      !listAt(pod, 'spec', 'volumes').some((volume) =>
        ['persistentVolumeClaim', 'ephemeral'].some((key) => valueAt(volume, key) !== undefined),
      ) &&
      (textAt(conditionOf(pod, 'PodScheduled'), 'reason') ?? 'SchedulerError') === 'SchedulerError',
  );
  const unseen = workloads.filter(
    ({ metadata, status }) =>
      metadata['deletionTimestamp'] === undefined &&
      Number(metadata['generation']) > Number(valueAt(status, 'observedGeneration') ?? 0),
  );

  return { backlog: [...waiting('kube-scheduler', unscheduled), ...waiting('kube-controller-manager', unseen)] };
}

export async function readDeletions({ list, now }: KubernetesSource): Promise<Partial<ObjectReadings>> {
  const objects = await list('namespaces', 'nodes', 'services', 'deployments', 'daemonsets', 'statefulsets', 'pods');
  const dueAt = ({ metadata }: LiveObject): number => timeAt(metadata, 'deletionTimestamp');

  // Ignore other deletions in a namespace while a pod there is in its grace period, since owners and namespaces wait for their pods.
  const waitsForPods = new Set(objects.filter((one) => dueAt(one) > now).map(({ metadata }) => metadata.namespace));
  const deletions = objects
    .filter(
      (one) => dueAt(one) > 0 && (one.kind === 'Pod' || !waitsForPods.has(one.metadata.namespace ?? one.metadata.name)),
    )
    .map((one): Deletion => ({
      object: titleOf(one),
      overdueMs: now - dueAt(one),
      why: whyStillTerminating(one),
      node: textAt(one, 'spec', 'nodeName'),
    }));

  return { deletions: deletions.slice(0, MAX_OBJECTS) };
}

function whyStillTerminating(object: LiveObject): string {
  const conditions = object.kind === 'Namespace' ? listAt(object, 'status', 'conditions') : [];
  const reasons = [
    ...conditions.flatMap((one) => (textAt(one, 'status') === 'True' ? (textAt(one, 'message') ?? []) : [])),
    ...[...textsAt(object.metadata, 'finalizers'), ...textsAt(object, 'spec', 'finalizers')].flatMap((name) =>
      name === 'kubernetes' ? [] : `it has the finalizer ${name}`,
    ),
  ];

  return reasons.join('; ') || `its ${object.kind === 'Pod' ? 'kubelet' : 'controller'} has not removed it`;
}

export async function readPlacements({ list, now }: KubernetesSource): Promise<Partial<ObjectReadings>> {
  const [nodes, pods] = await Promise.all([list('nodes'), list('pods')]);
  const byNode = groupBy(pods.filter(isActive), (pod) => textAt(pod, 'spec', 'nodeName'));

  return {
    placements: nodes.map(({ metadata, spec }) => {
      const own = byNode.get(metadata.name) ?? [];
      return {
        node: metadata.name,
        ageMs: now - timeAt(metadata, 'creationTimestamp'),
        podRanges: textsAt(spec, 'podCIDRs'),
        taints: listAt(spec, 'taints').flatMap((taint) => textAt(taint, 'key') ?? []),
        pods: own.length,
        daemonSets: own
          .flatMap((pod) => listAt(pod.metadata, 'ownerReferences'))
          .flatMap((owner) => (textAt(owner, 'kind') === 'DaemonSet' ? (textAt(owner, 'name') ?? []) : [])),
      };
    }),
  };
}

const KUBELET_MS = 10_000;
const PARALLEL = 64;

export async function readKubelets({
  list,
  session,
  signal,
  silentNodes = [],
}: KubernetesSource): Promise<Partial<ObjectReadings>> {
  const ready = (await list('nodes')).filter((node) => textAt(conditionOf(node, 'Ready'), 'status') === 'True');
  const limit = pLimit(PARALLEL);
  const asked = ready.filter(({ metadata }) => !silentNodes.includes(metadata.name));
  const options = { signal, timeoutMs: KUBELET_MS };
  const answers = asked.map(({ metadata: { name: node } }) =>
    limit(async () => {
      await session.kubeletHealthy(node, options);
      await session.dialKubelet?.(node, options);
    }).then(
      () => [],
      (reason: unknown) => [{ node, error: messageOf(reason) }],
    ),
  );
  const kubeletErrors = (await Promise.all(answers)).flat();

  // If the API server has gone down meanwhile, the errors say nothing about the kubelets.
  if (kubeletErrors.length > 0) await session.ready({ signal });
  return { kubeletErrors };
}
