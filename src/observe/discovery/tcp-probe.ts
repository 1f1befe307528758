/** Probes a TCP port. Used to scan subnets, and to tell a firewall from a powered-off machine or an unused address. */
import { once } from 'node:events';
import { connect as connectTls } from 'node:tls';
import { withDeadline, type Clock } from '../../base/system.ts';
import type { PortState } from '../facts/port-state.ts';
import type { Dialer, ProxyRoutes, SocketAddress } from '../../base/world.ts';
import { ProxyError } from '../../base/proxy-routes.ts';
import { fieldsOf } from '../../base/record.ts';
import { NETWORK_LIMITS_MS } from '../../base/network-policy.ts';
import { connectDirectly } from '../../base/tunnel.ts';

export interface PortProbe {
  /** Probes the port. Never rejects: returns `filtered` on abort, or after `timeoutMs` without an answer. The default outlasts a lost packet. */
  look(host: string, port: number, signal: AbortSignal, timeoutMs?: number): Promise<PortState>;
}

export function createTcpProbe(dialer: Dialer, clock: Clock): PortProbe {
  const routes = dialer.proxies ?? { connect: connectDirectly, usedFor: () => undefined };
  return {
    async look(host, port, signal, timeoutMs = NETWORK_LIMITS_MS.probe) {
      const address = dialer.dial(host, port);
      if (address === undefined || signal.aborted) return 'filtered';

      // Triple the timeout behind a proxy, since opening a tunnel takes several round trips.
      using deadline = withDeadline(clock, timeoutMs * (routes.usedFor(address) === undefined ? 1 : 3), signal);
      return await routedState(routes, address, deadline.signal);
    },
  };
}

/** Some proxies accept a tunnel before they connect, so behind a proxy only a TLS reply proves that the port is open. */
async function routedState(proxies: ProxyRoutes, address: SocketAddress, signal: AbortSignal): Promise<PortState> {
  try {
    const socket = await proxies.connect(address, signal);
    if (proxies.usedFor(address) !== undefined) {
      const secure = connectTls({ socket, rejectUnauthorized: false }).on('error', () => undefined);
      await once(secure, 'secureConnect', { signal }).finally(() => secure.destroy());
    }

    socket.destroy();
    return 'open';
  } catch (reason) {
    // A SOCKS5 proxy distinguishes a refused connection (reply 5) from an unreachable host (reply 4). An HTTP proxy does not.
    if (reason instanceof ProxyError && reason.why.endsWith('ConnectionRefused')) return 'refused';
    if (reason instanceof ProxyError && reason.why.endsWith('HostUnreachable')) return 'no-host';
    const code = String(fieldsOf(reason instanceof ProxyError ? reason.cause : reason)['code']);
    return code.startsWith('ERR_SSL') ? 'open' : (STATES[code] ?? 'filtered');
  }
}

/** Maps connect(2) errors to port states. A firewall's ICMP rejection gives EHOSTUNREACH, and its TCP reset gives ECONNREFUSED. */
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
