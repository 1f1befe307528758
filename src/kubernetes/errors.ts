/** Translates Kubernetes API failures into Ichor's error codes. */
import { IchorError, messageOf, type IchorErrorCode, ReplyError } from '../base/errors.ts';
import { DeadlineExceeded } from '../base/system.ts';
import type { KubernetesReply } from './transport.ts';
import { clipText } from '../base/clip-text.ts';
import { NOT_PERMITTED } from '../base/not-permitted.ts';

export interface KubernetesCall {
  /** The server's host and port, such as `10.0.4.101:6443`. */
  readonly server: string;
  /** The method and path, such as `GET /version`. */
  readonly call: string;
  readonly signal: AbortSignal;
}

export function kubernetesErrorFrom(reason: unknown, call: KubernetesCall): IchorError {
  if (reason instanceof IchorError) return reason;
  const { code, why, hint } = classify(reason, call.signal);
  return new IchorError(code, `Kubernetes API at ${call.server}: ${call.call} failed: ${why}`, {
    cause: reason,
    hint,
  });
}

/** Builds the error for an unsuccessful reply, using the `message` of its Status object. */
export function errorOfReply(reply: KubernetesReply, call: Omit<KubernetesCall, 'signal'>): IchorError {
  const { code, hint } = classifyStatus(reply.status);
  const text = statusMessage(reply.body);
  return new ReplyError(code, `Kubernetes API at ${call.server}: ${call.call} answered ${reply.status}: ${text}`, {
    reply: { status: reply.status, text },
    hint,
  });
}

/** Builds the error for a 401 or 403 to limited credentials. Only the 403 is expected: a 401 means that they no longer work at all. */
export function errorOfRefusal(reply: KubernetesReply, call: Omit<KubernetesCall, 'signal'>): IchorError {
  const { status } = reply;
  const text = statusMessage(reply.body);
  const message =
    status === 403
      ? `${call.call} is ${NOT_PERMITTED}`
      : `Kubernetes API at ${call.server} does not accept the kubeconfig (${status}): its token or certificate has expired or was revoked`;

  return new ReplyError('permission-denied', message, { reply: { status, text } });
}

/** The answer, or `otherwise` when the call fails with one of these codes. */
export async function catchCodes<T, U>(
  codes: readonly IchorErrorCode[],
  answer: Promise<T>,
  otherwise: U,
): Promise<T | U> {
  try {
    return await answer;
  } catch (reason) {
    if (reason instanceof IchorError && codes.includes(reason.code)) return otherwise;
    throw reason;
  }
}

interface Verdict {
  readonly code: IchorErrorCode;
  readonly why: string;
  readonly hint?: string;
}

function classify(reason: unknown, signal: AbortSignal): Verdict {
  if (signal.aborted) {
    if (signal.reason instanceof DeadlineExceeded) return { code: 'deadline', why: signal.reason.message };
    return { code: 'interrupted', why: 'stopped by the caller' };
  }
  const code = reason instanceof Error && 'code' in reason && typeof reason.code === 'string' ? reason.code : '';
  return { ...classifyNodeError(code), why: messageOf(reason) };
}

function classifyNodeError(code: string): Omit<Verdict, 'why'> {
  switch (code) {
    // The client rejected the server's certificate: another cluster answers, or the clocks differ.
    case 'UNABLE_TO_VERIFY_LEAF_SIGNATURE':
    case 'UNABLE_TO_GET_ISSUER_CERT':
    case 'UNABLE_TO_GET_ISSUER_CERT_LOCALLY':
    case 'SELF_SIGNED_CERT_IN_CHAIN':
    case 'DEPTH_ZERO_SELF_SIGNED_CERT':
    case 'CERT_SIGNATURE_FAILURE':
    case 'ERR_TLS_CERT_ALTNAME_INVALID':
      return {
        code: 'identity-mismatch',
        hint: "Another cluster answers at this address, or the address is missing from the API server's certificate (`certSANs`).",
      };
    case 'CERT_HAS_EXPIRED':
    case 'CERT_NOT_YET_VALID':
      return { code: 'failed', hint: "Compare this computer's clock with the nodes'." };
    default:
      return { code: 'unreachable' };
  }
}

function classifyStatus(status: number): { readonly code: IchorErrorCode; readonly hint?: string } {
  // The API server completes the handshake with any client certificate, then answers 401 to a foreign one.
  if (status === 401 || status === 403)
    return {
      code: 'permission-denied',
      hint: 'The client certificate is not accepted as an administrator: was the cluster created with a different secrets bundle?',
    };

  if (status === 404) return { code: 'not-found' };
  // The object was created or changed since it was read.
  if (status === 409) return { code: 'world-moved' };

  // 429 and 5xx mean that the server is temporarily unavailable, for example while etcd has no leader.
  return { code: status === 429 || status >= 500 ? 'unreachable' : 'failed' };
}

function statusMessage(body: string): string {
  try {
    const value: unknown = JSON.parse(body);
    if (typeof value === 'object' && value !== null && 'message' in value && typeof value.message === 'string')
      return value.message;
  } catch {
    // The body is plain text, as from `/readyz` or a proxy.
  }

  const failing = body.split('\n').filter((line) => line.startsWith('[-]'));
  return clipText(failing.length > 0 ? failing.join('; ') : body, 300).trim() || '(no text)';
}
