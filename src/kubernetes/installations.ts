/** Lists a cluster's top-level installations, leaving out objects created by GitOps or an operator. */
import { ownerOf, type Owner } from './addons/owner.ts';
import { map, objects, text } from './objects.ts';
import type { KubernetesCallOptions, LiveObject, ObjectServer } from './port.ts';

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

export async function listInstallations(list: ListKind): Promise<readonly Installation[]> {
  const all = (await Promise.all(KINDS.map(([group, plural]) => list(group, plural)))).flat();
  const repositories = await list('source.toolkit.fluxcd.io', 'gitrepositories');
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
export function deployerOf(object: LiveObject, candidates: readonly LiveObject[]): LiveObject | undefined {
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
export function resolveFluxReference(
  reference: Readonly<Record<string, unknown>>,
  from: LiveObject,
  candidates: readonly LiveObject[],
): LiveObject | undefined {
  const place = `${text(reference, 'namespace') ?? from.metadata.namespace}/${text(reference, 'name')}`;
  return candidates.find((one) => one.kind === reference['kind'] && namespacedName(one) === place);
}

/** Returns a display name, such as `Helm release web/shop`. It is the same for all objects of one release or add-on. */
export function installationName({ object, owner }: Installation): string {
  if (owner.kind === 'helm') return `Helm release ${owner.release}`;
  return owner.kind === 'ichor' ? `add-on ${owner.addon}` : objectName(object);
}

export function objectName(object: LiveObject): string {
  return `${object.kind} ${namespacedName(object)}`;
}

function namespacedName({ metadata }: LiveObject): string {
  return `${metadata.namespace}/${metadata.name}`;
}

function syncSourceOf(object: LiveObject, repositories: readonly LiveObject[]): Installation['sync'] {
  const spec = map(object, 'spec');
  if (object.kind === 'Kustomization') {
    const repo = text(map(resolveFluxReference(map(spec, 'sourceRef'), object, repositories) ?? {}, 'spec'), 'url');
    return repo === undefined ? undefined : { repo, path: text(spec, 'path') ?? '.' };
  }

  const [source = {}, ...others] = objects(spec['sources'] ?? [spec['source']]);
  const repo = text(source, 'repoURL');
  if (repo === undefined || others.length > 0 || source['chart'] !== undefined) return undefined;

  return { repo, path: text(source, 'path') ?? '.' };
}
