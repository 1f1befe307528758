/** Finds the pod that tells best why a workload is not ready. */
import { selects } from './label-selector.ts';
import type { KubernetesCallOptions, NamespacedName, ObjectServer } from './port.ts';
import { PODS, isActive, type Pod } from './kinds/pods.ts';
import { getKind, listKind } from './kinds/kind.ts';
import { conditionOf } from './kinds/fields.ts';
import { DAEMON_SETS, DEPLOYMENTS, STATEFUL_SETS } from './kinds/workloads.ts';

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
  const declared = { DaemonSet: DAEMON_SETS, StatefulSet: STATEFUL_SETS }[kind] ?? DEPLOYMENTS;
  const [workload, pods] = await Promise.all([
    getKind(server, declared, { namespace, name }, options),
    listKind(server, PODS, options, { namespace }),
  ]);

  return workload && worstPod(pods.filter((pod) => selects(workload.spec.selector, pod)));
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
