/** The pipeline of every call to a simulated node: fault injection, machine state, routing by metadata, access control, and then the method. */
import { Code, ConnectError, createContextKey, type ContextKey, type HandlerContext } from '@connectrpc/connect';
import { sleep } from '../../base/system.ts';
import type { CallFault } from '../faults.ts';
import { startSecureApiEarly } from '../machine/boot.ts';
import { openAddresses } from '../machine/isolation.ts';
import type { Refusal, RefusalCode } from '../machine/refusal.ts';
import { isRunningView, type RunningView } from '../machine/resources/resource.ts';
import { ResourceStore } from '../machine/resources/store.ts';
import type { Turn } from '../machine/turn.ts';
import type { Simulation } from '../simulation.ts';
import { loopbackIsInCertificate } from '../versions.ts';
import { checkAccess, type MethodName } from './access.ts';
import type { Caller } from './caller.ts';

/** Facts about the connection that a call came over. */
export interface Peer {
  readonly caller: Caller;
  /** Breaks the connection as a crash would. */
  break(): void;
}

export const PEER_KEY: ContextKey<Peer> = createContextKey<Peer>(
  { caller: { kind: 'anonymous' }, break: () => undefined },
  { description: 'peer of the simulated node' },
);

/** A simulated node's API as one transport serves it. */
export interface ServedNode {
  readonly simulation: Simulation;
  /** The machine that the client connected to. */
  readonly machine: string;
  readonly stores: ResourceStores;
  readonly streams: StreamCount;
  /** The caller, if the transport knows it in advance. Otherwise it comes from each call's context. */
  readonly peer?: Peer;
}

/** The COSI stores of all machines, one per boot. */
export class ResourceStores {
  readonly #stores = new Map<string, { readonly bootId: string; readonly store: ResourceStore }>();

  of(view: RunningView): ResourceStore {
    const cached = this.#stores.get(view.name);
    if (cached?.bootId === view.run.bootId) return cached.store;
    const store = new ResourceStore(view);
    this.#stores.set(view.name, { bootId: view.run.bootId, store });
    return store;
  }
}

/** Counts the open streams on each machine's maintenance API. Open streams delay the switch to the secured API. */
export class StreamCount {
  readonly #open = new Map<string, number>();

  opened(machine: string): void {
    this.#open.set(machine, this.of(machine) + 1);
  }

  closed(machine: string): void {
    this.#open.set(machine, Math.max(0, this.of(machine) - 1));
  }

  of(machine: string): number {
    return this.#open.get(machine) ?? 0;
  }
}

export interface Call {
  readonly served: ServedNode;
  readonly simulation: Simulation;
  /** The machine that executes the call. */
  readonly machine: string;
  readonly caller: Caller;
  readonly signal: AbortSignal;
  readonly name: MethodName;
  /** The machine's current state. Throws Unavailable if the machine has gone down. */
  view(): RunningView;
  store(): ResourceStore;
  act<T>(transition: (turn: Turn) => T): T;
}

interface MetadataOnly {
  readonly metadata: {
    readonly hostname: string;
    readonly error?: string;
    readonly status?: { readonly code: number; readonly message: string };
  };
}

export type Unary<Q, M> = (request: Q, context: HandlerContext) => Promise<{ messages: (M | MetadataOnly)[] }>;

/** Wraps a unary handler whose call can fan out to several nodes. The reply has one message per node. */
export function unary<Q, M extends object>(
  served: ServedNode,
  name: MethodName,
  handler: (call: Call, request: Q) => M | Promise<M>,
): Unary<Q, M> {
  return async (request, context) => {
    const targets = resolveTargets(served, context, name);
    if (targets.kind === 'one') {
      const element = await runWithFaults({ served, context, name, machine: targets.machine }, (call) =>
        handler(call, request),
      );
      return { messages: [element] };
    }

    const messages = await Promise.all(
      targets.machines.map((target) =>
        runOnFanOutTarget({ served, context, name, machine: target.machine }, target.address, (call) =>
          handler(call, request),
        ),
      ),
    );

    return { messages };
  };
}

/** Wraps a unary handler whose call can target only one node, as in COSI and the newer services. */
export function singleNodeUnary<Q, M>(
  served: ServedNode,
  name: MethodName,
  handler: (call: Call, request: Q) => M | Promise<M>,
): (request: Q, context: HandlerContext) => Promise<M> {
  return async (request, context) => {
    const targets = resolveTargets(served, context, name);
    if (targets.kind === 'many')
      throw new ConnectError(
        `one-2-many proxying is not supported for method /${name.service}/${name.method}`,
        Code.InvalidArgument,
      );

    return runWithFaults({ served, context, name, machine: targets.machine }, (call) => handler(call, request));
  };
}

/** Wraps a handler that streams its reply. */
export function streaming<Q, M extends object>(
  served: ServedNode,
  name: MethodName,
  handler: (call: Call, request: Q) => AsyncIterable<M>,
): (request: Q, context: HandlerContext) => AsyncGenerator<M> {
  return async function* stream(request, context) {
    const targets = resolveTargets(served, context, name);
    const machines = targets.kind === 'one' ? [targets.machine] : targets.machines.map((target) => target.machine);

    for (const machine of machines)
      yield* streamWithFaults(
        { served, context, name, machine },
        (call) => handler(call, request),
        targets.kind === 'many' ? targets.machines.find((target) => target.machine === machine)?.address : undefined,
      );
  };
}

interface Invocation {
  readonly served: ServedNode;
  readonly context: HandlerContext;
  readonly name: MethodName;
  readonly machine: string | undefined;
}

async function runOnFanOutTarget<M extends object>(
  invocation: Invocation,
  address: string,
  run: (call: Call) => M | Promise<M>,
): Promise<M | MetadataOnly> {
  try {
    return { ...(await runWithFaults(invocation, run)), metadata: { hostname: address } };
  } catch (reason) {
    const error = ConnectError.from(reason);
    return {
      metadata: {
        hostname: address,
        error: `rpc error: code = ${Code[error.code] ?? 'Unknown'} desc = ${error.rawMessage}`,
        status: { code: error.code, message: error.rawMessage },
      },
    };
  }
}

async function runWithFaults<M>(invocation: Invocation, run: (call: Call) => M | Promise<M>): Promise<M> {
  const { context } = invocation;
  const { call, fault } = await beginCall(invocation);
  const value = await run(call);
  await applyReplyFault(call, fault, context);
  return value;
}

async function* streamWithFaults<M extends object>(
  invocation: Invocation,
  run: (call: Call) => AsyncIterable<M>,
  address: string | undefined,
): AsyncGenerator<M> {
  const { context, served, machine } = invocation;
  const { call, fault } = await beginCall(invocation);
  const isMaintenance = call.view().run.api.kind === 'maintenance';
  if (isMaintenance && machine !== undefined) served.streams.opened(machine);
  let count = 0;

  try {
    for await (const message of run(call)) {
      if (call.simulation.view(call.machine).machine.isSilent) await hang(context.signal);
      yield address === undefined ? message : { ...message, metadata: { hostname: address } };
      count += 1;
      if (fault?.kind === 'cut-stream' && count >= fault.afterMessages) breakConnection(peerOf(served, context));
      if (fault?.kind === 'end-stream' && count >= fault.afterMessages) return;
    }
    await applyReplyFault(call, fault, context);
  } finally {
    if (isMaintenance && machine !== undefined) closeStream(served, machine);
  }
}

function closeStream(served: ServedNode, machine: string): void {
  served.streams.closed(machine);
  if (served.streams.of(machine) === 0 && served.simulation.view(machine).run?.api.kind === 'down') {
    served.simulation.act(machine, startSecureApiEarly);
  }
}

async function beginCall(
  invocation: Invocation,
): Promise<{ readonly call: Call; readonly fault: CallFault | undefined }> {
  const { served, context, name, machine } = invocation;
  const { simulation } = served;
  if (machine === undefined) throw dialError('no such node');

  const fault = simulation.faults.next(machine, name.method);
  if (fault?.kind === 'silent' || simulation.view(machine).machine.isSilent) await hang(context.signal);
  await sleep(simulation.clock, fault?.kind === 'slow' ? fault.ms : simulation.latencies.call, context.signal);
  if (fault?.kind === 'broken') breakConnection(peerOf(served, context));
  if (fault?.kind === 'refused') throw new ConnectError(fault.message, CODES[fault.code]);

  const call = createCall(invocation, machine);
  const refusal = checkAccess(call.view(), call.caller, name);
  if (refusal !== undefined) throw refusalToError(refusal);

  return { call, fault };
}

async function applyReplyFault(call: Call, fault: CallFault | undefined, context: HandlerContext): Promise<void> {
  if (fault?.kind === 'reply-held' || fault?.kind === 'reply-lost')
    call.simulation.faults.announce({ machine: call.machine, method: call.name.method, fault });
  if (fault?.kind === 'reply-held') await call.simulation.faults.untilReleased(context.signal);
  if (fault?.kind === 'reply-lost') breakConnection(peerOf(call.served, context));
}

function createCall({ served, context, name }: Invocation, machine: string): Call {
  const { simulation } = served;
  const view = (): RunningView => {
    const found = simulation.view(machine);
    if (
      !isRunningView(found) ||
      (found.run.api.kind === 'down' && found.run.stage === 'booting' && found.run.config === undefined)
    )
      throw dialError('connection refused');

    return found;
  };

  return {
    served,
    simulation,
    machine,
    name,
    view,
    caller: callerOf(served, context),
    signal: context.signal,
    store: () => served.stores.of(view()),
    act: (transition) => simulation.act(machine, transition),
  };
}

/** Blocks until the call is cancelled. */
export function hang(signal: AbortSignal): Promise<never> {
  return new Promise((_, reject) => {
    const end = (): void => reject(new ConnectError('the caller went away', Code.Canceled));
    if (signal.aborted) end();
    else signal.addEventListener('abort', end, { once: true });
  });
}

/** Identifies the caller. The `talos-role` header overrides its roles only if it has os:impersonator, as other nodes do. */
function callerOf(served: ServedNode, context: HandlerContext): Caller {
  const { caller } = peerOf(served, context);
  const assertedRoles = context.requestHeader.get('talos-role');
  const mayAssert = caller.kind === 'certificate' && caller.roles.includes('os:impersonator');
  return mayAssert && assertedRoles !== null ? { kind: 'certificate', roles: assertedRoles.split(', ') } : caller;
}

function peerOf(served: ServedNode, context: HandlerContext): Peer {
  return served.peer ?? context.values.get(PEER_KEY);
}

function breakConnection(peer: Peer): never {
  peer.break();
  throw dialError('error reading from server: EOF');
}

/** The error that ends a stream when its server stops. */
export function gracefulStopError(): ConnectError {
  return new ConnectError(
    'closing transport due to: connection error: desc = "error reading from server: EOF", received prior goaway: code: NO_ERROR, debug data: "graceful_stop"',
    Code.Unavailable,
  );
}

function dialError(why: string): ConnectError {
  return new ConnectError(`connection error: desc = "transport: Error while dialing: ${why}"`, Code.Unavailable);
}

const CODES: Readonly<Record<RefusalCode, Code>> = {
  InvalidArgument: Code.InvalidArgument,
  FailedPrecondition: Code.FailedPrecondition,
  AlreadyExists: Code.AlreadyExists,
  NotFound: Code.NotFound,
  PermissionDenied: Code.PermissionDenied,
  Unimplemented: Code.Unimplemented,
  Unavailable: Code.Unavailable,
  Unknown: Code.Unknown,
  Internal: Code.Internal,
  ResourceExhausted: Code.ResourceExhausted,
};

export function refusalToError(refusal: Refusal): ConnectError {
  return new ConnectError(refusal.message, CODES[refusal.code]);
}

type Targets =
  | { readonly kind: 'one'; readonly machine: string | undefined }
  | {
      readonly kind: 'many';
      readonly machines: readonly { readonly address: string; readonly machine: string | undefined }[];
    };

const FAN_OUT_SERVICES = [
  'machine.MachineService',
  'cluster.ClusterService',
  'inspect.InspectService',
  'storage.StorageService',
  'time.TimeService',
];

function resolveTargets(served: ServedNode, context: HandlerContext, name: MethodName): Targets {
  const own = served.simulation.view(served.machine);
  if (own.run === undefined || own.run.api.kind === 'maintenance') return { kind: 'one', machine: served.machine };

  const nodes = context.requestHeader.get('nodes');
  const node = context.requestHeader.get('node');
  if (nodes !== null) {
    const addresses = nodes.split(', ');
    if (own.run.config?.facts.role === 'worker' && addresses.every((address) => isOwnAddress(served, address)))
      return { kind: 'one', machine: served.machine };
    if (!FAN_OUT_SERVICES.includes(name.service)) {
      const what =
        name.service === 'cosi.resource.State' && !loopbackIsInCertificate(own.run.version)
          ? 'COSI methods'
          : `method /${name.service}/${name.method}`;
      throw new ConnectError(`one-2-many proxying is not supported for ${what}`, Code.InvalidArgument);
    }

    return {
      kind: 'many',
      machines: addresses.map((address) => ({ address, machine: fanOutTarget(served, address) })),
    };
  }

  if (node === null) return { kind: 'one', machine: served.machine };
  if (node.includes(', ')) throw new ConnectError('node metadata must be single-valued', Code.InvalidArgument);
  if (node === '' || /^[^:]+:\d+$/.test(node)) throw new ConnectError(`invalid target "${node}"`, Code.Internal);
  if (node === '127.0.0.1' && !loopbackIsInCertificate(own.run.version)) {
    const addresses = own.network.addresses.map((address) => address.ip).join(', ');
    throw new ConnectError(
      `connection error: desc = "transport: authentication handshake failed: tls: failed to verify certificate: x509: certificate is valid for ${addresses}, not 127.0.0.1"`,
      Code.Unavailable,
    );
  }

  return { kind: 'one', machine: findMachineByAddress(served, node) };
}

/** Up to Talos 1.12, the API certificate is not valid for 127.0.0.1, so a node cannot proxy to itself at that address. */
function fanOutTarget(served: ServedNode, address: string): string | undefined {
  const own = served.simulation.view(served.machine);
  const fails = address === '127.0.0.1' && own.run !== undefined && !loopbackIsInCertificate(own.run.version);
  return fails ? undefined : findMachineByAddress(served, address);
}

function isOwnAddress(served: ServedNode, address: string): boolean {
  const own = served.simulation.view(served.machine);
  return (
    address === '127.0.0.1' ||
    address === own.network.hostname ||
    own.network.addresses.some((candidate) => candidate.ip === address)
  );
}

/** Finds the node of this cluster whose secured API answers at the address, if any. */
function findMachineByAddress(served: ServedNode, address: string): string | undefined {
  if (isOwnAddress(served, address)) return served.machine;

  const own = served.simulation.view(served.machine);
  if (own.run?.config?.facts.role === 'worker') throw new ConnectError('no request forwarding', Code.PermissionDenied);

  return served.simulation
    .views()
    .find(
      (view) =>
        view.run?.api.kind === 'secure' &&
        view.run.config?.facts.clusterKey === own.run?.config?.facts.clusterKey &&
        (view.network.hostname === address || view.network.addresses.some((candidate) => candidate.ip === address)) &&
        isRunningView(view) &&
        openAddresses(view.run, view.network, 50_000).length > 0,
    )?.name;
}
