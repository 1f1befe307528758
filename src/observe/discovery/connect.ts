/** Connects to the machine at an address, with the cluster's certificates or in maintenance mode, or reports why that fails. */
import { IchorError, messageOf } from '../../base/errors.ts';
import { isTalosError } from '../../talos-api/errors.ts';
import {
  TALOS_API_PORT,
  type TalosConnector,
  type TalosCredentials,
  type TalosNodeSession,
  type TalosTarget,
  type CallOptions,
} from '../../talos-api/port.ts';
import { readOne } from '../../talos-api/resources/kind.ts';
import { machineStatusKind, talosVersionKind, type MachineStatus } from '../../talos-api/resources/machine-status.ts';
import { identityOf, readLinks, readSystem } from '../facts/identity.ts';
import type { MachineIdentity, ObservedLink, Reached } from '../facts/observation.ts';
import { withLongerTimeouts } from './patient-session.ts';
import { ProxyError } from '../../base/proxy-routes.ts';
import { createResourceCache, withResourceCache, type ResourceCache } from './resource-cache.ts';
import type { Silences } from './silences.ts';

/** Timeout for a machine's first answer, on the injected clock. */
export const FIRST_ANSWER_MS = 3_000;

export type FailedContact = Reached & { readonly kind: 'foreign' | 'mistaken' | 'unreachable' };

export type ConnectResult =
  | {
      readonly kind: 'met';
      readonly mode: 'maintenance' | 'secure';
      readonly address: string;
      /** The caller closes the session. */
      readonly session: TalosNodeSession;
      readonly identity: MachineIdentity;
      /** The version tag, if the machine reports it. */
      readonly talos: string | undefined;
      readonly status: MachineStatus | undefined;
      readonly links: readonly ObservedLink[];
      readonly resources?: ResourceCache;
    }
  | { readonly kind: 'closed'; readonly reached: FailedContact };

export interface ConnectRequest extends Patience {
  readonly connector: TalosConnector;
  readonly credentials: TalosCredentials;
  /** The node name or address to use in messages. */
  readonly name: string;
  readonly address: string;
  readonly fingerprint?: string;
  readonly silences?: Silences;
}

export interface Patience {
  /** True if the port is known to be open, so that silence means a slow machine or network. Every read of the session gets more time. */
  readonly isPatient?: boolean;
  /** True if a scan has just found the port open. Only the first answer gets more time, because a search waits for its slowest host. */
  readonly isScanned?: boolean;
}

/** Rejects only when aborted. */
export async function connectToMachine(request: ConnectRequest, signal: AbortSignal): Promise<ConnectResult> {
  const { connector, credentials, fingerprint, name, address } = request;
  const target: TalosTarget = { node: name, host: address, port: TALOS_API_PORT };
  const firstAnswerMs = FIRST_ANSWER_MS * (request.isScanned === true ? 2 : 1);

  return unlessSilent(request, request.isPatient === true ? 'patiently' : `within ${firstAnswerMs}`, () => {
    const session = connector.either(target, credentials, fingerprint === undefined ? {} : { fingerprint });
    return identifyOrClose(request.isPatient === true ? withLongerTimeouts(session) : session, signal, firstAnswerMs);
  });
}

/** Connects through a control plane, for a node that has its config but cannot be reached from here. */
export async function connectViaControlPlane(
  request: ConnectRequest,
  via: TalosTarget,
  signal: AbortSignal,
): Promise<ConnectResult> {
  const target: TalosTarget = { node: request.name, host: request.address, port: TALOS_API_PORT };
  return unlessSilent(request, 'through a control plane', () =>
    identifyOrClose(request.connector.secure(target, request.credentials, { via }), signal),
  );
}

function unlessSilent(
  { silences, address }: ConnectRequest,
  way: string,
  connect: () => Promise<ConnectResult>,
): Promise<ConnectResult> {
  if (silences === undefined) return connect();
  return silences.contacts.attempt(`${address} ${way}`, connect, (result) =>
    result.kind === 'closed' && result.reached.kind === 'unreachable'
      ? { kind: 'closed', reached: result.reached }
      : undefined,
  );
}

async function identifyOrClose(
  session: TalosNodeSession,
  signal: AbortSignal,
  timeoutMs = FIRST_ANSWER_MS,
): Promise<ConnectResult> {
  try {
    return await identifyMachine(session, { signal, timeoutMs });
  } catch (reason) {
    session.close();
    signal.throwIfAborted();
    return { kind: 'closed', reached: classifyConnectFailure(session.target.host, reason) };
  }
}

async function identifyMachine(session: TalosNodeSession, options: CallOptions): Promise<ConnectResult> {
  const resources = createResourceCache();
  const caching = withResourceCache(session, resources);

  // Check with one call that the machine answers, before making the other calls.
  const status = await readOne(caching, machineStatusKind, undefined, options);
  const [links, system, version] = await Promise.all([
    readLinks(caching, options),
    readSystem(caching, options),
    readOne(caching, talosVersionKind, undefined, options),
  ]);

  return {
    kind: 'met',
    mode: session.mode() ?? 'secure',
    address: session.target.host,
    session,
    identity: identityOf(links, system),
    talos: version?.version || undefined,
    status,
    links,
    resources,
  };
}

function classifyConnectFailure(address: string, reason: unknown): FailedContact {
  // One side rejects the other's certificate, so the machine has another cluster's config.
  if (isTalosError(reason, 'wrong-ca', 'certificate-required', 'certificate-refused'))
    return { kind: 'foreign', address, why: messageOf(reason) };
  if (isTalosError(reason, 'fingerprint-mismatch')) return { kind: 'mistaken', address, why: messageOf(reason) };

  // If the machine answers but the session fails, keep the error's hint: the port state would not show the cause.
  const code = reason instanceof IchorError ? reason.code : 'failed';
  const isSilent = code === 'unreachable' || code === 'deadline';
  const hint = reason instanceof IchorError && !isSilent ? reason.hint : routeHint(reason);

  return {
    kind: 'unreachable',
    tried: [address],
    code,
    why: shortErrorText(reason),
    hint,
  };
}

/** Returns a hint for a proxy or DNS failure, which would otherwise look like a powered-off machine. */
function routeHint(reason: unknown): string | undefined {
  if (!(reason instanceof Error)) return undefined;
  if (reason instanceof ProxyError) return `Check the machine, and the route to it (${reason.why}).`;
  if ('syscall' in reason && reason.syscall === 'getaddrinfo')
    return `Its DNS name does not resolve (${reason.message}).`;
  return routeHint(reason.cause);
}

export const CLOCKS_APART = "its clock differs from this computer's";

/** Maps errors that are normal during a reboot to fixed texts, so that a wait message does not change with every poll. */
export function shortErrorText(reason: unknown): string {
  if (isTalosError(reason, 'deadline')) return 'no answer';
  if (isTalosError(reason, 'unreachable')) return 'no connection';

  // apid answers, and machined behind it does not.
  if (isTalosError(reason, 'not-available-yet')) return 'Talos is starting or stopping';
  if (isTalosError(reason, 'cancelled')) return 'the connection was closed';
  if (isTalosError(reason, 'certificate-expired')) return CLOCKS_APART;
  if (isTalosError(reason, 'wrong-name')) return 'its certificate is not for this address';

  return messageOf(reason);
}
