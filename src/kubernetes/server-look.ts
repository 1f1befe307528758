/** Finds which API server answers at an address, by its certificate: Talos makes another one for each control plane. */
import { isIP } from 'node:net';
import { connect } from 'node:tls';
import { withDeadline, type Clock } from '../base/system.ts';
import type { Dialer } from '../base/world.ts';

export interface ServerLook {
  /** SHA-256 of its certificate. */
  readonly fingerprint: string;
  /** Signed by the authority of this cluster. */
  readonly isOurs: boolean;
  /** The names and addresses that it is for. */
  readonly names: readonly string[];
}

/** Over a new connection each time; undefined when no TLS server answers. */
export type LookAtServer = (host: string, port: number, signal: AbortSignal) => Promise<ServerLook | undefined>;

const PATIENCE_MS = 3_000;

export function createServerLook(parts: {
  readonly clock: Clock;
  readonly dialer: Dialer;
  readonly caPem: string;
}): LookAtServer {
  return async (host, port, signal) => {
    const target = parts.dialer.dial(host, port);
    if (target === undefined) return undefined;
    const deadline = withDeadline(parts.clock, PATIENCE_MS, signal);
    try {
      const tunnel = await parts.dialer.proxies?.connect(target, deadline.signal).catch(() => null);
      if (tunnel === null) return undefined;
      return await new Promise<ServerLook | undefined>((resolve) => {
        const socket = connect({
          ...(tunnel === undefined ? target : { socket: tunnel }),
          ca: parts.caPem,
          servername: isIP(host) === 0 ? host : '',
          // Nothing is sent: whose it is, is what is asked here.
          rejectUnauthorized: false,
          checkServerIdentity: () => undefined,
        });
        const end = (look?: ServerLook): void => {
          resolve(look);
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
    } finally {
      deadline.dispose();
    }
  };
}
