/** COSI read calls. There are no write calls, since nodes reject writes. */
import { timestampMs } from '@bufbuild/protobuf/wkt';
import { EventType, State, type Event, type Resource as WireResource } from '../../gen/proto/cosi/state_pb.ts';
import type { Caller } from '../caller.ts';
import { DEADLINES_MS } from '../deadlines.ts';
import { isTalosError, TalosApiError } from '../errors.ts';
import type { ResourceCalls } from '../port.ts';
import { describeResource, parseSpecYaml, type Resource, type ResourceEvent, type SpecReader } from '../resource.ts';

export function createResourceCalls(caller: Caller, specs: SpecReader): ResourceCalls {
  const state = caller.client(State);
  return {
    async getResource({ namespace, type, id }, options) {
      try {
        const reply = await caller.unary({
          call: `Get of ${describeResource({ namespace, type, id })}`,
          deadlineMs: DEADLINES_MS.read,
          options,
          run: (wire) => state.get({ namespace, type, id, options: {} }, wire),
        });
        return reply.resource === undefined ? undefined : decodeResource(reply.resource, specs);
      } catch (reason) {
        if (isTalosError(reason, 'not-found')) return undefined;
        throw reason;
      }
    },
    async listResources({ namespace, type }, options) {
      const messages = await caller.list(
        State.method.list,
        { namespace, type, options: {} },
        { call: `List of ${type} in ${namespace}`, silenceMs: DEADLINES_MS.read, options },
      );
      return messages.flatMap(({ resource }) => (resource === undefined ? [] : decodeResource(resource, specs)));
    },
    watchResources({ namespace, type, id }, options) {
      // Always send `options`, or the handler of Talos ≤1.12 crashes. Talos rejects `bootstrapContents` for a single id, but sends that
      // resource's current state first anyway.
      const request =
        id === undefined
          ? { namespace, type, options: { bootstrapContents: true }, apiVersion: 1 }
          : { namespace, type, id, options: {}, apiVersion: 1 };
      return caller.stream({
        call: `Watch of ${type} in ${namespace}`,
        kind: 'followed',
        options,
        run: (wire) => decodedEvents(state.watch(request, wire), specs),
      });
    },
  };
}

async function* decodedEvents(
  messages: AsyncIterable<{ readonly event: readonly Event[] }>,
  specs: SpecReader,
): AsyncGenerator<ResourceEvent, void, undefined> {
  for await (const { event: events } of messages) {
    for (const event of events) {
      const decoded = decodeEvent(event, specs);
      if (decoded !== undefined) yield decoded;
    }
  }
}

/** Returns undefined for bookkeeping events. */
export function decodeEvent(event: Event, specs: SpecReader = parseSpecYaml): ResourceEvent | undefined {
  switch (event.eventType) {
    case EventType.CREATED:
    case EventType.UPDATED:
      if (event.resource === undefined) return undefined;
      return {
        kind: event.eventType === EventType.CREATED ? 'created' : 'updated',
        resource: decodeResource(event.resource, specs),
      };
    case EventType.DESTROYED:
      return { kind: 'destroyed', id: event.resource?.metadata?.id ?? '' };
    case EventType.BOOTSTRAPPED:
      if (event.resource?.metadata?.created === undefined) return { kind: 'bootstrapped' };
      return { kind: 'bootstrapped', atMs: decodeResource(event.resource, specs).metadata.createdMs };
    case EventType.ERRORED:
      throw new TalosApiError('failed', `the watch ended on the node: ${event.error ?? 'no reason given'}`);
    case EventType.NOOP:
      return undefined;
  }
}

export function decodeResource({ metadata, spec }: WireResource, specs: SpecReader = parseSpecYaml): Resource {
  if (metadata === undefined) throw new TalosApiError('failed', 'the node sent a resource without metadata');

  const specYaml = spec?.yamlSpec ?? '';
  return {
    metadata: {
      namespace: metadata.namespace,
      type: metadata.type,
      id: metadata.id,
      version: /^\d+$/.test(metadata.version) ? BigInt(metadata.version) : 0n,
      owner: metadata.owner,
      phase: metadata.phase === 'tearingDown' ? 'tearingDown' : 'running',
      createdMs: metadata.created === undefined ? 0 : timestampMs(metadata.created),
      updatedMs: metadata.updated === undefined ? 0 : timestampMs(metadata.updated),
      labels: metadata.labels,
      annotations: metadata.annotations,
      finalizers: metadata.finalizers,
    },
    spec: specs(specYaml, describeResource(metadata)),
    specYaml,
  };
}
