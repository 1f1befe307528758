/**
 * How a TCP connection to a port fares: what the scan of a subnet asks, and what tells a firewall from a machine that is off or an
 * address that nobody has.
 */
import { connect } from 'node:net';
import type { Clock } from '../../base/system.ts';
import type { PortState } from '../facts/observation.ts';
import type { Dialer } from '../../base/world.ts';

export interface PortProbe {
  /** Never rejects; `filtered` as well when stopped. `timeoutMs` (default one second) is how long no answer is waited for. */
  look(host: string, port: number, signal: AbortSignal, timeoutMs?: number): Promise<PortState>;
}

const PROBE_TIMEOUT_MS = 1_000;

export function createTcpProbe(dialer: Dialer, clock: Clock): PortProbe {
  return {
    look(host, port, signal, timeoutMs = PROBE_TIMEOUT_MS) {
      const address = dialer.dial(host, port);
      if (address === undefined || signal.aborted) return Promise.resolve('filtered');
      return new Promise((resolve) => {
        const socket = connect(address);
        const end = (state: PortState): void => {
          cancel();
          signal.removeEventListener('abort', stop);
          socket.destroy();
          resolve(state);
        };
        const stop = (): void => end('filtered');
        const cancel = clock.setTimer(timeoutMs, stop);
        signal.addEventListener('abort', stop, { once: true });
        socket.once('connect', () => end('open'));
        socket.once('error', (reason: NodeJS.ErrnoException) => end(STATES[reason.code ?? ''] ?? 'filtered'));
      });
    },
  };
}

/** connect(2). A firewall that rejects by ICMP shows as EHOSTUNREACH, one that rejects by TCP reset as ECONNREFUSED. */
const STATES: Readonly<Record<string, PortState>> = {
  ECONNREFUSED: 'refused',
  EHOSTUNREACH: 'no-host',
  EHOSTDOWN: 'no-host',
  ENETUNREACH: 'no-route',
  ENETDOWN: 'no-route',
  EADDRNOTAVAIL: 'no-route',
  EPERM: 'barred',
  EACCES: 'barred',
};
