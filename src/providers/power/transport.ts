/** All I/O of the power methods. A simulation replaces it, so that a rehearsal sends no packet and runs no program. */
import type { Clock } from '../../base/system.ts';

export interface PowerTransport {
  /** Rejects with `identity-mismatch` before it sends anything to a server that is not trusted. */
  http(request: HttpRequest, signal: AbortSignal): Promise<HttpReply>;
  /** Runs a program, with the variables in `env` added to its environment. */
  run(command: readonly string[], env: Readonly<Record<string, string>>, signal: AbortSignal): Promise<ProgramResult>;
  /** Sends a UDP packet to port 9 of the address, and broadcasts it on the local network that contains the address. */
  broadcast(packet: Uint8Array, address: string | undefined): Promise<void>;
}

export interface HttpRequest {
  readonly host: string;
  readonly port: number;
  /** How to verify the server's TLS certificate. If absent, the request uses plain HTTP. */
  readonly tls?: Trust;
  readonly method: string;
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string;
}

/** How to verify the server. With no field set, the system's CAs are used. */
export interface Trust {
  readonly fingerprint?: string;
  readonly caPem?: string;
  readonly isInsecure?: boolean;
  /** If true, allows outdated TLS. Old Intel AMT firmware supports neither secure renegotiation nor TLS 1.2. */
  readonly isLegacy?: boolean;
}

export interface HttpReply {
  readonly status: number;
  /** The response headers, keyed by lower-case name. */
  readonly headers: Readonly<Record<string, string | undefined>>;
  readonly body: string;
}

export interface ProgramResult {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

export interface Login {
  readonly username: string;
  readonly password: string;
}

/** A method's dependencies for talking to its device. Secrets and files are read at the first call. */
export interface DeviceAccess {
  readonly wire: PowerTransport;
  readonly clock: Clock;
  readonly login: () => Promise<Login | undefined>;
  readonly trust: () => Promise<Trust>;
}
