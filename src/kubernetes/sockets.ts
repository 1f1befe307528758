/**
 * The port over TLS sockets with a client certificate. Plain `node:https`: few kinds are read, and loading a whole
 * Kubernetes client for them costs half a second of every start.
 */
import type { IncomingMessage } from 'node:http';
import { Agent, request, type AgentOptions } from 'node:https';
import { isIP } from 'node:net';
import type { Duplex } from 'node:stream';
import { checkServerIdentity, connect } from 'node:tls';
import { promisify } from 'node:util';
import { gunzip } from 'node:zlib';
import { IchorError } from '../base/errors.ts';
import { withDeadline, type Clock } from '../base/system.ts';
import { socketKey, type Dialer, type ProxyRoutes } from '../base/world.ts';
import type { KubernetesConnector, KubernetesCredentials, KubernetesTarget } from './port.ts';
import { createKubernetesConnector } from './session.ts';
import type { KubernetesReply, KubernetesTransport } from './transport.ts';

export interface SocketConnectorOptions {
  readonly clock: Clock;
  readonly dialer: Dialer;
}

const SOCKETS = 4;
/** Less than the deadline of a call, so that its error names the proxy. */
const TUNNEL_MS = 4_000;

export function createSocketKubernetesConnector(options: SocketConnectorOptions): KubernetesConnector {
  return createKubernetesConnector(options.clock, (target, credentials) => openSockets(target, credentials, options));
}

export function openSockets(
  target: KubernetesTarget,
  credentials: KubernetesCredentials,
  { clock, dialer }: SocketConnectorOptions,
): KubernetesTransport {
  const options: AgentOptions = {
    keepAlive: true,
    maxSockets: SOCKETS,
    ca: credentials.caPem,
    cert: credentials.certPem,
    key: credentials.keyPem,
    // The identity of the spec, not of the socket that is dialled; an address is no server name (RFC 6066).
    servername: isIP(target.host) === 0 ? target.host : '',
    checkServerIdentity: (_dialled, certificate) => checkServerIdentity(target.host, certificate),
  };
  const closed = new AbortController();
  const turns = new SocketTurns();
  let agent: Agent | undefined;
  return {
    async send({ method, path, body, contentType }, signal, onProgress) {
      const socket = dialer.dial(target.host, target.port);
      const server = socketKey(target.host, target.port);
      if (socket === undefined) throw new IchorError('unreachable', `Kubernetes API at ${server}: nothing is there`);
      const { proxies } = dialer;
      agent ??=
        proxies === undefined
          ? new Agent(options)
          : tunnelAgent(options, { proxies, socket, clock, closed: closed.signal });
      const call = {
        ...socket,
        method,
        path,
        agent,
        signal,
        headers: { ...credentials.headers, ...headersOf(body, contentType), host: server },
      };
      return turns.run(signal, onProgress, async (onData) => {
        const response = await new Promise<IncomingMessage>((resolve, reject) => {
          // A request that has no socket yet does not end with its signal.
          signal.addEventListener('abort', () => reject(signal.reason), { once: true });
          // A dead kept-alive socket must not be met again: the agent drops it on error.
          request(call, resolve).on('error', reject).end(body);
        });
        return readReply(response, onData);
      });
    },
    close() {
      closed.abort();
      agent?.destroy();
    },
  };
}

/** A call that waits for one of the sockets is not late while the server answers others. */
class SocketTurns {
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

interface Tunnel {
  readonly proxies: ProxyRoutes;
  readonly socket: KubernetesTarget;
  readonly clock: Clock;
  readonly closed: AbortSignal;
}

function tunnelAgent(options: AgentOptions, { proxies, socket, clock, closed }: Tunnel): Agent {
  const createConnection = (_: unknown, done: (error: unknown, stream?: Duplex) => void): void => {
    const deadline = withDeadline(clock, TUNNEL_MS, closed);
    proxies
      .connect(socket, deadline.signal)
      .finally(() => deadline.dispose())
      .then((tunnel) => connect({ ...options, socket: tunnel }))
      .then((stream) => done(null, stream), done);
  };
  return Object.assign(new Agent(options), { createConnection });
}

async function readReply(response: IncomingMessage, onData: () => void): Promise<KubernetesReply> {
  const { statusCode = 0, headers } = response;
  const chunks: Buffer[] = [];
  onData();
  await new Promise((resolve, reject) => {
    response.on('error', reject).on('end', resolve);
    response.on('data', (chunk: Buffer) => {
      chunks.push(chunk);
      onData();
    });
  });
  const sent = Buffer.concat(chunks);
  const body = headers['content-encoding'] === 'gzip' ? await promisify(gunzip)(sent) : sent;
  // kube-apiserver writes seconds, never a date.
  const seconds = /^\d+$/.exec(headers['retry-after'] ?? '')?.[0];
  return {
    status: statusCode,
    body: body.toString('utf8'),
    ...(seconds !== undefined && { retryAfterMs: Number(seconds) * 1_000 }),
  };
}

function headersOf(
  body: string | undefined,
  contentType = 'application/json',
): Readonly<Record<string, string | number>> {
  const accept = { accept: 'application/json', 'accept-encoding': 'gzip' };
  if (body === undefined) return accept;
  return { ...accept, 'content-type': contentType, 'content-length': Buffer.byteLength(body) };
}
