/**
 * A session's TLS connection. Dials the address, and verifies the server before allowing any HTTP/2 request. It replaces connect-node's session
 * manager, which cannot check a pinned key before sending. That check matters because a config contains the cluster's keys. connect-node also
 * cannot distinguish a refused client certificate from a broken connection.
 */
import { once } from 'node:events';
import {
  connect as connectHttp2,
  type ClientHttp2Session,
  type ClientHttp2Stream,
  type OutgoingHttpHeaders,
} from 'node:http2';
import { isIP, type Socket } from 'node:net';
import { checkServerIdentity, connect as connectTls, type SecureContext, type TLSSocket } from 'node:tls';
import { fingerprintOfDer } from '../pki/inspect.ts';
import { messageOf } from '../base/errors.ts';
import { socketKey, type Dialer, type SocketAddress } from '../base/world.ts';
import type { NodeMode } from './channel.ts';
import { codeOfNodeError, TalosApiError } from './errors.ts';
import { ProxyError } from '../base/proxy-routes.ts';
import { connectDirectly } from '../base/tunnel.ts';

export interface PeerCheck {
  /** Address or name that the certificate is checked against. */
  readonly host: string;
  readonly port: number;
  /** The node's name in messages. */
  readonly node: string;
  readonly identity: ConnectionIdentity;
}

export interface ConnectionIdentity {
  /** The expected mode; `either` until the first answer. */
  readonly mode: NodeMode | 'either';
  /** Lazily creates the TLS context with the trusted CAs and the client certificate. */
  readonly context: () => SecureContext;
  /** A pinned key. In maintenance no certificate can be verified, but this key can. */
  readonly fingerprint?: string;
}

/** The maintenance service's certificate has this subject on every version. */
const MAINTENANCE_NAME = 'maintenance-service.talos.dev';

/** The HTTP/2 flow-control window that Talos' own gRPC clients use. Snapshots arrive in messages of 1 KiB. */
const STREAM_WINDOW_BYTES = 65_535 * 32;
const CONNECTION_WINDOW_BYTES = 65_535 * 16;

export class NodeConnection {
  /** The value that connect-node compares request URLs with. */
  readonly authority: string;
  readonly #peer: PeerCheck;
  readonly #dialer: Dialer;
  #session: Promise<ClientHttp2Session> | undefined;
  /** The current socket and any draining ones (GOAWAY), each with its HTTP/2 session once established. */
  readonly #sockets = new Map<TLSSocket, ClientHttp2Session | undefined>();
  /** Computes the peer's fingerprint lazily, which saves a tenth of a second per hundred nodes. */
  #fingerprint: (() => string) | undefined;
  #mode: NodeMode | undefined;
  #closed = false;
  /** Aborts a connection attempt through a proxy. */
  #routing: AbortController | undefined;

  constructor(peer: PeerCheck, dialer: Dialer) {
    this.#peer = peer;
    this.#mode = peer.identity.mode === 'either' ? undefined : peer.identity.mode;
    this.#dialer = dialer;
    this.authority = `https://${socketKey(peer.host, peer.port)}`;
  }

  peerFingerprint(): string | undefined {
    return this.#fingerprint?.();
  }

  mode(): NodeMode | undefined {
    return this.#mode;
  }

  async request(method: string, path: string, headers: OutgoingHttpHeaders): Promise<ClientHttp2Stream> {
    const session = await this.#open();
    const dropReason = dropReasons.get(session);
    if (dropReason !== undefined) throw dropReason;
    const stream = session.request({ ...headers, ':method': method, ':path': path });
    keepAliveFor(session, stream);
    return stream;
  }

  /** Whether there is a connection, or one is being made. */
  isOpen(): boolean {
    return this.#session !== undefined;
  }

  /** No-op. connect-node calls this to schedule HTTP/2 pings, which Ichor avoids because nodes limit them. */
  notifyResponseByteRead(): void {}

  drop(): void {
    this.#routing?.abort();
    this.#session = undefined;
    const reason = new TalosApiError('unreachable', `${this.#peer.node}: the connection was dropped`);

    for (const [socket, session] of this.#sockets) {
      // Destroy the session if there is one. Node forbids destroying only its socket, which native code may still write to.
      if (session === undefined) socket.destroy(reason);
      else dropSession(session, reason);
    }
  }

  close(): void {
    this.#closed = true;
    this.drop();
  }

  #open(): Promise<ClientHttp2Session> {
    if (this.#closed) throw new TalosApiError('cancelled', `${this.#peer.node}: the session is closed`);

    if (this.#session === undefined) {
      const forget = (): void => {
        if (this.#session === made) this.#session = undefined;
      };
      const made: Promise<ClientHttp2Session> = this.#connect(forget);
      this.#session = made;
      made.catch(forget);
    }

    return this.#session;
  }

  #route(address: SocketAddress): Promise<Socket> {
    const { signal } = (this.#routing = new AbortController());
    const connecting = this.#dialer.proxies?.connect(address, signal) ?? connectDirectly(address, signal);
    return connecting.catch((cause: unknown) => {
      if (!(cause instanceof ProxyError) && !signal.aborted) throw cause;
      throw new TalosApiError('unreachable', `${this.#peer.node}: ${messageOf(cause)}`, { cause });
    });
  }

  /** `forget` makes the next call dial again. */
  async #connect(forget: () => void): Promise<ClientHttp2Session> {
    const { host, port, node } = this.#peer;
    const address = resolveDialAddress(this.#peer, this.#dialer);
    if (address === undefined)
      throw new TalosApiError('unreachable', `${node}: there is no machine at ${socketKey(host, port)}`);

    const hasOneRoute = this.#dialer.proxies === undefined && isIP(address.host) !== 0;
    const socket = dial(this.#peer, hasOneRoute ? address : { socket: await this.#route(address) });
    this.#sockets.set(socket, undefined);
    socket.once('close', () => this.#sockets.delete(socket));

    try {
      this.#mode = await verifyPeer(socket, { peer: this.#peer, mode: this.#mode }, (fingerprint) => {
        this.#fingerprint = fingerprint;
      });
    } catch (reason) {
      socket.destroy();
      throw reason;
    }

    const session = connectHttp2(this.authority, {
      createConnection: () => socket,
      settings: { initialWindowSize: STREAM_WINDOW_BYTES, enablePush: false },
      maxSessionMemory: 64,
    });
    if (this.#sockets.has(socket)) this.#sockets.set(socket, session);
    session.once('connect', () => session.setLocalWindowSize(CONNECTION_WINDOW_BYTES));

    // After GOAWAY open streams continue, and new calls dial again.
    session.once('goaway', forget);
    session.once('close', forget);
    session.on('error', forget);
    session.unref();

    return session;
  }
}

const dropReasons = new WeakMap<ClientHttp2Session, Error>();

/**
 * Refuses new calls at once, and destroys the session later. Node.js finishes the setup of a new session in later ticks,
 * and throws uncaught errors there if the session is destroyed in between.
 */
function dropSession(session: ClientHttp2Session, reason: Error): void {
  dropReasons.set(session, reason);
  setImmediate(() => session.destroy(reason));
}

const openStreams = new WeakMap<ClientHttp2Session, number>();

/** A connection keeps the process alive while a call is open on it, and no longer. */
function keepAliveFor(session: ClientHttp2Session, stream: ClientHttp2Stream): void {
  const count = (change: number): number => {
    const now = (openStreams.get(session) ?? 0) + change;
    openStreams.set(session, now);
    return now;
  };
  if (count(1) === 1) session.ref();
  stream.once('close', () => {
    if (count(-1) === 0 && !session.destroyed) session.unref();
  });
}

function dial({ host, identity }: PeerCheck, place: SocketAddress | { readonly socket: Socket }): TLSSocket {
  const socket = connectTls({
    ...place,
    secureContext: identity.context(),
    // `verifyPeer` checks the certificate instead, before anything is sent, and can distinguish a rejection from other errors.
    rejectUnauthorized: false,
    // Verify the host from the spec, which may differ from the dialled address.
    ...(isIP(host) === 0 ? { servername: host } : {}),
    checkServerIdentity: (_dialled, certificate) => checkServerIdentity(host, certificate),
    // The maintenance server of Talos ≤1.12 requires ALPN. Configured nodes do not.
    ALPNProtocols: ['h2'],
  });
  socket.setNoDelay(true);

  return socket;
}

/** Resolves the socket address. If the lookup fails, as when a simulation has ended and its world file is gone, the node counts as unreachable. */
function resolveDialAddress({ host, port, node }: PeerCheck, dialer: Dialer): SocketAddress | undefined {
  try {
    return dialer.dial(host, port);
  } catch (cause) {
    throw new TalosApiError(
      'unreachable',
      `${node}: cannot find the socket for ${socketKey(host, port)}: ${messageOf(cause)}`,
      { cause },
    );
  }
}

/**
 * Resolves once the node is verified and has accepted the client certificate. In TLS 1.3 a rejection arrives after the client has finished its
 * handshake, so this waits for the server's first message (its HTTP/2 settings). Nothing is written until then, so that a broken pipe cannot hide
 * the TLS alert.
 */
async function verifyPeer(
  socket: TLSSocket,
  { peer, mode }: ExpectedPeer,
  seen: (fingerprint: () => string) => void,
): Promise<NodeMode> {
  const failure = new AbortController();
  const fail = (reason: Error): void => failure.abort(reason);
  socket.on('error', fail);
  const onClose = (): void =>
    fail(new TalosApiError('unreachable', `${peer.node}: the connection was closed during the TLS handshake`));
  socket.on('close', onClose);
  socket.on('end', onClose);

  try {
    await once(socket, 'secureConnect', { signal: failure.signal });
    const certificate = socket.getPeerX509Certificate();
    if (certificate === undefined) throw new TalosApiError('unreachable', `${peer.node} presented no certificate`);

    let known: string | undefined;
    const fingerprint = (): string => (known ??= fingerprintOfDer(new Uint8Array(certificate.raw)));
    seen(fingerprint);
    const met = checkIdentity({ socket, peer, mode, fingerprint, subject: certificate.subject ?? '' });
    await once(socket, 'readable', { signal: failure.signal });
    if (socket.readableLength === 0)
      throw new TalosApiError('unreachable', `${peer.node} closed the connection after the TLS handshake`);

    return met;
  } catch (reason) {
    throw failure.signal.aborted ? failure.signal.reason : reason;
  } finally {
    // The error listener stays: an error between here and HTTP/2's own listener must not go unhandled.
    socket.off('close', onClose);
    socket.off('end', onClose);
  }
}

interface ExpectedPeer {
  readonly peer: PeerCheck;
  /** The mode that the node must be in. If undefined, both maintenance and secure mode are accepted. */
  readonly mode: NodeMode | undefined;
}

interface Handshake extends ExpectedPeer {
  readonly socket: TLSSocket;
  readonly fingerprint: () => string;
  readonly subject: string;
}

function checkIdentity({ socket, peer, mode, fingerprint, subject }: Handshake): NodeMode {
  const { identity, node } = peer;
  const isMaintenance = subject.split('\n').includes(`CN=${MAINTENANCE_NAME}`);
  if (mode === 'maintenance' || (mode === undefined && isMaintenance && !socket.authorized)) {
    if (identity.fingerprint === undefined || identity.fingerprint === fingerprint()) return 'maintenance';
    throw new TalosApiError(
      'fingerprint-mismatch',
      `${node} presents the key ${fingerprint()}, but the expected key is ${identity.fingerprint}`,
    );
  }

  if (socket.authorized) return 'secure';

  // Despite its type, this is an error code, or the message if there is no code.
  const code = String(socket.authorizationError);
  if (isMaintenance) {
    throw new TalosApiError('in-maintenance', `${node} is in maintenance mode: it has no config for this cluster`);
  }

  throw new TalosApiError(
    codeOfNodeError(code) ?? 'wrong-ca',
    `${node} presents a certificate that was rejected: ${code}`,
  );
}
