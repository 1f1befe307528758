/** Reads failing pods and warning events from Kubernetes. */
import { conditionOf, namespacedName } from '../../kubernetes/kinds/fields.ts';
import { isActive, startedAt, lastSeen, type ObjectEvent, type Pod } from '../../kubernetes/kinds/pods.ts';
import type { LogLine, TroubledPod, WarningEvent } from '../evidence.ts';
import { isSystem, STARTING_MS } from '../object-facts.ts';
import type { Lists } from './lists.ts';
import type { KubernetesReading } from './system-workloads.ts';

export interface KubernetesSource extends KubernetesReading, Lists {
  /** Reads the tail of a pod's log from its node, which works even if the API server cannot reach the kubelet. */
  readonly podLog: (node: string, pod: string) => Promise<readonly LogLine[]>;
}

const RECENT_MS = 5 * 60_000;
const MAX_PODS = 200;

export async function readWarnings({
  listWarnings,
  listPods,
  now,
}: KubernetesSource): Promise<readonly WarningEvent[]> {
  const [events, pods] = await Promise.all([listWarnings(), listPods()]);

  return events.flatMap((event) => {
    const warning = warningOf(event, now);

    return warning === undefined ? [] : { ...warning, provisionerNamespace: provisionerNamespaceOf(event, pods) };
  });
}

export async function readTroubledPods(source: KubernetesSource): Promise<readonly TroubledPod[]> {
  const [pods, warnings] = await Promise.all([source.listPods(), readWarnings(source)]);
  const troubled = pods.flatMap((pod) => toTroubledPod(pod, warnings, source.now) ?? []).slice(0, MAX_PODS);

  return Promise.all(troubled.map((pod) => withLog(pod, source)));
}

/** A provisioner signs its events as DRIVER_POD_ID. */
function provisionerNamespaceOf({ involvedObject, source }: ObjectEvent, pods: readonly Pod[]): string | undefined {
  if (involvedObject.kind !== 'PersistentVolumeClaim') return undefined;

  const [, name] = source.component.split('_');
  return pods.find(({ metadata }) => metadata.name === name)?.metadata.namespace;
}

export function warningOf(event: ObjectEvent, now: number): WarningEvent | undefined {
  const { type, reason, message, source, involvedObject } = event;

  if (type !== 'Warning' || now - Date.parse(lastSeen(event)) > RECENT_MS) return undefined;

  const { kind, namespace, name } = involvedObject;
  return { object: `${kind} ${namespace ? `${namespace}/` : ''}${name}`, reason, message, node: source.host };
}

const STARTING = /^(Pending|Running|ContainerCreating|PodInitializing)$/;

export function toTroubledPod(pod: Pod, warnings: readonly WarningEvent[], now: number): TroubledPod | undefined {
  const { phase, conditions, initContainerStatuses, containerStatuses } = pod.status;
  const unmet = conditions.filter(({ status }) => status === 'False');
  if (!isActive(pod) || (phase === 'Running' && unmet.length === 0)) return undefined;

  const states = [
    ...[...initContainerStatuses, ...containerStatuses]
      .filter(({ ready }) => !ready)
      .flatMap(({ state, lastState }) => [state.waiting, state.terminated, lastState.terminated]),
    ...unmet.filter(({ type }) => type === 'PodScheduled'),
  ];
  const reasons = states.flatMap((state) => state?.reason || []);
  const reason = reasons.find((one) => one === 'OOMKilled') ?? reasons[0] ?? phase;

  const name = namespacedName(pod);
  const events = warnings
    .filter((event) => event.object === `Pod ${name}` && !isOvercome(event, pod, reasons))
    .map(({ message }) => message);
  const isNew = now - pod.metadata.creationTimestamp < STARTING_MS;
  if (isNew && STARTING.test(reason) && (phase === 'Running' || events.length === 0)) return undefined;

  const since = Math.max(conditionOf(pod, 'Ready')?.lastTransitionTime ?? 0, startedAt(pod));

  return {
    name,
    unreadyMs: since > 0 ? now - since : undefined,
    node: pod.spec.nodeName,
    selectedNode: reason === 'Unschedulable' ? selectedNodeOf(pod) : undefined,
    reason,
    messages: [...new Set([...states.flatMap((state) => state?.message || []), ...events])],
  };
}

const HOSTNAME_LABEL = 'kubernetes.io/hostname';

/** The host name in the pod's `nodeSelector`, or the only one that its required affinity allows. */
function selectedNodeOf({ spec: { nodeSelector, affinity } }: Pod): string | undefined {
  const [term, ...alternatives] =
    affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms;
  const byName = term?.matchExpressions.find(({ key, operator }) => key === HOSTNAME_LABEL && operator === 'In');
  const isOnlyChoice = alternatives.length === 0 && byName?.values.length === 1;

  return nodeSelector[HOSTNAME_LABEL] ?? (isOnlyChoice ? byName.values[0] : undefined);
}

/** True if the pod has passed the stage that the event is about. `reasons` are those of its containers' states. */
function isOvercome({ reason, message }: WarningEvent, { spec, status }: Pod, reasons: readonly string[]): boolean {
  if (reason === 'FailedScheduling') return spec.nodeName !== undefined;

  const hasImages = status.phase === 'Running' && !reasons.some((one) => one.includes('Image'));
  return hasImages && /failed to pull|ErrImagePull|ImagePullBackOff/i.test(message);
}

/** Adds logs only for system pods, since users' logs may contain anything. */
async function withLog(pod: TroubledPod, { podLog }: KubernetesSource): Promise<TroubledPod> {
  if (pod.node === undefined || !isSystem(pod.name)) return pod;
  return { ...pod, messages: [...pod.messages, ...(await podLog(pod.node, pod.name)).map(({ text }) => text)] };
}
