/** The Kubernetes port over HTTPS with a client certificate. A whole Kubernetes client would add half a second to every start. */
import type { Socket } from 'node:net';
import { createSecureContext } from 'node:tls';
import { promisify } from 'node:util';
import { gunzip } from 'node:zlib';
import { IchorError } from '../base/errors.ts';
import { HttpClient, type HttpResponse } from '../base/http-client.ts';
import { memoizeByObject } from '../base/once.ts';
import { withDeadline, type Clock } from '../base/system.ts';
import { startTls } from '../base/tls.ts';
import { connectDirectly } from '../base/tunnel.ts';
import { socketKey, type Dialer, type SocketAddress } from '../base/world.ts';
import type { KubernetesConnector, KubernetesCredentials, KubernetesTarget } from './port.ts';
import { createKubernetesConnector } from './session.ts';
import type { KubernetesReply, KubernetesTransport } from './transport.ts';

export interface SocketConnectorOptions {
  readonly clock: Clock;
  readonly dialer: Dialer;
}

const SOCKETS = 4;
/** The proxy tunnel timeout. Shorter than the call timeout, so that the error names the proxy. */
const TUNNEL_MS = 4_000;

/** Parsing the certificates and the key costs as much as a handshake, so the connections to all servers share the result. */
const secureContextOf = memoizeByObject(({ caPem, certPem, keyPem }: KubernetesCredentials) =>
  createSecureContext({ ca: caPem, cert: certPem, key: keyPem }),
);

export function createSocketKubernetesConnector(options: SocketConnectorOptions): KubernetesConnector {
  return createKubernetesConnector(options.clock, (target, credentials) => openSockets(target, credentials, options));
}

export function openSockets(
  target: KubernetesTarget,
  credentials: KubernetesCredentials,
  { clock, dialer }: SocketConnectorOptions,
): KubernetesTransport {
  const authority = socketKey(target.host, target.port);
  const dial = (): SocketAddress => {
    const address = dialer.dial(target.host, target.port);
    if (address !== undefined) return address;
    throw new IchorError('unreachable', `Kubernetes API at ${authority}: nothing is listening at that address`);
  };
  const clients = new Map<string, HttpClient>();
  const clientFor = (address: SocketAddress): HttpClient => {
    const key = socketKey(address.host, address.port);
    const connect = async (signal: AbortSignal): Promise<Socket> => {
      const server = { host: target.host, options: { secureContext: secureContextOf(credentials) } };
      return startTls(await openSocket(address, { clock, dialer }, signal), server, signal);
    };
    const client = clients.get(key) ?? new HttpClient({ authority, connect, keepsAlive: true });
    clients.set(key, client);

    return client;
  };
  const turns = new RequestLimiter();

  return {
    async send({ method, path, body, upgrade, contentType = 'application/json' }, signal, onProgress) {
      // Resolve the address on every call: a simulated VIP can move while connections to its old holder stay open.
      const client = clientFor(dial());
      const headers = {
        ...credentials.headers,
        accept: 'application/json',
        'accept-encoding': 'gzip',
        ...(body !== undefined && { 'content-type': contentType }),
      };

      return turns.run(signal, onProgress, async (onData) =>
        readReply(await client.send({ method, path, headers, body, upgrade, onData }, signal)),
      );
    },
    close: () => clients.forEach((client) => client.close()),
  };
}

/** Limits the calls in flight. A queued call does not time out while the server is answering others. */
class RequestLimiter {
  readonly #waiting = new Set<{ readonly start: () => void; readonly onProgress: () => void }>();
  #free = SOCKETS;

  async run<T>(signal: AbortSignal, onProgress: () => void, call: (onData: () => void) => Promise<T>): Promise<T> {
    signal.throwIfAborted();
    if (this.#free > 0) this.#free -= 1;
    else await this.#wait(signal, onProgress);

    try {
      return await call(() => {
        onProgress();
        for (const other of this.#waiting) other.onProgress();
      });
    } finally {
      const [next] = this.#waiting;
      if (next === undefined) this.#free += 1;
      else next.start();
    }
  }

  #wait(signal: AbortSignal, onProgress: () => void): Promise<void> {
    return new Promise((resolve, reject) => {
      const turn = {
        onProgress,
        start: (): void => {
          this.#waiting.delete(turn);
          onProgress();
          resolve();
        },
      };
      this.#waiting.add(turn);
      signal.addEventListener('abort', () => this.#waiting.delete(turn) && reject(signal.reason), { once: true });
    });
  }
}

async function openSocket(
  address: SocketAddress,
  { clock, dialer }: SocketConnectorOptions,
  signal: AbortSignal,
): Promise<Socket> {
  if (dialer.proxies === undefined) return connectDirectly(address, signal);

  using deadline = withDeadline(clock, TUNNEL_MS, signal);
  return await dialer.proxies.connect(address, deadline.signal);
}

async function readReply({ status, headers, body: sent }: HttpResponse): Promise<KubernetesReply> {
  const body = headers['content-encoding'] === 'gzip' ? await promisify(gunzip)(sent) : sent;
  // kube-apiserver writes seconds, never a date.
  const seconds = /^\d+$/.exec(headers['retry-after'] ?? '')?.[0];

  return {
    status,
    body: body.toString('utf8'),
    retryAfterMs: seconds === undefined ? undefined : Number(seconds) * 1_000,
  };
}
