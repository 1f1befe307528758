/** API calls for objects of any kind: discovery, server-side apply, patch and delete. */
import * as z from 'zod';
import { IchorError } from '../base/errors.ts';
import { catchCodes } from './errors.ts';
import { parseStatus, readList, type Exchange } from './exchange.ts';
import { evictionRequest, parseEviction } from './evictions.ts';
import { flag, list, text } from './kinds/fields.ts';
import { liveObject, parseAnswer, parseObject } from './objects.ts';
import type {
  ApplyAnswer,
  KubernetesCallOptions,
  ObjectAddress,
  ObjectKind,
  ObjectSelection,
  ObjectServer,
} from './port.ts';
import type { KubernetesRequest } from './transport.ts';

type Send = <T>(request: KubernetesRequest, take: (body: string) => T, options?: KubernetesCallOptions) => Promise<T>;

export function objectCalls(exchange: Exchange): ObjectServer {
  const send: Send = (request, take, options) =>
    exchange(request, { statuses: [200, 201], read: ({ body }) => take(body) }, options);
  return { ...readCalls(exchange, send), ...writeCalls(exchange, send) };
}

type Reads = Pick<ObjectServer, 'apiVersions' | 'kinds' | 'get' | 'list'>;

function readCalls(exchange: Exchange, send: Send): Reads {
  const apiVersions: Reads['apiVersions'] = (options) =>
    send({ method: 'GET', path: '/apis' }, parseApiVersions, options);
  const kinds: Reads['kinds'] = (apiVersion, options) =>
    send({ method: 'GET', path: groupPath(apiVersion) }, parseKinds, options);
  const isServed = async ({ apiVersion, plural }: ObjectSelection, options?: KubernetesCallOptions): Promise<boolean> =>
    (await apiVersions(options)).includes(apiVersion) &&
    (await kinds(apiVersion, options)).some((kind) => kind.plural === plural);

  return {
    apiVersions,
    kinds: (apiVersion, options) => catchCodes(['not-found'], kinds(apiVersion, options), []),
    get: (place, options) =>
      catchCodes(['not-found'], send({ method: 'GET', path: objectPath(place) }, parseObject, options), undefined),
    async list(of, options) {
      const read = () => readList(exchange, `${listPath(of)}${selectorOf(of)}`, options);

      // A 404 proves nothing by itself: a proxy may send it, or an API server that has not loaded a CRD yet.
      const found =
        (await catchCodes(['not-found'], read(), undefined)) ??
        ((await isServed(of, options)) ? await read() : undefined);

      return found?.items.map((item) => liveObject({ apiVersion: of.apiVersion, kind: found.kind, ...item })) ?? [];
    },
  };
}

function writeCalls(exchange: Exchange, send: Send): Omit<ObjectServer, keyof Reads> {
  return {
    apply(place, object, { manager, force, dryRun = false }, options) {
      const query = new URLSearchParams({ fieldManager: manager, force: String(force), fieldValidation: 'Strict' });
      if (dryRun) query.set('dryRun', 'All');

      return exchange(
        {
          method: 'PATCH',
          path: `${objectPath(place)}?${query.toString()}`,
          body: JSON.stringify(object),
          contentType: 'application/apply-patch+yaml',
        },
        { statuses: [200, 201, 409], read: ({ status, body }) => parseApplied(status, body) },
        options,
      );
    },
    patch: (place, operations, options) =>
      send(
        {
          method: 'PATCH',
          path: objectPath(place),
          body: JSON.stringify(operations),
          contentType: 'application/json-patch+json',
        },
        parseObject,
        options,
      ),
    merge: (place, mergePatch, options) =>
      send(
        {
          method: 'PATCH',
          path: `${objectPath(place)}?fieldManager=ichor`,
          body: JSON.stringify(mergePatch),
          contentType: 'application/merge-patch+json',
        },
        parseObject,
        options,
      ),
    evict: (pod, options) =>
      exchange(
        { method: 'POST', ...evictionRequest(pod) },
        { statuses: [200, 201, 403, 404, 409, 429, 500, 504], read: parseEviction },
        options,
      ),
    remove(place, uid, options) {
      const body = JSON.stringify({
        kind: 'DeleteOptions',
        apiVersion: 'v1',
        propagationPolicy: 'Background',
        preconditions: { uid },
      });
      // 409 means that another object has that name now. That object is not deleted.
      return exchange(
        { method: 'DELETE', path: objectPath(place), body },
        { statuses: [200, 202, 404, 409], read: () => undefined },
        options,
      );
    },
  };
}

function groupPath(apiVersion: string): string {
  return apiVersion.includes('/') ? `/apis/${apiVersion}` : `/api/${apiVersion}`;
}

function selectorOf({ fieldSelector, labelSelector }: ObjectSelection): string {
  const terms = Object.entries({ fieldSelector, labelSelector }).flatMap(([key, value]) =>
    value === undefined ? [] : `${key}=${encodeURIComponent(value)}`,
  );
  return terms.length === 0 ? '' : `?${terms.join('&')}`;
}

function listPath({ apiVersion, plural, namespace }: Omit<ObjectAddress, 'name'>): string {
  const place = namespace === undefined ? '' : `/namespaces/${encodeURIComponent(namespace)}`;
  return `${groupPath(apiVersion)}${place}/${plural}`;
}

function objectPath(place: ObjectAddress): string {
  return `${listPath(place)}/${encodeURIComponent(place.name)}`;
}

/** Both lists are required, since a kind that discovery lacks counts as absent. */
const GROUPS = z.object({ groups: z.array(z.object({ versions: list({ groupVersion: z.string() }) })) });
const RESOURCES = z.object({ resources: z.array(z.object({ name: text, kind: text, namespaced: flag })).nullable() });

export function parseApiVersions(body: string): readonly string[] {
  const versions = parseAnswer(GROUPS, body).groups.flatMap((group) => group.versions);

  return ['v1', ...versions.map(({ groupVersion }) => groupVersion)];
}

/** Leaves out subresources such as `deployments/scale`. */
function parseKinds(body: string): readonly ObjectKind[] {
  return (parseAnswer(RESOURCES, body).resources ?? [])
    .filter(({ name }) => !name.includes('/'))
    .map(({ name, kind, namespaced }) => ({ kind, plural: name, isNamespaced: namespaced }));
}

function parseApplied(status: number, body: string): ApplyAnswer {
  if (status !== 409) return { kind: 'applied', object: parseObject(body) };

  const answer = parseStatus(body);
  const conflicts = answer.details.causes.filter(({ reason }) => reason === 'FieldManagerConflict');
  if (conflicts.length === 0)
    throw new IchorError('world-moved', `the Kubernetes API answered 409: ${answer.message || '(no text)'}`);

  const fields = conflicts.map(({ field, message }) => ({
    field,
    manager: /conflict with "([^"]*)"/.exec(message)?.[1] ?? 'another manager',
  }));

  return { kind: 'conflict', fields };
}
