/** Finds the pod that tells best why a workload is not ready. */
import { selects } from './label-selector.ts';
import { map, number, objects, text } from './objects.ts';
import type { KubernetesCallOptions, LiveObject, NamespacedName, ObjectServer } from './port.ts';

export interface UnreadyPod extends NamespacedName {
  readonly node: string | undefined;
  /** Completes "the pod is", such as `in state CrashLoopBackOff`. */
  readonly state: string;
  /** What the kubelet or the scheduler says. */
  readonly message: string | undefined;
  /** The container that holds the pod back, if it has run and so has a log. */
  readonly container: string | undefined;
  readonly restarts: number;
  /** The container has exited, and waits for its next start. */
  readonly hasCrashed?: true;
}

export async function unreadyPodOf(
  server: ObjectServer,
  { kind, namespace, name }: NamespacedName & { readonly kind: string },
  options: KubernetesCallOptions,
): Promise<UnreadyPod | undefined> {
  const [workload, pods] = await Promise.all([
    server.get({ apiVersion: 'apps/v1', plural: `${kind.toLowerCase()}s`, namespace, name }, options),
    server.list({ apiVersion: 'v1', plural: 'pods', namespace }, options),
  ]);
  const selector = map(workload ?? {}, 'spec')['selector'];
  return selector === undefined ? undefined : worstPod(pods.filter((pod) => selects(selector, pod)));
}

/** Prefers a pod that restarts, then one with a message, to one that is only starting. */
export function worstPod(pods: readonly LiveObject[]): UnreadyPod | undefined {
  const weight = ({ restarts, message }: UnreadyPod): number => (restarts > 0 ? 2 : Number(message !== undefined));
  return pods
    .flatMap((pod) => unreadyPod(pod) ?? [])
    .toSorted((left, right) => weight(right) - weight(left))
    .at(0);
}

function unreadyPod(pod: LiveObject): UnreadyPod | undefined {
  const { name, namespace = 'default', deletionTimestamp } = pod.metadata;
  const status = map(pod, 'status');
  const conditionOf = (wanted: string) => objects(status['conditions']).find(({ type }) => type === wanted) ?? {};
  const phase = text(status, 'phase') ?? 'Pending';
  const isGone = deletionTimestamp !== undefined || phase === 'Succeeded' || phase === 'Failed';
  if (isGone || conditionOf('Ready')['status'] === 'True') return undefined;

  // The other containers wait for the first init container that has not finished.
  const container =
    [...objects(status['initContainerStatuses']), ...objects(status['containerStatuses'])].find(
      (one) => one['ready'] !== true && map(map(one, 'state'), 'terminated')['exitCode'] !== 0,
    ) ?? {};
  const state = map(container, 'state');
  const cause = objects([state['waiting'], state['terminated']])[0] ?? conditionOf('PodScheduled');
  const restarts = number(container, 'restartCount') ?? 0;
  const hasRun = 'running' in state || 'terminated' in state || restarts > 0;
  const isOutOfMemory = map(map(container, 'lastState'), 'terminated')['reason'] === 'OOMKilled';
  const shown = 'running' in state ? 'running, but not ready' : `in state ${text(cause, 'reason') ?? phase}`;

  return {
    name,
    namespace,
    node: text(map(pod, 'spec'), 'nodeName'),
    state: `${shown}${isOutOfMemory ? ' (last exit: OOMKilled)' : ''}`,
    message: text(cause, 'message') || undefined,
    container: hasRun ? text(container, 'name') : undefined,
    restarts,
    hasCrashed: 'terminated' in state || text(cause, 'reason') === 'CrashLoopBackOff' ? true : undefined,
  };
}
