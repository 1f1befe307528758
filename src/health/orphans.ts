/**
 * Kubernetes keeps some objects after their subject is gone: a deleted Node's pods for a minute, events for an hour, and certificate requests
 * for a day. They describe the past, so checks and rules get these kinds only through this module.
 */
import { messageOf } from '../base/errors.ts';
import type { KubernetesSession } from '../kubernetes/port.ts';
import type { KubernetesFacts } from './evidence.ts';
import type { ObjectEvent, Pod } from '../kubernetes/kinds/pods.ts';
import { listKind } from '../kubernetes/kinds/kind.ts';
import type { Claim } from '../kubernetes/kinds/storage.ts';
import { CERTIFICATE_REQUESTS } from '../kubernetes/kinds/cluster.ts';
import { isBeingDeleted } from '../kubernetes/kinds/fields.ts';
import { lacksPods, type WorkloadObject } from '../kubernetes/kinds/workloads.ts';
import { isNotPermitted } from '../base/not-permitted.ts';

/** True if the pod is bound to a Node that no longer exists. Nothing updates its status. */
export function isOrphanedPod(nodeName: string | undefined, nodes: readonly { readonly name: string }[]): boolean {
  return Boolean(nodeName) && !nodes.some(({ name }) => name === nodeName);
}

export type EventSubject = Pod | WorkloadObject | Claim;

/** True if the event's object is gone or replaced, or now has the pods or the volume that it failed to create. `subjects` are all objects of its kind. */
export function isPastEvent({ reason, involvedObject }: ObjectEvent, subjects: readonly EventSubject[]): boolean {
  const { namespace, name, uid } = involvedObject;
  const subject = subjects.find(({ metadata }) => metadata.name === name && metadata.namespace === namespace);
  if (subject === undefined || isBeingDeleted(subject)) return true;

  // The kubelet reports a static pod under the hash of its manifest, not under the UID of its mirror pod.
  const ids = [subject.metadata.uid, subject.metadata.annotations['kubernetes.io/config.mirror']];
  if (uid !== undefined && !ids.includes(uid)) return true;

  if (isWorkload(subject)) return reason === 'FailedCreate' && !lacksPods(subject);

  return reason === 'ProvisioningFailed' && subject.status.phase === 'Bound';
}

function isWorkload(subject: EventSubject): subject is WorkloadObject {
  return 'template' in subject.spec;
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
): Promise<KubernetesFacts['pendingCertificates']> {
  const requests = await listKind(session.objects, CERTIFICATE_REQUESTS, { signal });
  const oldestFirst = requests.toSorted(
    (left, right) => left.metadata.creationTimestamp - right.metadata.creationTimestamp,
  );
  const newest = new Map<string, string>();

  for (const { metadata, spec, status } of oldestFirst) {
    const [, node] = /^system:node:(.*)/.exec(spec.username) ?? [];
    if (node === undefined || spec.signerName !== SERVING_SIGNER) continue;
    if (status.conditions.length === 0) newest.set(node, metadata.name);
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
    if (isNotPermitted(messageOf(reason))) throw reason;

    return messageOf(reason).includes(NO_SERVING_CERTIFICATE);
  }
}
