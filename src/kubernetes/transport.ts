/** The transport carries a request to the API server. The session handles paths, parsing and errors for all transports. */
import type { KubernetesCredentials, KubernetesTarget } from './port.ts';

export interface KubernetesReply {
  readonly status: number;
  readonly body: string;
  /** The `Retry-After` header. */
  readonly retryAfterMs?: number;
}

export interface KubernetesRequest {
  readonly method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';
  readonly path: string;
  /** The request body, as JSON. */
  readonly body?: string;
  /** Default: `application/json`. For a PATCH it selects the patch type. */
  readonly contentType?: string;
  /** The value of an Upgrade header. */
  readonly upgrade?: string;
}

/** The accepted statuses and how to parse the reply. Any other status is an error. */
export interface ExpectedReply<T> {
  readonly statuses: readonly number[];
  read(reply: KubernetesReply): T;
}

export interface KubernetesTransport {
  /**
   * Rejects with a Node.js error, or with the signal's reason. Calls `onProgress`, which restarts the deadline, when the request gets its socket
   * and whenever data arrives.
   */
  send(request: KubernetesRequest, signal: AbortSignal, onProgress: () => void): Promise<KubernetesReply>;
  close(): void;
}

export type OpenTransport = (target: KubernetesTarget, credentials: KubernetesCredentials) => KubernetesTransport;
