/**
 * The port over the simulator's in-process transport: Connect's router transport instead of sockets, so that rehearsals and tests run whole
 * clusters without TLS. The simulator hands in an `InProcessNetwork`; it knows nothing of this module (the shapes are structural).
 *
 * A network is asked before every call, so that a machine that reboots, changes its credentials or goes silent takes effect at once:
 * it gives a transport of `createRouterTransport`, or the error that dialling would have met. Errors are translated like those of
 * sockets: a `ConnectError`, or any error with Node's code (`ECONNREFUSED`, `ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED`,
 * `UNABLE_TO_VERIFY_LEAF_SIGNATURE` …). A silent machine gives a transport whose calls do not settle before they are aborted.
 */
import { Code, ConnectError, type Transport } from '@connectrpc/connect';
import type { Clock } from '../base/system.ts';
import type { NodeChannel, NodeMode } from './channel.ts';
import { codeOfNodeError, TalosApiError } from './errors.ts';
import type { TalosConnector, TalosCredentials, TalosTarget } from './port.ts';
import { createSpecReader } from './resource.ts';
import { createSession, describeTarget } from './session.ts';
import { createTrustdSession } from './trustd.ts';

export type InProcessCaller =
  | { readonly kind: 'maintenance' }
  | { readonly kind: 'certificate'; readonly caPem: string; readonly certPem: string; readonly keyPem: string };

export interface InProcessNetwork {
  connect(host: string, port: number, caller: InProcessCaller): Transport | Error;
  /** Base64 of SHA-256 of the public key that the machine at this address shows at present. */
  fingerprint?(host: string, port: number): string | undefined;
}

export interface InProcessOptions {
  readonly clock: Clock;
  readonly network: InProcessNetwork;
}

/** All simulations of a process share it, since most of their resources are the same. */
const specs = createSpecReader();

export function createInProcessConnector(options: InProcessOptions): TalosConnector {
  const { clock, network } = options;
  return {
    maintenance(target, pin = {}) {
      const channel = createRouterChannel(network, target, { mode: 'maintenance', ...pin });
      return createSession({ clock, channel, target, specs });
    },
    secure(target, credentials, { via } = {}) {
      const channel = createRouterChannel(network, via ?? target, { mode: 'secure', credentials });
      return createSession({ clock, channel, target, specs, via });
    },
    either(target, credentials, pin = {}) {
      const channel = createRouterChannel(network, target, { mode: 'either', credentials, ...pin });
      return createSession({ clock, channel, target, specs });
    },
    trustd: (target, credentials) =>
      createTrustdSession(clock, target, createRouterChannel(network, target, { mode: 'secure', credentials })),
  };
}

type Dialling = { readonly fingerprint?: string } & (
  | { readonly mode: 'maintenance' }
  | { readonly mode: 'secure' | 'either'; readonly credentials: TalosCredentials }
);

function createRouterChannel(network: InProcessNetwork, dialled: TalosTarget, dialling: Dialling): NodeChannel {
  let seen: string | undefined;
  let mode: NodeMode | undefined = dialling.mode === 'either' ? undefined : dialling.mode;

  // Every open call listens to it.
  let epoch = new AbortController();
  let isOpen = false;
  let closed = false;
  let open: Transport | undefined;
  const connect = (): Transport => {
    if (closed) throw new ConnectError('the session is closed', Code.FailedPrecondition);

    const met = meet(network, dialled, dialling, mode);
    // A firewall that takes no new connection keeps the open ones.
    if (met instanceof Error && open !== undefined && 'sparesOpen' in met) return open;

    isOpen = !(met instanceof Error);
    open = met instanceof Error ? undefined : met.transport;
    if (met instanceof Error) throw met;

    seen = network.fingerprint?.(dialled.host, dialled.port);
    if (met.mode === 'maintenance' && dialling.fingerprint !== undefined && seen !== dialling.fingerprint) {
      throw new TalosApiError(
        'fingerprint-mismatch',
        `${describeTarget(dialled)} presents the key ${seen ?? '(none)'}, but the expected key is ${dialling.fingerprint}`,
      );
    }

    mode = met.mode;
    return met.transport;
  };
  const transport = droppableTransport(connect, () => epoch.signal);
  const drop = (): void => {
    epoch.abort(new ConnectError('the connection was dropped', Code.Unavailable));
    epoch = new AbortController();
    open = undefined;
  };

  return {
    transport,
    mode: () => mode,
    peerFingerprint: () => seen,
    isOpen: () => isOpen,
    drop,
    close() {
      closed = true;
      drop();
    },
  };
}

/** Connects for each call, and ends the call when its connection is dropped. */
function droppableTransport(connect: () => Transport, dropped: () => AbortSignal): Transport {
  return {
    async unary(method, signal, ...rest) {
      const met = connect();
      const call = new AbortController();
      const ends = [signal, dropped()].flatMap((either) => (either === undefined ? [] : endWith(call, either)));

      try {
        return await met.unary(method, call.signal, ...rest);
      } finally {
        for (const end of ends) end();
      }
    },
    async stream(method, signal, ...rest) {
      const met = connect();
      const call = new AbortController();
      const ends = [signal, dropped()].flatMap((either) => (either === undefined ? [] : endWith(call, either)));
      const unlink = (): void => ends.forEach((end) => end());
      call.signal.addEventListener('abort', unlink);

      try {
        const response = await met.stream(method, call.signal, ...rest);
        return { ...response, message: followedBy(response.message, unlink) };
      } catch (reason) {
        unlink();
        throw reason;
      }
    },
  };
}

/** Who answers at this moment, to a session that has met `mode` before. */
function meet(
  network: InProcessNetwork,
  { node, host, port }: TalosTarget,
  dialling: Dialling,
  mode: NodeMode | undefined,
): { readonly mode: NodeMode; readonly transport: Transport } | Error {
  const inMaintenance = (): Transport | Error => network.connect(host, port, { kind: 'maintenance' });
  if (dialling.mode === 'maintenance' || mode === 'maintenance') {
    const transport = inMaintenance();
    return transport instanceof Error ? transport : { mode: 'maintenance', transport };
  }

  const transport = network.connect(host, port, { kind: 'certificate', ...dialling.credentials });
  if (!(transport instanceof Error)) return { mode: 'secure', transport };
  if (!('code' in transport) || codeOfNodeError(String(transport.code)) !== 'wrong-ca') return transport;

  // Sockets read it off the certificate that was shown; here the network is asked without one.
  const other = inMaintenance();
  if (other instanceof Error) return transport;

  return mode === undefined
    ? { mode: 'maintenance', transport: other }
    : new TalosApiError(
        'in-maintenance',
        `${describeTarget({ node, host, port })} is in maintenance mode: it has no config for this cluster`,
      );
}

/** `AbortSignal.any` costs as much as all the rest of a call, and stays in memory as long as the session. Returns the function that ends the link. */
function endWith(call: AbortController, signal: AbortSignal): () => void {
  const end = (): void => call.abort(signal.reason);
  if (signal.aborted) end();
  else signal.addEventListener('abort', end, { once: true });
  return () => signal.removeEventListener('abort', end);
}

async function* followedBy<T>(messages: AsyncIterable<T>, end: () => void): AsyncGenerator<T> {
  try {
    yield* messages;
  } finally {
    end();
  }
}
