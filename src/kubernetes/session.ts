/** Implements the Kubernetes port over any transport, so that sockets and the simulator share paths and parsing. */
import * as z from 'zod';
import type { Clock } from '../base/system.ts';
import { socketKey } from '../base/world.ts';
import { createExchange, type Exchange } from './exchange.ts';
import { NAMESPACES } from './kinds/cluster.ts';
import { CONFIG_MAPS } from './kinds/config.ts';
import { getKind } from './kinds/kind.ts';
import { leaseCalls } from './leases.ts';
import { objectCalls } from './object-calls.ts';
import { parseAnswer, parseObject } from './objects.ts';
import type { KubernetesCallOptions, KubernetesConnector, KubernetesSession, KubernetesTarget } from './port.ts';
import type { KubernetesRequest, KubernetesTransport, OpenTransport } from './transport.ts';
import { IchorError, messageOf } from '../base/errors.ts';
import type { ReadCache } from './read-cache.ts';
import { typedLists } from './typed-lists.ts';

const VERSION = z.object({ gitVersion: z.string() });
const ACCESS_REVIEW = z.object({ status: z.object({ allowed: z.boolean() }) });

/** Rebuilds each session over a cache. Kept beside the sessions, so that the port says nothing of requests. */
const cachingForms = new WeakMap<KubernetesSession, (cache: ReadCache) => KubernetesSession>();

export function createKubernetesConnector(clock: Clock, open: OpenTransport): KubernetesConnector {
  return {
    connect(target, credentials) {
      const server = socketKey(target.host, target.port);
      const transport = open(target, credentials);
      const exchange = createExchange(clock, server, transport, credentials.isLimited);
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

  const objects = objectCalls(exchange);

  return {
    target,
    version: (options) => get('/version', (body) => parseAnswer(VERSION, body).gitVersion, options),
    ready: (options) => get('/readyz', () => undefined, options),
    bornAt: (options) => get('/api/v1/namespaces/kube-system', parseCreationTime, options),

    isAllowed: (spec, options) =>
      send(
        {
          method: 'POST',
          path: '/apis/authorization.k8s.io/v1/subjectaccessreviews',
          body: JSON.stringify({ apiVersion: 'authorization.k8s.io/v1', kind: 'SubjectAccessReview', spec }),
        },
        (body) => parseAnswer(ACCESS_REVIEW, body).status.allowed,
        options,
      ),
    async configMap(place, options = {}) {
      const found = await getKind(objects, CONFIG_MAPS, place, options);

      return found && { data: found.data };
    },
    dialKubelet: (node, options) => dialKubelet(exchange, node, options),
    ...singleReads(get),
    ...typedLists(objects),
    ...leaseCalls(send),
    objects,
    close: () => transport.close(),
    [Symbol.dispose]() {
      this.close();
    },
  };
}

function parseCreationTime(body: string): number {
  const { creationTimestamp } = NAMESPACES.parse(parseObject(body)).metadata;
  if (creationTimestamp === 0)
    throw new IchorError('failed', 'the Kubernetes API did not say when the object was created');

  return creationTimestamp;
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

function singleReads(get: Get): Pick<KubernetesSession, 'kubeletHealthy' | 'podLog'> {
  return {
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
  };
}
