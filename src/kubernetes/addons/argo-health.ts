/** Finds the resources that make an Application unhealthy. From version 3.0 on, Argo CD keeps their health only in its own cache. */
import { deployerOf } from '../installations.ts';
import {
  APPLICATION_SETS,
  APPLICATIONS,
  isOfArgoCd,
  type ArgoApplication,
  type ArgoResource,
} from '../kinds/argocd.ts';
import type { GitOpsObject } from '../kinds/gitops.ts';
import type { LiveObject, ObjectServer } from '../port.ts';
import { applicationSetError } from './argo-status.ts';
import { KindResolver } from './kinds.ts';
import { stateOf, syncStateOf } from './state.ts';

/** The API groups whose objects have no health that `stateOf` could tell. They include Secrets, and CRDs of many megabytes. */
const WITHOUT_HEALTH = /^$|^policy$|^autoscaling$|(?<!apiregistration)\.k8s\.io$/;

type Health = ArgoResource['health'];
type FindResource = (resource: ArgoResource) => Promise<LiveObject | undefined>;

/**
 * Fills in `status.resources[].health` of each unhealthy Application from the live objects. It costs one list for each kind and namespace,
 * and nothing while all are healthy. A resource that cannot be read stays without a health, and its Application stays unhealthy.
 */
export function withResourceHealth(
  server: ObjectServer,
  all: readonly GitOpsObject[],
  signal: AbortSignal,
): Promise<readonly GitOpsObject[]> {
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
  const find: FindResource = async ({ group, version, kind, namespace, name }) => {
    if (WITHOUT_HEALTH.test(group)) return undefined;

    const apiVersion = `${group}/${version}`;
    const listed = lists.getOrInsertComputed(`${apiVersion}/${kind}/${namespace}`, () =>
      list(apiVersion, kind, namespace),
    );

    return (await listed).find(({ metadata }) => metadata.name === name);
  };

  return Promise.all(all.map(async (one) => (one.kind === 'Application' ? explained(one, find, []) : one)));
}

/** `parents` are the uids of the Applications above this one. An Application may deploy itself. */
async function explained(
  application: ArgoApplication,
  find: FindResource,
  parents: readonly string[],
): Promise<ArgoApplication> {
  const { health, resources: listed } = application.status;
  const isUnhealthy = health.status === 'Degraded' || health.status === 'Progressing';
  if (!isUnhealthy || listed.some((one) => one.health !== undefined)) return application;

  const path = [...parents, application.metadata.uid];
  const found = (await Promise.all(listed.map((one) => find(one)))).map((live) =>
    live !== undefined && !path.includes(live.metadata.uid) && isResourceOf(application, live) ? live : undefined,
  );
  const own = found.map((live) => (live === undefined || isOfArgoCd(live, 'Application') ? undefined : healthOf(live)));

  const ofChild = async (live: LiveObject | undefined): Promise<Health> => {
    const child = live && isOfArgoCd(live, 'Application') ? APPLICATIONS.parse(live) : undefined;
    if (child?.status.health.status !== health.status) return undefined;

    const state = syncStateOf(await explained(child, find, path));
    return { status: health.status, message: state.kind === 'current' ? undefined : state.why };
  };

  // A child Application passes its health on only if Argo CD is configured so, and is therefore the last suspect.
  const causes = own.some(Boolean) ? own : await Promise.all(found.map((live) => ofChild(live)));
  const resources = listed.map((one, index) => ({ ...one, health: causes[index] }));

  return { ...application, status: { ...application.status, resources } };
}

/** An Application may deploy to another cluster, and this one may have a namesake of its resource. */
function isResourceOf(application: ArgoApplication, live: LiveObject): boolean {
  const { server } = application.spec.destination;
  return server === 'https://kubernetes.default.svc' || deployerOf(live, [application]) !== undefined;
}

/** Undefined for a healthy object. */
function healthOf(live: LiveObject): Health {
  const message = isOfArgoCd(live, 'ApplicationSet') ? applicationSetError(APPLICATION_SETS.parse(live)) : undefined;
  if (message !== undefined) return { status: 'Degraded', message };

  const state = stateOf(live);
  if (state.kind === 'current') return undefined;

  return { status: state.kind === 'failed' ? 'Degraded' : 'Progressing', message: state.why };
}
