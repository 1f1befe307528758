/**
 * Kubernetes keeps some objects after their subject is gone: a deleted Node's pods for a minute, events for an hour, and certificate requests
 * for a day. They describe the past, so checks and rules get these kinds only through this module.
 */
import { messageOf } from '../base/errors.ts';
import type { KubernetesSession, LiveObject } from '../kubernetes/port.ts';
import { listAt, textAt } from '../talos/effective/accessors.ts';
import type { KubernetesEvidence } from './evidence.ts';
import { lacksPods, timeAt } from './gather/object-fields.ts';

/** True if the pod is bound to a Node that no longer exists. Nothing updates its status. */
export function isOrphanedPod(nodeName: string | undefined, nodes: readonly { readonly name: string }[]): boolean {
  return Boolean(nodeName) && !nodes.some(({ name }) => name === nodeName);
}

/** True if the event's object is gone or replaced, or now has the pods or the volume that it failed to create. `subjects` are all objects of its kind. */
export function isPastEvent(event: LiveObject, subjects: readonly LiveObject[]): boolean {
  const about = (key: string): string | undefined => textAt(event, 'involvedObject', key);
  const subject = subjects.find(
    ({ metadata }) => metadata.name === about('name') && metadata.namespace === about('namespace'),
  );
  if (subject === undefined || subject.metadata['deletionTimestamp'] !== undefined) return true;

  // The kubelet reports a static pod under the hash of its manifest, not under the UID of its mirror pod.
  const ids = [subject.metadata.uid, subject.metadata.annotations?.['kubernetes.io/config.mirror']];
  if (about('uid') !== undefined && !ids.includes(about('uid'))) return true;
  if (textAt(event, 'reason') === 'ProvisioningFailed') return textAt(subject, 'status', 'phase') === 'Bound';

  return textAt(event, 'reason') === 'FailedCreate' && !lacksPods(subject);
}

const SERVING_SIGNER = 'kubernetes.io/kubelet-serving';
const KUBELET_MS = 5_000;

/**
 * The newest unanswered request of each kubelet that lacks its serving certificate. Like Talos' diagnostic `kubelet-csr`, it takes the kubelet's
 * failed TLS handshake as the proof. No kubelet is called unless it has such a request.
 */
export async function readAwaitedCertificates(
  session: KubernetesSession,
  signal: AbortSignal,
  silentNodes: readonly string[] = [],
): Promise<KubernetesEvidence['pendingCertificates']> {
  const requests = await session.objects.list(
    { apiVersion: 'certificates.k8s.io/v1', plural: 'certificatesigningrequests' },
    { signal },
  );
  const createdAt = ({ metadata }: LiveObject): number => timeAt(metadata, 'creationTimestamp');
  const newest = new Map<string, string>();

  for (const request of requests.toSorted((left, right) => createdAt(left) - createdAt(right))) {
    const [, node] = /^system:node:(.*)/.exec(textAt(request, 'spec', 'username') ?? '') ?? [];
    if (node === undefined || textAt(request, 'spec', 'signerName') !== SERVING_SIGNER) continue;
    if (listAt(request, 'status', 'conditions').length === 0) newest.set(node, request.metadata.name);
    else newest.delete(node);
  }

  for (const node of silentNodes) newest.delete(node);
  const answers = [...newest].map(async ([node, name]) =>
    (await lacksCertificate(session, node, signal)) ? [{ name, signer: SERVING_SIGNER, node }] : [],
  );

  return (await Promise.all(answers)).flat();
}

/** What the API server says of a kubelet whose certificate is not approved yet. */
export const NO_SERVING_CERTIFICATE = 'tls: internal error';

async function lacksCertificate(session: KubernetesSession, node: string, signal: AbortSignal): Promise<boolean> {
  try {
    await session.kubeletHealthy(node, { signal, timeoutMs: KUBELET_MS });
    return false;
  } catch (reason) {
    signal.throwIfAborted();
    return messageOf(reason).includes(NO_SERVING_CERTIFICATE);
  }
}
