/**
 * Chooses between a direct connection and the proxy for a cluster's APIs. `HTTPS_PROXY` is often set only for downloads, so the direct attempt
 * gets a head start. `ICHOR_PROXY` forces the route.
 */
import type { Socket } from 'node:net';
import { IchorError, messageOf } from './errors.ts';
import { isExempt, proxyVariable } from './proxy.ts';
import type { Clock } from './system.ts';
import { connectDirectly, tunnelProxy, type TunnelProxy } from './tunnel.ts';
import { directDialer, socketKey, type Dialer, type ProxyRoutes, type SocketAddress } from './world.ts';

type Environment = Readonly<Record<string, string | undefined>>;

const HEAD_START_MS = 250;
/** How long the direct attempt continues after the proxy has answered. Shorter than a call's deadline, so that the error names the proxy. */
const GRACE_MS = 2_250;

/**
 * The address was reached neither directly nor through the proxy. `cause` is the direct attempt's error, unless the proxy is known to be the
 * right route.
 */
export class ProxyError extends IchorError {
  /** A message fragment that says which proxy was tried and how it answered. */
  readonly why: string;

  constructor({ host, port }: SocketAddress, why: string, cause?: unknown) {
    super('unreachable', `${socketKey(host, port)} is not reachable (${why})`, {
      cause,
      hint: 'Check the machine, and the proxy in ICHOR_PROXY or HTTPS_PROXY. To bypass the proxy, list the address in NO_PROXY.',
    });
    this.why = why;
  }
}

/** Returns a dialer for the real network that honours the proxy environment variables. Throws only if `ICHOR_PROXY` is invalid. */
export function networkDialer(
  env: Environment,
  clock: Clock,
  direct: typeof connectDirectly = connectDirectly,
): Dialer {
  const forced = (env['ICHOR_PROXY'] ?? '').trim();
  if (forced === 'direct' || forced + proxyVariable(env, 'HTTPS_PROXY') === '') return directDialer;
  return {
    ...directDialer,
    proxies: new Routes({ env, clock, direct, forced: forced === '' ? undefined : tunnelProxy('ICHOR_PROXY', forced) }),
  };
}

interface RouteDependencies {
  readonly env: Environment;
  readonly clock: Clock;
  readonly direct: typeof connectDirectly;
  readonly forced: TunnelProxy | undefined;
}

class Routes implements ProxyRoutes {
  readonly #deps: RouteDependencies;
  /**
   * Networks in which a host has answered directly. They bypass the proxy, which would otherwise be asked for every scanned address and every
   * rebooting node.
   */
  readonly #directNetworks = new Set<string>();
  /** Maps each address that was reached through the proxy to the proxy's URL. */
  readonly #tunnelled = new Map<string, string>();

  constructor(deps: RouteDependencies) {
    this.#deps = deps;
  }

  usedFor({ host, port }: SocketAddress): string | undefined {
    return this.#tunnelled.get(socketKey(host, port));
  }

  async connect(address: SocketAddress, signal: AbortSignal): Promise<Socket> {
    const { env, direct, forced } = this.#deps;
    const isDirect = this.#directNetworks.has(networkOf(address)) && this.usedFor(address) === undefined;
    if (isDirect || isExempt(env, new URL(`https://${socketKey(address.host, address.port)}`)))
      return direct(address, signal);
    return forced === undefined ? this.#race(address, signal) : this.#tunnel(address, signal);
  }

  async #tunnel(address: SocketAddress, signal: AbortSignal): Promise<Socket> {
    let proxy = this.#deps.forced;
    try {
      signal.throwIfAborted();
      proxy ??= tunnelProxy('HTTPS_PROXY', proxyVariable(this.#deps.env, 'HTTPS_PROXY'));
      const socket = await proxy.open(address, signal);
      this.#tunnelled.set(socketKey(address.host, address.port), proxy.url);
      return socket;
    } catch (reason) {
      const why = signal.aborted ? 'no answer' : messageOf(reason);
      throw new ProxyError(address, proxy === undefined ? why : `proxy ${proxy.origin}: ${why}`);
    }
  }

  async #race(address: SocketAddress, signal: AbortSignal): Promise<Socket> {
    const { clock } = this.#deps;
    const directEnd = new AbortController();
    const tunnelEnd = new AbortController();
    const stop = (): void => [directEnd, tunnelEnd].forEach((end) => end.abort());
    signal.throwIfAborted();
    signal.addEventListener('abort', stop, { once: true });
    const direct = this.#deps.direct(address, directEnd.signal).then((socket) => {
      tunnelEnd.abort();
      this.#directNetworks.add(networkOf(address));
      this.#tunnelled.delete(socketKey(address.host, address.port));
      return socket;
    });
    const afterDirectOr = (ms: number): Promise<unknown> =>
      new Promise((resolve) => {
        const cancel = clock.setTimer(ms, () => resolve(undefined));
        void direct.finally(cancel).then(resolve, resolve);
      });

    // Some proxies accept every tunnel and then close it. So a slow direct attempt continues, and if it succeeds, the next connection is
    // direct.
    const tunnel = afterDirectOr(HEAD_START_MS)
      .then(() => this.#tunnel(address, tunnelEnd.signal))
      .finally(() => void afterDirectOr(GRACE_MS).then(() => directEnd.abort()));

    try {
      const first = await Promise.any([direct, tunnel]);
      for (const attempt of [direct, tunnel])
        void attempt.then(
          (socket) => socket === first || socket.destroy(),
          () => undefined,
        );

      return first;
    } catch (reason) {
      const [ofDirect, ofTunnel]: readonly unknown[] = reason instanceof AggregateError ? reason.errors : [];
      throw ofTunnel instanceof ProxyError && this.#tunnelled.size === 0
        ? new ProxyError(address, ofTunnel.why, ofDirect)
        : ofTunnel;
    } finally {
      signal.removeEventListener('abort', stop);
    }
  }
}

/** Builds a map key from the port and the /24 (or the host, if not IPv4). The port is included because firewalls filter by port. */
function networkOf({ host, port }: SocketAddress): string {
  return `${host.replace(/^(\d+\.\d+\.\d+)\.\d+$/, '$1')} ${port}`;
}
