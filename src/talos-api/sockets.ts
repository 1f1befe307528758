/** The TalosConnector over TLS sockets, for real and simulated nodes. */
import { createSecureContext, type SecureContext } from 'node:tls';
import { createGrpcTransport } from '@connectrpc/connect-node';
import { toOpenSslPem } from '../pki/keys.ts';
import { wallClock, monotonic, type Clock } from '../base/system.ts';
import type { Dialer } from '../base/world.ts';
import type { NodeChannel } from './channel.ts';
import { NodeConnection, type ConnectionIdentity } from './connection.ts';
import { createGrpcCalls } from './grpc.ts';
import type { TalosConnector, TalosCredentials, TalosTarget } from './port.ts';
import { createSpecReader } from './resource.ts';
import { createSession, describeTarget } from './session.ts';
import { createTrustdSession } from './trustd.ts';

export interface SocketOptions {
  readonly clock: Clock;
  readonly dialer: Dialer;
  /**
   * Minimum wall-clock duration of a deadline, because a simulation can speed up its clock but not TLS handshakes. Default: 0 on a real
   * network or with a clock that waits for work, otherwise one second.
   */
  readonly minWallMs?: number;
}

/** Talos' limit for both requests and responses. */
const MAX_MESSAGE_BYTES = 32 * 1024 * 1024;

export function createTalosConnector(options: SocketOptions): TalosConnector {
  const { dialer, minWallMs = clockCoversHandshakes(options) ? 0 : 1_000 } = options;
  const clock = withMinimumWallTime(options.clock, minWallMs);
  const contexts = new SecureContexts();
  const specs = createSpecReader();

  return {
    maintenance(target, pin = {}) {
      const identity: ConnectionIdentity = { mode: 'maintenance', context: () => contexts.of(undefined), ...pin };
      return createSession({ clock, target, specs, channel: createSocketChannel(target, identity, dialer) });
    },
    secure(target, credentials, { via } = {}) {
      const identity: ConnectionIdentity = { mode: 'secure', context: () => contexts.of(credentials) };
      const channel = createSocketChannel(via ?? target, identity, dialer);
      return createSession({ clock, target, specs, channel, via });
    },
    either(target, credentials, pin = {}) {
      const identity: ConnectionIdentity = { mode: 'either', context: () => contexts.of(credentials), ...pin };
      return createSession({ clock, target, specs, channel: createSocketChannel(target, identity, dialer) });
    },
    trustd(target, credentials) {
      const identity: ConnectionIdentity = { mode: 'secure', context: () => contexts.of(credentials) };
      return createTrustdSession(clock, target, createSocketChannel(target, identity, dialer));
    },
  };
}

function clockCoversHandshakes({ clock, dialer }: SocketOptions): boolean {
  return dialer.resolve !== undefined || clock.waitsForWork === true;
}

/** Caches TLS contexts. Without the cache, redialling a hundred nodes costs a second per minute. */
class SecureContexts {
  readonly #known = new WeakMap<TalosCredentials, SecureContext>();
  #anonymous: SecureContext | undefined;

  of(credentials: TalosCredentials | undefined): SecureContext {
    if (credentials === undefined) return (this.#anonymous ??= createSecureContext({ minVersion: 'TLSv1.2' }));

    const known = this.#known.get(credentials);
    if (known !== undefined) return known;

    const { caPem, certPem, keyPem } = credentials;
    const made = createSecureContext({ ca: caPem, cert: certPem, key: toOpenSslPem(keyPem), minVersion: 'TLSv1.2' });
    this.#known.set(credentials, made);
    return made;
  }
}

/** A clock whose timers also wait for `leastMs` of wall time. */
function withMinimumWallTime(clock: Clock, leastMs: number): Clock {
  if (leastMs <= 0) return clock;

  const wall = wallClock;
  return {
    now: () => clock.now(),
    monotonic: () => monotonic(clock),
    setTimer(ms, callback) {
      let waiting = 2;
      const oneIsOver = (): void => {
        waiting -= 1;
        if (waiting === 0) callback();
      };
      const cancels = [clock.setTimer(ms, oneIsOver), wall.setTimer(leastMs, oneIsOver)];

      return () => {
        for (const cancel of cancels) cancel();
      };
    },
  };
}

function createSocketChannel(dialled: TalosTarget, identity: ConnectionIdentity, dialer: Dialer): NodeChannel {
  const connection = new NodeConnection(
    { host: dialled.host, port: dialled.port, node: describeTarget(dialled), identity },
    dialer,
  );
  const transport = createGrpcCalls({
    connection,
    maxMessageBytes: MAX_MESSAGE_BYTES,
    uploads: () =>
      createGrpcTransport({
        baseUrl: connection.authority,
        sessionManager: connection,
        readMaxBytes: MAX_MESSAGE_BYTES,
        writeMaxBytes: MAX_MESSAGE_BYTES,
        // Talos compresses nothing unless asked; an answer is small or compressed already.
        acceptCompression: [],
      }),
  });

  return {
    transport,
    mode: () => connection.mode(),
    peerFingerprint: () => connection.peerFingerprint(),
    isOpen: () => connection.isOpen(),
    drop: () => connection.drop(),
    close: () => connection.close(),
  };
}
