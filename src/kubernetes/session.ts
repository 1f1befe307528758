/** Implements the Kubernetes port over any transport, so that sockets and the simulator share paths and parsing. */
import type { Clock } from '../base/system.ts';
import { socketKey } from '../base/world.ts';
import { catchCodes } from './errors.ts';
import { createExchange, readList, type Exchange } from './exchange.ts';
import { leaseCalls, type LeaseServer } from './leases.ts';
import { objectCalls } from './object-calls.ts';
import {
  daemonSetOf,
  deploymentOf,
  eventOf,
  longhornNodeOf,
  nodeOf,
  parseAllowed,
  parseConfigMap,
  parseCreationTimestamp,
  parseVersion,
  podOf,
  runtimeClassOf,
  storageClassOf,
} from './objects.ts';
import type {
  EventQuery,
  KubernetesCallOptions,
  KubernetesConnector,
  KubernetesSession,
  KubernetesTarget,
  ObjectQuery,
} from './port.ts';
import type { KubernetesRequest, KubernetesTransport, OpenTransport } from './transport.ts';
import { IchorError, messageOf } from '../base/errors.ts';
import type { ReadCache } from './read-cache.ts';

/** Rebuilds each session over a cache. Kept beside the sessions, so that the port says nothing of requests. */
const cachingForms = new WeakMap<KubernetesSession, (cache: ReadCache) => KubernetesSession>();

export function createKubernetesConnector(clock: Clock, open: OpenTransport): KubernetesConnector {
  return {
    connect(target, credentials) {
      const server = socketKey(target.host, target.port);
      const transport = open(target, credentials);
      const exchange = createExchange(clock, server, transport);
      const session = createSession(exchange, target, transport);
      cachingForms.set(session, (cache) => createSession(cache.wrap(exchange, server), target, transport));
      return session;
    },
  };
}

/** A session on the same connections that reads through the cache. Another implementation of the port is returned as it is. */
export function readingThrough(cache: ReadCache, session: KubernetesSession): KubernetesSession {
  return cachingForms.get(session)?.(cache) ?? session;
}

function createSession(
  exchange: Exchange,
  target: KubernetesTarget,
  transport: KubernetesTransport,
): KubernetesSession {
  const get = <T>(path: string, parse: (body: string) => T, options?: KubernetesCallOptions): Promise<T> =>
    send({ method: 'GET', path }, parse, options);

  const send = <T>(
    request: KubernetesRequest,
    parse: (body: string) => T,
    options?: KubernetesCallOptions,
  ): Promise<T> => exchange(request, { statuses: [200, 201], read: ({ body }) => parse(body) }, options);

  const list: List = async (path, read, options) => (await readList(exchange, path, options)).items.map(read);

  return {
    target,
    version: (options) => get('/version', parseVersion, options),
    ready: (options) => get('/readyz', () => undefined, options),
    bornAt: (options) => get('/api/v1/namespaces/kube-system', parseCreationTimestamp, options),
    nodes: (options) => list('/api/v1/nodes', nodeOf, options),
    isAllowed: (spec, options) =>
      send(
        {
          method: 'POST',
          path: '/apis/authorization.k8s.io/v1/subjectaccessreviews',
          body: JSON.stringify({ apiVersion: 'authorization.k8s.io/v1', kind: 'SubjectAccessReview', spec }),
        },
        parseAllowed,
        options,
      ),
    dialKubelet: (node, options) => dialKubelet(exchange, node, options),
    ...reads(get, list),
    ...leaseCalls(send),
    objects: objectCalls(exchange),
    close: () => transport.close(),
    [Symbol.dispose]() {
      this.close();
    },
  };
}

/**
 * The API server dials anew for each upgrade, as for `kubectl exec` (apimachinery pkg/util/proxy/upgradeaware.go). The path does not exist, since
 * the server logs an error if the kubelet declines with 200. Other failures say nothing of the kubelet: a proxy may refuse all upgrades.
 */
async function dialKubelet(exchange: Exchange, node: string, options?: KubernetesCallOptions): Promise<void> {
  const request = {
    method: 'GET',
    path: `/api/v1/nodes/${node}/proxy/healthz/new-connection`,
    upgrade: 'SPDY/3.1',
  } as const;
  await exchange(request, { statuses: [404], read: () => undefined }, options).catch((reason: unknown) => {
    const isUnanswered = reason instanceof IchorError && ['deadline', 'interrupted'].includes(reason.code);
    if (isUnanswered || messageOf(reason).includes('dial tcp')) throw reason;
  });
}

type Get = <T>(path: string, parse: (body: string) => T, options?: KubernetesCallOptions) => Promise<T>;

type List = <T>(
  path: string,
  read: (item: Readonly<Record<string, unknown>>) => T,
  options?: KubernetesCallOptions,
) => Promise<readonly T[]>;

/** The session's read calls for workloads and other objects. They return the types of `port.ts`. */
function reads(
  get: Get,
  list: List,
): Omit<
  KubernetesSession,
  | keyof LeaseServer
  | keyof Disposable
  | 'target'
  | 'version'
  | 'ready'
  | 'bornAt'
  | 'nodes'
  | 'isAllowed'
  | 'objects'
  | 'close'
> {
  return {
    pods: (query, options) => list(`/api/v1/namespaces/${query.namespace}/pods${selectorOf(query)}`, podOf, options),
    deployments: (query, options) =>
      list(`/apis/apps/v1/namespaces/${query.namespace}/deployments${selectorOf(query)}`, deploymentOf, options),
    daemonSets: (query, options) =>
      list(`/apis/apps/v1/namespaces/${query.namespace}/daemonsets${selectorOf(query)}`, daemonSetOf, options),
    runtimeClasses: (options) => list('/apis/node.k8s.io/v1/runtimeclasses', runtimeClassOf, options),
    storageClasses: (options) => list('/apis/storage.k8s.io/v1/storageclasses', storageClassOf, options),
    kubeletHealthy(node, options) {
      const ask = (): Promise<undefined> => get(`/api/v1/nodes/${node}/proxy/healthz`, () => undefined, options);
      // After a kubelet's restart, the API server's first call can fail on its old connection.
      return ask().catch((reason: unknown) => {
        if (/use of closed network connection|connection reset|broken pipe/.test(messageOf(reason))) return ask();
        throw reason;
      });
    },
    podLog: ({ namespace, name }, options) =>
      get(`/api/v1/namespaces/${namespace}/pods/${name}/log`, (body) => body, options),
    configMap: ({ namespace, name }, options) =>
      unlessAbsent(get(`/api/v1/namespaces/${namespace}/configmaps/${name}`, parseConfigMap, options), undefined),
    events: (query, options) => list(`/api/v1/events${fieldsOf(query)}`, eventOf, options),
    longhornNodes: (options) => unlessAbsent(list('/apis/longhorn.io/v1beta2/nodes', longhornNodeOf, options), []),
  };
}

/** Returns `otherwise` if the object does not exist or its kind is not served. */
function unlessAbsent<T, U>(answer: Promise<T>, otherwise: U): Promise<T | U> {
  return catchCodes(['not-found'], answer, otherwise);
}

function fieldsOf({ kind, reason }: EventQuery): string {
  const fields = [
    ...(kind === undefined ? [] : [`involvedObject.kind=${kind}`]),
    ...(reason === undefined ? [] : [`reason=${reason}`]),
  ];
  return fields.length === 0 ? '' : `?fieldSelector=${encodeURIComponent(fields.join(','))}`;
}

function selectorOf(query: ObjectQuery): string {
  return query.labelSelector === undefined ? '' : `?labelSelector=${encodeURIComponent(query.labelSelector)}`;
}
