/** Reads how a pod that runs once has fared. */
import type { Pod } from './kinds/pods.ts';
import { conditionOf } from './kinds/fields.ts';

export type PodState =
  | { readonly kind: 'succeeded' }
  | { readonly kind: 'running' }
  /** `why` is the scheduler's or the kubelet's reason, if there is one. */
  | { readonly kind: 'pending'; readonly why: string | undefined }
  /** `why` is the pod's own last message, if it has left one. */
  | { readonly kind: 'failed'; readonly why: string | undefined };

export function podStateOf(pod: Pod): PodState {
  const { phase, containerStatuses } = pod.status;
  if (phase === 'Succeeded') return { kind: 'succeeded' };

  if (phase === 'Failed') {
    const ended = containerStatuses.flatMap(({ state }) => state.terminated ?? []);
    const message = ended.map((state) => state.message?.trim()).find(Boolean) ?? (pod.status.message || undefined);

    return {
      kind: 'failed',
      why: ended.some(({ reason }) => reason === 'OOMKilled') ? 'it ran out of memory' : message,
    };
  }

  const waiting = containerStatuses.map(({ state }) => state.waiting).find((state) => state?.reason !== undefined);
  const scheduled = conditionOf(pod, 'PodScheduled');
  const why =
    waiting?.message ?? waiting?.reason ?? ((scheduled?.status === 'False' && scheduled.message) || undefined);

  return phase === 'Running' && why === undefined ? { kind: 'running' } : { kind: 'pending', why };
}
