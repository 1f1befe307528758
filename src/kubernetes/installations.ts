/** Lists a cluster's top-level installations, leaving out objects created by GitOps or an operator. */
import { ownerOf, type Owner } from './addons/owner.ts';
import { APPLICATIONS, sourcesIn } from './kinds/argocd.ts';
import { namespacedName, titleOf } from './kinds/fields.ts';
import { GIT_REPOSITORIES, KUSTOMIZATIONS, type FluxReference, type FluxSource } from './kinds/flux.ts';
import type { Kind } from './kinds/kind.ts';
import { objects } from './objects.ts';
import type { KubernetesCallOptions, LiveObject, Manifest, ObjectServer } from './port.ts';

export interface Installation {
  readonly object: LiveObject;
  readonly owner: Owner;
  /** The folder that an Application or a Kustomization syncs. */
  readonly sync?: { readonly repo: string; readonly path: string };
}

const KINDS = [
  ['apps', 'daemonsets'],
  ['apps', 'deployments'],
  ['apps', 'statefulsets'],
  ['batch', 'cronjobs'],
  ['argoproj.io', 'applications'],
  ['argoproj.io', 'applicationsets'],
  ['kustomize.toolkit.fluxcd.io', 'kustomizations'],
  ['helm.toolkit.fluxcd.io', 'helmreleases'],
] as const;

export type ListKind = (group: string, plural: string) => Promise<readonly LiveObject[]>;

/** Returns a function that lists a kind in all namespaces, in whichever version of its group serves it. */
export async function kindLister(server: ObjectServer, options?: KubernetesCallOptions): Promise<ListKind> {
  const served = await server.apiVersions(options);
  return async (group, plural) => {
    for (const apiVersion of served.filter((version) => version.startsWith(`${group}/`))) {
      const found = await server.list({ apiVersion, plural }, options);
      if (found.length > 0) return found;
    }
    return [];
  };
}

/** Lists a declared kind, also from an older release that serves it in another version. */
export async function listInAnyVersion<T>(
  list: ListKind,
  { apiVersion, plural, parse }: Kind<T>,
): Promise<readonly T[]> {
  const [group = ''] = apiVersion.split('/');

  return (await list(group, plural)).map((object) => parse(object));
}

export async function listInstallations(list: ListKind): Promise<readonly Installation[]> {
  const all = (await Promise.all(KINDS.map(([group, plural]) => list(group, plural)))).flat();
  const repositories = await listInAnyVersion(list, GIT_REPOSITORIES);
  const parentOf = (object: LiveObject): LiveObject | undefined => deployerOf(object, all);

  // A top-level installation may deploy itself, directly or through one of its children, so allow for cycles.
  const isRoot = (object: LiveObject): boolean => {
    const ancestors = new Set<LiveObject>();
    for (let next = parentOf(object); next !== undefined && !ancestors.has(next); next = parentOf(next))
      ancestors.add(next);
    return ancestors.size === 0 || ancestors.has(object);
  };

  return all
    .filter((object) => objects(object.metadata['ownerReferences']).length === 0 && isRoot(object))
    .map((object) => ({
      object,
      owner: ownerOf(object, { isMarkEnough: true }),
      sync: syncSourceOf(object, repositories),
    }));
}

/** Finds the Application, Kustomization or HelmRelease that deploys an object. */
export function deployerOf<T extends Manifest>(object: Manifest, candidates: readonly T[]): T | undefined {
  const owner = ownerOf(object, { isMarkEnough: true });
  if (owner.kind === 'flux')
    return candidates.find((one) => one.kind === owner.by && namespacedName(one) === owner.name);
  if (owner.kind !== 'argocd') return undefined;

  return candidates.find(
    ({ kind, metadata: { name, namespace } }) =>
      kind === 'Application' && [name, `${namespace}_${name}`].includes(owner.application),
  );
}

/** Finds what a `sourceRef` or `chartRef` of a Flux object refers to. */
export function resolveFluxReference<T extends Manifest>(
  reference: FluxReference | undefined,
  from: Manifest,
  candidates: readonly T[],
): T | undefined {
  if (reference === undefined) return undefined;

  const place = `${reference.namespace ?? from.metadata.namespace}/${reference.name}`;
  return candidates.find((one) => one.kind === reference.kind && namespacedName(one) === place);
}

/** Returns a display name, such as `Helm release web/shop`. It is the same for all objects of one release or add-on. */
export function installationName({ object, owner }: Installation): string {
  if (owner.kind === 'helm') return `Helm release ${owner.release}`;
  return owner.kind === 'ichor' ? `add-on ${owner.addon}` : titleOf(object);
}

function syncSourceOf(object: LiveObject, repositories: readonly FluxSource[]): Installation['sync'] {
  if (object.kind === 'Kustomization') {
    const { sourceRef, path = '.' } = KUSTOMIZATIONS.parse(object).spec;
    const repo = resolveFluxReference(sourceRef, object, repositories)?.spec.url;

    return repo === undefined ? undefined : { repo, path };
  }

  const [source, ...others] = object.kind === 'Application' ? sourcesIn(APPLICATIONS.parse(object).spec) : [];
  if (source?.repoURL === undefined || others.length > 0 || source.chart !== undefined) return undefined;

  return { repo: source.repoURL, path: source.path ?? '.' };
}
