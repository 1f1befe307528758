/** Identifies the API server at an address by its certificate, which Talos issues separately for each control plane. */
import { isIP } from 'node:net';
import { connect } from 'node:tls';
import { withDeadline, type Clock } from '../base/system.ts';
import type { Dialer } from '../base/world.ts';
import { connectDirectly } from '../base/tunnel.ts';

export interface ServerCertificateInfo {
  /** The SHA-256 of the server's certificate. */
  readonly fingerprint: string;
  /** True if this cluster's CA signed the certificate. */
  readonly isOurs: boolean;
  /** The certificate's subject alternative names. */
  readonly names: readonly string[];
}

/** Opens a new connection on each call. Undefined if no TLS server answers. */
export type InspectServer = (
  host: string,
  port: number,
  signal: AbortSignal,
) => Promise<ServerCertificateInfo | undefined>;

const TIMEOUT_MS = 3_000;

export function createServerInspector(deps: {
  readonly clock: Clock;
  readonly dialer: Dialer;
  readonly caPem: string;
}): InspectServer {
  return async (host, port, signal) => {
    const target = deps.dialer.dial(host, port);
    if (target === undefined) return undefined;

    using deadline = withDeadline(deps.clock, TIMEOUT_MS, signal);
    const connecting =
      deps.dialer.proxies?.connect(target, deadline.signal) ?? connectDirectly(target, deadline.signal);
    const plain = await connecting.catch(() => undefined);
    if (plain === undefined) return undefined;

    return await new Promise<ServerCertificateInfo | undefined>((resolve) => {
      const socket = connect({
        socket: plain,
        ca: deps.caPem,
        servername: isIP(host) === 0 ? host : '',
        // Accept any certificate: the goal is to inspect it, and no data is sent.
        rejectUnauthorized: false,
        checkServerIdentity: () => undefined,
      });
      const end = (info?: ServerCertificateInfo): void => {
        resolve(info);
        socket.destroy();
      };
      deadline.signal.addEventListener('abort', () => end(), { once: true });
      socket.once('error', () => end());
      socket.once('close', () => end());
      socket.once('secureConnect', () => {
        const { fingerprint256, subjectaltname = '' } = socket.getPeerCertificate();
        const names = subjectaltname.split(', ').map((name) => name.replace(/^[^:]*:/, ''));
        end({ fingerprint: fingerprint256, isOurs: socket.authorized, names });
      });
    });
  };
}
