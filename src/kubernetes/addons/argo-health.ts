/** Finds the resources that make an Application unhealthy. From version 3.0 on, Argo CD keeps their health only in its own cache. */
import type { Fields } from '../../base/record.ts';
import { deployerOf } from '../installations.ts';
import { map, objects, text } from '../objects.ts';
import type { LiveObject, ObjectServer } from '../port.ts';
import { applicationSetError } from './argo-status.ts';
import { KindResolver } from './kinds.ts';
import { stateOf } from './state.ts';

/** The API groups whose objects have no health that `stateOf` could tell. They include Secrets, and CRDs of many megabytes. */
const WITHOUT_HEALTH = /^$|^policy$|^autoscaling$|(?<!apiregistration)\.k8s\.io$/;

type FindResource = (resource: Fields) => Promise<LiveObject | undefined>;

/**
 * Fills in `status.resources[].health` of each unhealthy Application from the live objects. It costs one list for each kind and namespace,
 * and nothing while all are healthy. A resource that cannot be read stays without a health.
 */
export function withResourceHealth(
  server: ObjectServer,
  all: readonly LiveObject[],
  signal: AbortSignal,
): Promise<readonly LiveObject[]> {
  const kinds = new KindResolver(server);
  const lists = new Map<string, Promise<readonly LiveObject[]>>();
  const list = async (apiVersion: string, kind: string, namespace: string): Promise<readonly LiveObject[]> => {
    try {
      const address = await kinds.addressOf({ apiVersion, kind, namespace, name: '' }, { signal });
      if (address === undefined) return [];
      const { name: _, ...selection } = address;
      return await server.list(selection, { signal });
    } catch {
      signal.throwIfAborted();
      return [];
    }
  };
  const find: FindResource = async (resource) => {
    const parts = ['group', 'version', 'kind', 'namespace'].map((key) => text(resource, key) ?? '');
    const [group = '', version = '', kind = '', namespace = ''] = parts;
    if (WITHOUT_HEALTH.test(group)) return undefined;
    const listed = lists.get(parts.join('/')) ?? list(`${group}/${version}`, kind, namespace);
    lists.set(parts.join('/'), listed);
    return (await listed).find(({ metadata }) => metadata.name === resource['name']);
  };

  return Promise.all(all.map((live) => explained(live, find, [])));
}

/** `parents` are the uids of the Applications above this one. An Application may deploy itself. */
async function explained(application: LiveObject, find: FindResource, parents: readonly string[]): Promise<LiveObject> {
  const status = map(application, 'status');
  const listed = objects(status['resources']);
  const health = healthOf(application);
  const isUnhealthy = application.kind === 'Application' && (health === 'Degraded' || health === 'Progressing');
  if (!isUnhealthy || listed.some((one) => 'health' in one)) return application;

  const path = [...parents, application.metadata.uid];
  const found = (await Promise.all(listed.map((one) => find(one)))).map((live) =>
    live !== undefined && !path.includes(live.metadata.uid) && isResourceOf(application, live) ? live : undefined,
  );
  const own = found.map((live) => (live === undefined || live.kind === 'Application' ? undefined : unhealthy(live)));
  const ofChild = async (live: LiveObject | undefined): Promise<Fields | undefined> =>
    live?.kind === 'Application' && healthOf(live) === health
      ? { ...unhealthy(await explained(live, find, path)), status: health }
      : undefined;

  // A child Application passes its health on only if Argo CD is configured so, and is therefore the last suspect.
  const causes = own.some(Boolean) ? own : await Promise.all(found.map((live) => ofChild(live)));
  const resources = listed.map((one, index) => ({ ...one, health: causes[index] }));
  return { ...application, status: { ...status, resources } };
}

/** An Application may deploy to another cluster, and this one may have a namesake of its resource. */
function isResourceOf(application: LiveObject, live: LiveObject): boolean {
  const { server } = map(map(application, 'spec'), 'destination');
  return server === 'https://kubernetes.default.svc' || deployerOf(live, [application]) !== undefined;
}

function unhealthy(live: LiveObject): Fields | undefined {
  const message = live.kind === 'ApplicationSet' ? applicationSetError(live) : undefined;
  if (message !== undefined) return { status: 'Degraded', message };
  const state = stateOf(live);
  if (state.kind === 'current') return undefined;
  return { status: state.kind === 'failed' ? 'Degraded' : 'Progressing', message: state.why };
}

function healthOf(application: LiveObject): string | undefined {
  return text(map(map(application, 'status'), 'health'), 'status');
}
