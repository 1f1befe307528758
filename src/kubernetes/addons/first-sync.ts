/** Reads whether Flux or Argo CD has begun to apply its repository. A sync that Ichor did not create counts too. */
import { map, objects, text } from '../objects.ts';
import type { LiveObject, Manifest, ObjectServer } from '../port.ts';
import { objectText, referenceOf } from './manifests.ts';
import { ownerOf } from './owner.ts';
import { argoError, isSuspended, stateOf, unreadyLines } from './state.ts';
import { syncedRevisionsOf, type SyncedRevision } from './synced-revisions.ts';
import { sourceError } from './fetch-failure.ts';
import type { FoundObject } from './kinds.ts';
import { withResourceHealth } from './argo-health.ts';

/** Each kind comes before those that depend on it. */
const KINDS = [
  { kind: 'GitRepository', apiVersion: 'source.toolkit.fluxcd.io/v1', plural: 'gitrepositories' },
  { kind: 'OCIRepository', apiVersion: 'source.toolkit.fluxcd.io/v1', plural: 'ocirepositories' },
  { kind: 'FluxInstance', apiVersion: 'fluxcd.controlplane.io/v1', plural: 'fluxinstances' },
  { kind: 'Kustomization', apiVersion: 'kustomize.toolkit.fluxcd.io/v1', plural: 'kustomizations' },
  { kind: 'Application', apiVersion: 'argoproj.io/v1alpha1', plural: 'applications' },
] as const;

export const APPLICATION_SETS = { apiVersion: 'argoproj.io/v1alpha1', plural: 'applicationsets' } as const;

export interface FirstSync {
  /** The tool has applied objects from its repository at least once. */
  readonly hasSynced: boolean;
  /** Somebody other than Ichor has set up a sync. */
  readonly hasOtherRoot: boolean;
  /** Why no root is in sync. Empty if one is, or if none is expected. */
  readonly unready: readonly string[];
  /** What the roots have applied. */
  readonly revisions: readonly SyncedRevision[];
}

export async function readFirstSync(server: ObjectServer, signal: AbortSignal): Promise<FirstSync> {
  const lists = KINDS.map(({ apiVersion, plural }) => server.list({ apiVersion, plural }, { signal }));
  const all = (await Promise.all(lists)).flat();
  const sets = all.some((one) => setNameOf(one) !== undefined) ? await server.list(APPLICATION_SETS, { signal }) : [];
  const sync = firstSyncOf(all, sets);
  return sync.unready.length === 0 ? sync : firstSyncOf(await withResourceHealth(server, all, signal), sets);
}

type FailedSource = FoundObject & { readonly live: LiveObject };

/** The sources, Applications and ApplicationSets whose last attempt has failed. */
export async function readFailedSources(server: ObjectServer, signal: AbortSignal): Promise<readonly FailedSource[]> {
  const found: FailedSource[] = [];
  const kinds = [...KINDS.filter(({ kind }) => /Repository|Application/.test(kind)), APPLICATION_SETS];

  for (const { apiVersion, plural } of kinds)
    for (const live of await server.list({ apiVersion, plural }, { signal })) {
      const { name, namespace = 'default' } = live.metadata;
      const address = { apiVersion, plural, namespace, name };
      if (sourceError(live) !== undefined) found.push({ live, address, reference: referenceOf(live) });
    }

  return found;
}

export function firstSyncOf(all: readonly LiveObject[], sets: readonly LiveObject[] = []): FirstSync {
  const hasSynced = all.filter(appliesRepository).some(hasApplied);
  const roots = rootsAmong(all, sets);
  const isInSync = roots.filter(appliesRepository).some((root) => stateOf(root).kind === 'current');

  // A new FluxInstance has no status, and so looks ready before its operator has made the Kustomization.
  const starting = hasSynced ? [] : roots.filter(startsSync);
  return {
    hasSynced,
    revisions: syncedRevisionsOf(roots.filter(appliesRepository), all),
    hasOtherRoot: roots.some((one) => startsSync(one) && ownerOf(one).kind !== 'ichor'),
    unready: isInSync ? [] : [...unreadyLines(roots), ...starting.map(notStartedLine)],
  };
}

function notStartedLine(root: LiveObject): string {
  return `${objectText(referenceOf(root))}: ${isSuspended(root) ? 'it is suspended, so ' : ''}nothing is synced yet`;
}

/** True for the kinds that become ready only once the repository can be fetched. */
export function dependsOnRepository({ kind }: Pick<Manifest, 'kind'>): boolean {
  return KINDS.some((one) => one.kind === kind);
}

export function startsSync(object: Manifest): boolean {
  return appliesRepository(object) || (object.kind === 'FluxInstance' && map(object, 'spec')['sync'] !== undefined);
}

function appliesRepository({ kind }: Manifest): boolean {
  return kind === 'Kustomization' || kind === 'Application';
}

/**
 * True for an Application that has fetched its source and applied all of it. Its health does not count, and neither do objects that have
 * left Git: without pruning, no sync removes them.
 */
export function hasNothingToApply(object: LiveObject): boolean {
  if (object.kind !== 'Application' || argoError(object) !== undefined) return false;
  const status = map(object, 'status');
  const sync = text(map(status, 'sync'), 'status');
  const differing = objects(status['resources']).filter((one) => one['status'] === 'OutOfSync');
  const hasOnlyLeftovers = differing.length > 0 && differing.every((one) => one['requiresPruning'] === true);
  return sync === 'Synced' || (sync === 'OutOfSync' && hasOnlyLeftovers);
}

/** These fields outlast a later failure of the sync. */
function hasApplied(object: LiveObject): boolean {
  const status = map(object, 'status');
  return (
    text(status, 'lastAppliedRevision') !== undefined ||
    objects(map(status, 'inventory')['entries']).length > 0 ||
    objects(status['history']).some((entry) => 'deployedAt' in entry) ||
    text(map(status, 'sync'), 'status') === 'Synced'
  );
}

/** A generated Application has no tracking mark, so its ApplicationSet answers for it. */
function rootsAmong(all: readonly LiveObject[], sets: readonly LiveObject[]): readonly LiveObject[] {
  const synced = sets.filter((set) => ['argocd', 'flux'].includes(ownerOf(set, { isMarkEnough: true }).kind));
  const unmarked = all.filter(isRoot);
  const roots = unmarked.filter(
    (one) =>
      !synced.some(({ metadata }) => metadata.name === setNameOf(one) && metadata.namespace === one.metadata.namespace),
  );

  // An ApplicationSet at the top may be managed by one of its own Applications.
  return roots.some(appliesRepository) ? roots : unmarked;
}

function setNameOf({ metadata }: LiveObject): string | undefined {
  return text(objects(metadata['ownerReferences']).find(({ kind }) => kind === 'ApplicationSet') ?? {}, 'name');
}

/** A root was not made by another sync. It may manage itself. */
function isRoot(object: LiveObject): boolean {
  const { name, namespace } = object.metadata;
  const owner = ownerOf(object, { isMarkEnough: true });
  if (owner.kind === 'flux') return owner.by === 'HelmRelease' || owner.name === `${namespace}/${name}`;
  return owner.kind !== 'argocd' || owner.application === name;
}
