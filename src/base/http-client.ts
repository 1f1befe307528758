/**
 * The HTTP client for the APIs of Kubernetes, Proxmox and power devices, on undici. The caller opens each connection, so it chooses the route
 * and verifies the server before any credential is sent.
 */
import type { Socket } from 'node:net';
import type { Client, Dispatcher } from 'undici';

export interface HttpServer {
  /** The value of the Host header. */
  readonly authority: string;
  /** `signal` aborts the connection attempt, but not an established connection. */
  connect(signal: AbortSignal): Promise<Socket>;
  /** If true, connections are reused. By default, each request opens a new one. */
  readonly keepsAlive?: boolean;
}

export interface HttpCall {
  readonly method: string;
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string;
  /** The value of an Upgrade header. The server is expected to decline, and the connection is not used again. */
  readonly upgrade?: string;
  /** A longer response is truncated to about its last `keptBytes` bytes. */
  readonly keptBytes?: number;
  /** Called for the headers, and for each chunk of the body. */
  readonly onData?: () => void;
}

export interface HttpResponse {
  readonly status: number;
  readonly reason: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Buffer;
}

interface Connection {
  readonly client: Client;
  readonly closed: AbortController;
}

/** undici's response timeouts are disabled, because callers set deadlines with their abort signals. */
const TIMEOUTS = { headersTimeout: 0, bodyTimeout: 0, keepAliveTimeout: 600_000 };

let library: Promise<{ readonly Client: typeof Client }> | undefined;

/** Imports it once, on first use: undici takes 70 ms to load, and many commands send no request. */
export function loadUndici(): NonNullable<typeof library> {
  library ??= import('undici');
  return library;
}

/** Each request in flight has its own connection. A connection on which a request failed is never used again. */
export class HttpClient {
  readonly #server: HttpServer;
  readonly #open = new Set<Connection>();
  readonly #idle: Connection[] = [];

  constructor(server: HttpServer) {
    this.#server = server;
  }

  async send(call: HttpCall, signal: AbortSignal): Promise<HttpResponse> {
    const { authority } = this.#server;
    const keepsAlive = this.#server.keepsAlive === true && call.upgrade === undefined;
    const connection = this.#idle.pop() ?? (await this.#create());
    const drop = (): void => this.#drop(connection);
    signal.addEventListener('abort', drop, { once: true });

    try {
      signal.throwIfAborted();
      const response = await exchange(
        connection.client,
        { ...call, headers: { ...call.headers, host: authority } },
        !keepsAlive,
      );
      if (keepsAlive && this.#open.has(connection)) this.#idle.push(connection);
      else drop();

      return response;
    } catch (reason) {
      drop();
      throw signal.aborted ? signal.reason : withSystemCode(reason);
    } finally {
      signal.removeEventListener('abort', drop);
    }
  }

  close(): void {
    this.#idle.length = 0;
    for (const connection of this.#open) this.#drop(connection);
  }

  async #create(): Promise<Connection> {
    const undici = await loadUndici();
    const closed = new AbortController();

    // The origin is a placeholder: we supply the socket, so undici never dials it.
    const client = new undici.Client('http://server.invalid', {
      ...TIMEOUTS,
      connect: (_, done) =>
        void this.#server.connect(closed.signal).then(
          (socket) => done(null, socket),
          (reason) => done(reason, null),
        ),
    });
    const connection = { client, closed };
    this.#open.add(connection);

    return connection;
  }

  #drop(connection: Connection): void {
    if (!this.#open.delete(connection)) return;
    void connection.client.destroy();
    connection.closed.abort();
  }
}

function exchange(client: Dispatcher, call: HttpCall, reset: boolean): Promise<HttpResponse> {
  const { method, path, headers, body = null, upgrade = null, keptBytes = Infinity, onData } = call;
  const chunks: Buffer[] = [];
  let size = 0;
  let head: Omit<HttpResponse, 'body'>;

  return new Promise((resolve, reject) => {
    client.dispatch(
      { method, path, headers, body, upgrade, reset, idempotent: false },
      {
        // undici detects the handler's API version by the presence of this method.
        onRequestStart: () => undefined,
        onRequestUpgrade(_, status, _headers, socket) {
          socket.destroy();
          resolve({ status, reason: '', headers: {}, body: Buffer.alloc(0) });
        },
        onResponseStart(_, status, received, reason = '') {
          head = {
            status,
            reason,
            headers: Object.fromEntries(Object.entries(received).map(([name, value]) => [name, String(value)])),
          };
          onData?.();
        },
        onResponseData(_, chunk) {
          chunks.push(chunk);
          size += chunk.length;
          while (size - (chunks[0]?.length ?? 0) > keptBytes) size -= chunks.shift()?.length ?? 0;
          onData?.();
        },
        onResponseEnd: () => resolve({ ...head, body: Buffer.concat(chunks) }),
        onResponseError: (_, reason) => reject(reason),
      },
    );
  });
}

const CLOSED_EARLY = ['UND_ERR_SOCKET', 'UND_ERR_DESTROYED', 'UND_ERR_RES_CONTENT_LENGTH_MISMATCH'];

/** Converts undici's errors for a closed connection to ECONNRESET, because callers classify failures by system error code. */
function withSystemCode(reason: unknown): unknown {
  if (!(reason instanceof Error && 'code' in reason && CLOSED_EARLY.includes(String(reason.code)))) return reason;
  return Object.assign(new Error('socket hang up'), { code: 'ECONNRESET' });
}
