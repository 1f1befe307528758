/** Reads failing pods, warning events and exhausted disruption budgets from Kubernetes. */
import type { LiveObject } from '../../kubernetes/port.ts';
import { listAt, textAt, textsAt, valueAt } from '../../talos/effective/accessors.ts';
import type { KubernetesEvidence, LogLine, TroubledPod, WarningEvent } from '../evidence.ts';
import { isSystem, STARTING_MS } from '../object-facts.ts';
import type { List, Plural } from './lists.ts';
import { conditionOf, nameOf, startedAt, timeAt } from './object-fields.ts';
import { emptyOnFailure, type KubernetesReading } from './system-workloads.ts';

export interface KubernetesSource extends KubernetesReading {
  readonly now: number;
  readonly list: List;
  /** Reads the tail of a pod's log from its node, which works even if the API server cannot reach the kubelet. */
  readonly podLog: (node: string, pod: string) => Promise<readonly LogLine[]>;
}

const RECENT_MS = 5 * 60_000;
const MAX_PODS = 200;

export async function readKubernetes(
  source: KubernetesSource,
): Promise<Pick<KubernetesEvidence, 'pods' | 'events' | 'tightBudgets'>> {
  const { now } = source;
  const list = (plural: Plural): Promise<readonly LiveObject[]> => emptyOnFailure(source, plural, source.list(plural));
  const [pods, events, budgets] = await Promise.all([list('pods'), list('events'), list('poddisruptionbudgets')]);
  const warnings = events.flatMap((event) => {
    const warning = warningOf(event, now);
    return warning === undefined ? [] : { ...warning, provisionerNamespace: provisionerNamespaceOf(event, pods) };
  });
  const troubled = pods.flatMap((pod) => toTroubledPod(pod, warnings, now) ?? []).slice(0, MAX_PODS);

  return {
    pods: await Promise.all(troubled.map((pod) => withLog(pod, source))),
    events: warnings,
    tightBudgets: budgets.filter(allowsNoDisruption).map(nameOf),
  };
}

/** A provisioner signs its events as DRIVER_POD_ID. */
function provisionerNamespaceOf(event: LiveObject, pods: readonly LiveObject[]): string | undefined {
  if (textAt(event, 'involvedObject', 'kind') !== 'PersistentVolumeClaim') return undefined;

  const [, name] = textAt(event, 'source', 'component')?.split('_') ?? [];
  return pods.find(({ metadata }) => metadata.name === name)?.metadata.namespace;
}

export function warningOf(event: LiveObject, now: number): WarningEvent | undefined {
  const time =
    textAt(event, 'series', 'lastObservedTime') ?? textAt(event, 'lastTimestamp') ?? textAt(event, 'eventTime');
  if (textAt(event, 'type') !== 'Warning' || now - Date.parse(time ?? '') > RECENT_MS) return undefined;

  const [kind, namespace, name] = ['kind', 'namespace', 'name'].map((key) => textAt(event, 'involvedObject', key));
  return {
    object: `${kind} ${namespace ? `${namespace}/` : ''}${name}`,
    reason: textAt(event, 'reason') ?? '',
    message: textAt(event, 'message') ?? '',
    node: textAt(event, 'source', 'host'),
  };
}

const STARTING = /^(Pending|Running|ContainerCreating|PodInitializing)$/;

export function toTroubledPod(
  pod: LiveObject,
  warnings: readonly WarningEvent[],
  now: number,
): TroubledPod | undefined {
  const phase = textAt(pod, 'status', 'phase') ?? '';
  const conditions = listAt(pod, 'status', 'conditions');
  const unmet = conditions.filter((condition) => textAt(condition, 'status') === 'False');
  const hasEnded = phase === 'Succeeded' || phase === 'Failed' || pod.metadata['deletionTimestamp'] !== undefined;
  if (hasEnded || (phase === 'Running' && unmet.length === 0)) return undefined;

  const containers = ['initContainerStatuses', 'containerStatuses'].flatMap((key) => listAt(pod, 'status', key));
  const stopped = containers.filter((container) => valueAt(container, 'ready') !== true);
  const states = [
    ...stopped.flatMap((container) => [
      valueAt(container, 'state', 'waiting'),
      valueAt(container, 'state', 'terminated'),
      valueAt(container, 'lastState', 'terminated'),
    ]),
    ...unmet.filter((condition) => textAt(condition, 'type') === 'PodScheduled'),
  ];
  const reasons = states.flatMap((state) => textAt(state, 'reason') ?? []);
  const reason = reasons.find((one) => one === 'OOMKilled') ?? reasons[0] ?? phase;
  const name = nameOf(pod);
  const events = warnings
    .filter((event) => event.object === `Pod ${name}` && !isOvercome(event, pod, reasons))
    .map(({ message }) => message);
  const isNew = now - Date.parse(textAt(pod.metadata, 'creationTimestamp') ?? '') < STARTING_MS;
  if (isNew && STARTING.test(reason) && (phase === 'Running' || events.length === 0)) return undefined;

  const messages = [...new Set([...states.flatMap((state) => textAt(state, 'message') ?? []), ...events])];
  const since = Math.max(timeAt(conditionOf(pod, 'Ready'), 'lastTransitionTime'), startedAt(pod));

  return {
    name,
    unreadyMs: since > 0 ? now - since : undefined,
    node: textAt(pod, 'spec', 'nodeName'),
    selectedNode: reason === 'Unschedulable' ? selectedNodeOf(pod) : undefined,
    reason,
    messages,
  };
}

const HOSTNAME_LABEL = 'kubernetes.io/hostname';

/** The host name in the pod's `nodeSelector`, or the only one that its required affinity allows. */
function selectedNodeOf(pod: LiveObject): string | undefined {
  const affinity = valueAt(pod, 'spec', 'affinity', 'nodeAffinity', 'requiredDuringSchedulingIgnoredDuringExecution');
  const [term, ...alternatives] = listAt(affinity, 'nodeSelectorTerms');
  const byName = listAt(term, 'matchExpressions').find(
    (one) => textAt(one, 'key') === HOSTNAME_LABEL && textAt(one, 'operator') === 'In',
  );
  const [name, ...others] = textsAt(byName, 'values');
  const ofAffinity = alternatives.length + others.length === 0 ? name : undefined;

  return textAt(pod, 'spec', 'nodeSelector', HOSTNAME_LABEL) ?? ofAffinity;
}

/** True if the pod has passed the stage that the event is about. `reasons` are those of its containers' states. */
function isOvercome({ reason, message }: WarningEvent, pod: LiveObject, reasons: readonly string[]): boolean {
  if (reason === 'FailedScheduling') return textAt(pod, 'spec', 'nodeName') !== undefined;
  const hasImages = textAt(pod, 'status', 'phase') === 'Running' && !reasons.some((one) => one.includes('Image'));
  return hasImages && /failed to pull|ErrImagePull|ImagePullBackOff/i.test(message);
}

/** Adds logs only for system pods, since users' logs may contain anything. */
async function withLog(pod: TroubledPod, { podLog }: KubernetesSource): Promise<TroubledPod> {
  if (pod.node === undefined || !isSystem(pod.name)) return pod;
  return { ...pod, messages: [...pod.messages, ...(await podLog(pod.node, pod.name)).map(({ text }) => text)] };
}

function allowsNoDisruption(budget: LiveObject): boolean {
  return valueAt(budget, 'status', 'disruptionsAllowed') === 0 && Number(valueAt(budget, 'status', 'expectedPods')) > 0;
}
