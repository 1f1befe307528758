/** Reads how a pod that runs once has fared. */
import { map, objects, text } from './objects.ts';
import type { LiveObject } from './port.ts';

export type PodState =
  | { readonly kind: 'succeeded' }
  | { readonly kind: 'running' }
  /** `why` is the scheduler's or the kubelet's reason, if there is one. */
  | { readonly kind: 'pending'; readonly why: string | undefined }
  /** `why` is the pod's own last message, if it has left one. */
  | { readonly kind: 'failed'; readonly why: string | undefined };

export function podStateOf(pod: LiveObject): PodState {
  const status = map(pod, 'status');
  const phase = text(status, 'phase');
  const containers = objects(status['containerStatuses']).map((container) => map(container, 'state'));
  if (phase === 'Succeeded') return { kind: 'succeeded' };

  if (phase === 'Failed') {
    const ended = containers.map((state) => map(state, 'terminated'));
    const message = ended.map((state) => text(state, 'message')?.trim()).find(Boolean);
    const isOutOfMemory = ended.some((state) => text(state, 'reason') === 'OOMKilled');

    return { kind: 'failed', why: isOutOfMemory ? 'it ran out of memory' : (message ?? text(status, 'message')) };
  }

  const waiting = containers.map((state) => map(state, 'waiting')).find((state) => text(state, 'reason') !== undefined);
  const unscheduled = objects(status['conditions']).find(
    ({ type, status: is }) => type === 'PodScheduled' && is === 'False',
  );
  const why = text(waiting ?? {}, 'message') ?? text(waiting ?? {}, 'reason') ?? text(unscheduled ?? {}, 'message');

  return phase === 'Running' && why === undefined ? { kind: 'running' } : { kind: 'pending', why };
}
