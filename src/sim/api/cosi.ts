/** Serves cosi.resource.State from the simulated resources. Get, List and Watch work, and every write is refused. */
import { create, type MessageInitShape } from '@bufbuild/protobuf';
import { timestampFromMs } from '@bufbuild/protobuf/wkt';
import { Code, ConnectError, type ServiceImpl } from '@connectrpc/connect';
import {
  EventType,
  GetResponseSchema,
  LabelTerm_Operation,
  ListResponseSchema,
  type State,
  type EventSchema,
  type LabelQuery,
  type ResourceSchema,
  type WatchRequest,
  type WatchResponseSchema,
} from '../../gen/proto/cosi/state_pb.ts';
import type { RunningView } from '../machine/resources/resource.ts';
import { dependsOnOthers, type StoredResource } from '../machine/resources/store.ts';
import { maintenanceIsFullApi, watchWorksWithoutOptions } from '../versions.ts';
import { isAdmin } from './access.ts';
import { gracefulStopError, hang, singleNodeUnary, streaming, type Call, type ServedNode } from './call.ts';

const SERVICE = 'cosi.resource.State';

export function stateService(served: ServedNode): ServiceImpl<typeof State> {
  const name = (method: string): { service: string; method: string } => ({ service: SERVICE, method });
  const refuseWrite = (call: Call): never => {
    const isPlainRefusal = !lacksWriteAccess(call);
    throw new ConnectError(isPlainRefusal ? 'write access is not allowed' : 'not authorized', Code.PermissionDenied);
  };

  return {
    get: singleNodeUnary(served, name('Get'), (call, request) => {
      const found = readableResources(call, request.namespace, request.type).find(
        (resource) => resource.id === request.id,
      );
      if (found === undefined)
        throw new ConnectError(
          `resource ${request.type}(${request.namespace}/${request.id}@undefined) doesn't exist`,
          Code.NotFound,
        );

      return getReply(found);
    }),
    list: streaming(served, name('List'), async function* list(call, request) {
      const idQuery = compileRegexp(request.options?.idQuery?.regexp);
      for (const resource of readableResources(call, request.namespace, request.type)) {
        if (matches(resource, request.options?.labelQuery ?? [], idQuery)) yield listReply(resource);
      }
    }),
    watch: streaming(served, name('Watch'), watch),
    create: singleNodeUnary(served, name('Create'), refuseWrite),
    update: singleNodeUnary(served, name('Update'), (call, request) => {
      if (request.options === undefined && !lacksWriteAccess(call))
        throw new ConnectError('runtime error: invalid memory address or nil pointer dereference', Code.Internal);
      return refuseWrite(call);
    }),
    destroy: singleNodeUnary(served, name('Destroy'), refuseWrite),
  };
}

/** Whether the caller lacks write permission. The maintenance server of Talos 1.11 and 1.12 does not check this (recordings 03, 08). */
function lacksWriteAccess(call: Call): boolean {
  const view = call.view();
  const isLegacyMaintenanceServer = view.run.api.kind === 'maintenance' && !maintenanceIsFullApi(view.run.version);
  return !isLegacyMaintenanceServer && !isAdmin(view, call.caller);
}

/** The resources of a type as this caller may see them. */
function readableResources(call: Call, namespace: string, type: string): readonly StoredResource[] {
  const view = call.view();
  const store = call.store();
  if (!store.namespaces.has(namespace))
    throw new ConnectError(`namespace "${namespace}" is not supported`, Code.PermissionDenied);

  const definition = store.typeOf(type);
  if (definition === undefined)
    throw new ConnectError(`resource type "${type}" is not supported`, Code.PermissionDenied);
  if (definition.isSensitive && !isAdmin(view, call.caller))
    throw new ConnectError('not authorized', Code.PermissionDenied);

  return store.list(view, namespace, type);
}

type EventInit = MessageInitShape<typeof EventSchema>;

async function* watch(call: Call, request: WatchRequest): AsyncGenerator<MessageInitShape<typeof WatchResponseSchema>> {
  const { options } = request;
  const opened = call.view().run;
  if (options === undefined && !watchWorksWithoutOptions(opened.version))
    throw new ConnectError('runtime error: invalid memory address or nil pointer dereference', Code.Internal);

  checkWatch(request);
  const idQuery = compileRegexp(options?.idQuery?.regexp);
  const queries = options?.labelQuery ?? [];
  const selects = (resource: StoredResource): boolean =>
    request.id === undefined ? matches(resource, queries, idQuery) : resource.id === request.id;
  let known = new Map(
    readableResources(call, request.namespace, request.type)
      .filter(selects)
      .map((resource) => [resource.id, resource]),
  );
  let bookmark = 0;
  yield { event: [] };
  const first: EventInit[] = [];

  if (request.id !== undefined) {
    const current = known.get(request.id);
    first.push(
      current === undefined
        ? watchControlEvent(call, request, { eventType: EventType.DESTROYED, bookmark, id: request.id })
        : { eventType: EventType.CREATED, resource: encode(current) },
    );
  } else if (options?.bootstrapContents === true) {
    for (const resource of known.values()) first.push({ eventType: EventType.CREATED, resource: encode(resource) });
    first.push(watchControlEvent(call, request, { eventType: EventType.BOOTSTRAPPED, bookmark }));
  } else if (options?.bootstrapBookmark === true) {
    first.push(watchControlEvent(call, request, { eventType: EventType.NOOP, bookmark }));
  }

  if (options?.aggregated === true && first.length > 0) yield { event: first };
  else for (const event of first) yield { event: [event] };
  const scope = dependsOnOthers(request.type) ? undefined : call.machine;

  for (;;) {
    endWatchIfApiStopped(call, opened);
    const next = new Map(
      call
        .store()
        .list(call.view(), request.namespace, request.type)
        .filter(selects)
        .map((resource) => [resource.id, resource]),
    );
    const events = [...changeEvents(known, next)];
    known = next;

    for (const event of events) {
      bookmark += 1;
      yield { event: [{ ...event, bookmark: bookmarkBytes(bookmark) }] };
    }

    // Changes that happened while events were being sent are handled before the next wait.
    if (events.length > 0) continue;

    await call.simulation.nextChange(call.signal, scope);
    if (call.signal.aborted) await hang(call.signal);
  }
}

/** Ends a watch when the API that it was opened on stops. */
function endWatchIfApiStopped(call: Call, opened: RunningView['run']): void {
  const { run } = call.simulation.view(call.machine);
  const isGone =
    run === undefined ||
    run.bootId !== opened.bootId ||
    (run.api.kind === 'down' && run.stage !== 'booting' && run.stage !== 'installing');
  if (isGone || (opened.api.kind === 'maintenance' && run.api.kind === 'secure')) {
    throw gracefulStopError();
  }
}

function checkWatch(request: WatchRequest): void {
  const { options } = request;
  if (request.id !== undefined && options?.bootstrapContents === true)
    throw new ConnectError('bootstrap contents is not implemented for resource watch', Code.Unimplemented);
  if (request.id !== undefined && (options?.labelQuery.length ?? 0) > 0)
    throw new ConnectError('label query is not implemented for resource watch', Code.Unimplemented);
  if (options?.startFromBookmark !== undefined)
    throw new ConnectError('invalid watch bookmark', Code.FailedPrecondition);
}

function* changeEvents(
  before: ReadonlyMap<string, StoredResource>,
  after: ReadonlyMap<string, StoredResource>,
): Generator<EventInit> {
  for (const [id, resource] of after) {
    const old = before.get(id);
    if (old === undefined) yield { eventType: EventType.CREATED, resource: encode(resource) };
    else if (old.version !== resource.version)
      yield { eventType: EventType.UPDATED, resource: encode(resource), old: encode(old) };
  }
  for (const [id, old] of before) if (!after.has(id)) yield { eventType: EventType.DESTROYED, resource: encode(old) };
}

interface ControlEventOptions {
  readonly eventType: EventType;
  readonly bookmark: number;
  readonly id?: string;
}

/** Builds an event about the watch itself, such as a bookmark. Its resource has no spec and carries the current time. */
function watchControlEvent(
  call: Call,
  request: WatchRequest,
  { eventType, bookmark, id = '' }: ControlEventOptions,
): EventInit {
  const now = timestampFromMs(call.view().now);
  const { namespace, type } = request;

  return {
    eventType,
    resource: {
      metadata: { namespace, type, id, version: 'undefined', phase: 'running', created: now, updated: now },
      spec: {},
    },
    bookmark: bookmarkBytes(bookmark),
  };
}

function bookmarkBytes(position: number): Uint8Array {
  const bytes = Buffer.alloc(16);
  bytes.writeBigInt64BE(BigInt(position) - 1n, 8);
  return new Uint8Array(bytes);
}

function compileRegexp(regexp: string | undefined): RegExp | undefined {
  if (regexp === undefined || regexp === '') return undefined;
  try {
    return new RegExp(regexp);
  } catch {
    throw new ConnectError(
      `failed to compile regexp: error parsing regexp: missing closing ]: \`${regexp}\``,
      Code.InvalidArgument,
    );
  }
}

function matches(resource: StoredResource, queries: readonly LabelQuery[], idQuery: RegExp | undefined): boolean {
  if (idQuery !== undefined && !idQuery.test(resource.id)) return false;
  return (
    queries.length === 0 ||
    queries.some((query) =>
      query.terms.every((term) => matchesTerm(resource.labels[term.key], term.op, term.value) !== term.invert),
    )
  );
}

function matchesTerm(value: string | undefined, operation: LabelTerm_Operation, wanted: readonly string[]): boolean {
  switch (operation) {
    case LabelTerm_Operation.NOT_EXISTS:
      return value === undefined;
    case LabelTerm_Operation.EQUAL:
      return value === wanted[0];
    case LabelTerm_Operation.IN:
      return value !== undefined && wanted.includes(value);
    case LabelTerm_Operation.LT:
      return value !== undefined && value < (wanted[0] ?? '');
    case LabelTerm_Operation.LTE:
      return value !== undefined && value <= (wanted[0] ?? '');
    case LabelTerm_Operation.LT_NUMERIC:
      return value !== undefined && Number(value) < Number(wanted[0]);
    case LabelTerm_Operation.LTE_NUMERIC:
      return value !== undefined && Number(value) <= Number(wanted[0]);
    default:
      return value !== undefined;
  }
}

/** Caches the reply for each resource version. */
function cachedReplyBuilder<Reply>(
  make: (resource: MessageInitShape<typeof ResourceSchema>) => Reply,
): (resource: StoredResource) => Reply {
  const replyCache = new WeakMap<StoredResource, Reply>();
  return (resource) => {
    const reply = replyCache.get(resource) ?? make(encode(resource));
    replyCache.set(resource, reply);
    return reply;
  };
}

const getReply = cachedReplyBuilder((resource) => create(GetResponseSchema, { resource }));
const listReply = cachedReplyBuilder((resource) => create(ListResponseSchema, { resource }));

function encode(resource: StoredResource): MessageInitShape<typeof ResourceSchema> {
  return {
    metadata: {
      namespace: resource.namespace,
      type: resource.type,
      id: resource.id,
      version: String(resource.version),
      owner: resource.owner,
      phase: 'running',
      created: timestampFromMs(resource.createdMs),
      updated: timestampFromMs(resource.updatedMs),
      labels: { ...resource.labels },
      annotations: { ...resource.annotations },
      finalizers: [...resource.finalizers],
    },
    spec: { yamlSpec: resource.yaml, protoSpec: resource.proto },
  };
}
