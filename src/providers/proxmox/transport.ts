/** How a request reaches the Proxmox server. The session handles paths, response schemas and errors for all transports. */
import type { ProxmoxTarget } from './port.ts';

export interface ProxmoxRequest {
  readonly method: 'GET' | 'POST' | 'PUT' | 'DELETE';
  /** Below `/api2/json`, with its query. */
  readonly path: string;
  /** `application/x-www-form-urlencoded` */
  readonly form?: string;
}

export interface ProxmoxReply {
  readonly status: number;
  /** The HTTP reason phrase, which carries Proxmox' error text. */
  readonly reason: string;
  readonly body: string;
}

export interface ProxmoxTransport {
  /** Rejects with Node's own errors, or with the signal's reason. */
  send(request: ProxmoxRequest, signal: AbortSignal): Promise<ProxmoxReply>;
}

export type OpenTransport = (target: ProxmoxTarget, token: string) => ProxmoxTransport;
