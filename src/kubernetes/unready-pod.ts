/** Finds the pod that tells best why a workload is not ready. */
import { selects } from './label-selector.ts';
import { map } from './objects.ts';
import type { KubernetesCallOptions, NamespacedName, ObjectServer } from './port.ts';
import { PODS, isActive, type Pod } from './kinds/pods.ts';
import { listKind } from './kinds/kind.ts';
import { conditionOf, labelSelector } from './kinds/fields.ts';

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
    listKind(server, PODS, options, { namespace }),
  ]);
  const selector = labelSelector().parse(map(workload ?? {}, 'spec')['selector']);

  return selector && worstPod(pods.filter((pod) => selects(selector, pod)));
}

/** Prefers a pod that restarts, then one with a message, to one that is only starting. */
export function worstPod(pods: readonly Pod[]): UnreadyPod | undefined {
  const weight = ({ restarts, message }: UnreadyPod): number => (restarts > 0 ? 2 : Number(message !== undefined));
  return pods
    .flatMap((pod) => unreadyPod(pod) ?? [])
    .toSorted((left, right) => weight(right) - weight(left))
    .at(0);
}

function unreadyPod(pod: Pod): UnreadyPod | undefined {
  const { metadata, spec, status } = pod;
  if (!isActive(pod) || conditionOf(pod, 'Ready')?.status === 'True') return undefined;

  // The other containers wait for the first init container that has not finished.
  const container = [...status.initContainerStatuses, ...status.containerStatuses].find(
    ({ ready, state }) => !ready && state.terminated?.exitCode !== 0,
  );
  const { running, waiting, terminated } = container?.state ?? {};
  const cause = waiting ?? terminated ?? conditionOf(pod, 'PodScheduled');
  const restarts = container?.restartCount ?? 0;
  const hasRun = (running ?? terminated) !== undefined || restarts > 0;

  const isOutOfMemory = container?.lastState.terminated?.reason === 'OOMKilled';
  const shown = running ? 'running, but not ready' : `in state ${cause?.reason || status.phase || 'Pending'}`;

  return {
    name: metadata.name,
    namespace: metadata.namespace ?? 'default',
    node: spec.nodeName,
    state: `${shown}${isOutOfMemory ? ' (last exit: OOMKilled)' : ''}`,
    message: cause?.message || undefined,
    container: hasRun ? container?.name : undefined,
    restarts,
    hasCrashed: terminated !== undefined || cause?.reason === 'CrashLoopBackOff' || undefined,
  };
}

/** Why a DaemonSet is not ready although none of its pods is unready. */
export const RUNS_NOWHERE = 'no node can run its pods';
