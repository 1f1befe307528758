/**
 * The pod eviction subresource (kubernetes/kubernetes pkg/registry/core/pod/storage/eviction.go). The server deletes the pod if its
 * PodDisruptionBudget allows, and otherwise gives the reason.
 */
import { parseStatus } from './exchange.ts';
import type { EvictedPod, EvictionAnswer } from './port.ts';
import type { KubernetesReply, KubernetesRequest } from './transport.ts';

export function evictionRequest({ namespace, name, uid }: EvictedPod): Pick<KubernetesRequest, 'path' | 'body'> {
  return {
    path: `/api/v1/namespaces/${encodeURIComponent(namespace)}/pods/${encodeURIComponent(name)}/eviction`,
    body: JSON.stringify({
      apiVersion: 'policy/v1',
      kind: 'Eviction',
      metadata: { namespace, name },
      deleteOptions: { preconditions: { uid } },
    }),
  };
}

export function parseEviction({ status, body, retryAfterMs }: KubernetesReply): EvictionAnswer {
  if (status < 300) return { kind: 'accepted' };

  const { message, details } = parseStatus(body);
  const { causes, retryAfterSeconds: seconds } = details;
  const why = causes.find((cause) => cause.message)?.message || message || `status ${status}`;
  const pauseMs = seconds === undefined ? retryAfterMs : seconds * 1_000;

  switch (status) {
    // 409: another pod has that name now.
    case 404:
    case 409:
      return { kind: 'gone' };
    // The budget was changed at the same moment.
    case 429:
    case 504:
      return { kind: 'held', why, retryAfterMs: pauseMs };
    default:
      return causes.some(({ reason }) => reason === 'NamespaceTerminating')
        ? { kind: 'gone' }
        : { kind: 'refused', why };
  }
}
