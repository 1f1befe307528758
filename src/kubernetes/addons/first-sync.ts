/** Reads whether Flux or Argo CD has begun to apply its repository. A sync that Ichor did not create counts too. */
import { fieldsOf } from '../../base/record.ts';
import { APPLICATION_SETS, APPLICATIONS, type ArgoApplication } from '../kinds/argocd.ts';
import { titleOf } from '../kinds/fields.ts';
import {
  FLUX_INSTANCES,
  GIT_REPOSITORIES,
  KUSTOMIZATIONS,
  OCI_REPOSITORIES,
  type Kustomization,
} from '../kinds/flux.ts';
import { listGitOpsObjects, type GitOpsObject } from '../kinds/gitops.ts';
import { listKind } from '../kinds/kind.ts';
import type { Manifest, ObjectServer } from '../port.ts';
import { argoError } from './argo-status.ts';
import { referenceOf } from './manifests.ts';
import { ownerOf } from './owner.ts';
import { isSuspended, syncStateOf, unsyncedLines } from './state.ts';
import { syncedRevisionsOf, type SyncedRevision } from './synced-revisions.ts';
import { sourceError } from './fetch-failure.ts';
import type { FoundObject } from './kinds.ts';
import { withResourceHealth } from './argo-health.ts';

/** Each kind comes before those that depend on it. */
const KINDS = {
  GitRepository: GIT_REPOSITORIES,
  OCIRepository: OCI_REPOSITORIES,
  FluxInstance: FLUX_INSTANCES,
  Kustomization: KUSTOMIZATIONS,
  Application: APPLICATIONS,
};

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
  const all = await listGitOpsObjects(server, Object.values(KINDS), { signal });
  const hasSets = all.some((one) => setNameOf(one) !== undefined);
  const sets = hasSets ? await listKind(server, APPLICATION_SETS, { signal }) : [];

  const sync = firstSyncOf(all, sets);
  return sync.unready.length === 0 ? sync : firstSyncOf(await withResourceHealth(server, all, signal), sets);
}

type FailedSource = FoundObject & { readonly source: GitOpsObject };

/** The sources, Applications and ApplicationSets whose last attempt has failed. */
export async function readFailedSources(server: ObjectServer, signal: AbortSignal): Promise<readonly FailedSource[]> {
  const found: FailedSource[] = [];

  for (const { apiVersion, plural, parse } of [GIT_REPOSITORIES, OCI_REPOSITORIES, APPLICATIONS, APPLICATION_SETS])
    for (const live of await server.list({ apiVersion, plural }, { signal })) {
      const { name, namespace = 'default' } = live.metadata;
      const address = { apiVersion, plural, namespace, name };
      const source = parse(live);
      if (sourceError(source) !== undefined) found.push({ live, source, address, reference: referenceOf(live) });
    }

  return found;
}

export function firstSyncOf(all: readonly GitOpsObject[], sets: readonly GitOpsObject[] = []): FirstSync {
  const hasSynced = all.filter(appliesRepository).some(hasApplied);
  const roots = rootsAmong(all, sets);
  const isInSync = roots.filter(appliesRepository).some((root) => syncStateOf(root).kind === 'current');

  // A new FluxInstance has no status, and so looks ready before its operator has made the Kustomization.
  const starting = hasSynced ? [] : roots.filter(startsSync);
  return {
    hasSynced,
    revisions: syncedRevisionsOf(roots.filter(appliesRepository), all),
    hasOtherRoot: roots.some((one) => startsSync(one) && ownerOf(one).kind !== 'ichor'),
    unready: isInSync ? [] : [...unsyncedLines(roots), ...starting.map(notStartedLine)],
  };
}

function notStartedLine(root: GitOpsObject): string {
  return `${titleOf(root)}: ${isSuspended(root) ? 'it is suspended, so ' : ''}nothing is synced yet`;
}

/** True for the kinds that become ready only once the repository can be fetched. */
export function dependsOnRepository({ kind }: Pick<Manifest, 'kind'>): boolean {
  return Object.hasOwn(KINDS, kind);
}

/** The object may be a rendered manifest, which no API server has validated. */
export function startsSync({ kind, spec }: Manifest): boolean {
  return (
    kind === 'Kustomization' ||
    kind === 'Application' ||
    (kind === 'FluxInstance' && fieldsOf(spec)['sync'] !== undefined)
  );
}

function appliesRepository(object: GitOpsObject): object is Kustomization | ArgoApplication {
  return object.kind === 'Kustomization' || object.kind === 'Application';
}

/**
 * True for an Application that has fetched its source and applied all of it. Its health does not count, and neither do objects that have
 * left Git: without pruning, no sync removes them.
 */
export function hasNothingToApply(object: GitOpsObject): boolean {
  if (object.kind !== 'Application' || argoError(object) !== undefined) return false;

  const { sync, resources } = object.status;
  const differing = resources.filter(({ status }) => status === 'OutOfSync');
  const hasOnlyLeftovers = differing.length > 0 && differing.every(({ requiresPruning }) => requiresPruning);

  return sync.status === 'Synced' || (sync.status === 'OutOfSync' && hasOnlyLeftovers);
}

/** These fields outlast a later failure of the sync. */
function hasApplied({ kind, status }: Kustomization | ArgoApplication): boolean {
  return kind === 'Kustomization'
    ? status.lastAppliedRevision !== undefined || status.inventory.entries.length > 0
    : status.sync.status === 'Synced' || status.history.some(({ deployedAt }) => deployedAt !== undefined);
}

/** A generated Application has no tracking mark, so its ApplicationSet answers for it. */
function rootsAmong(all: readonly GitOpsObject[], sets: readonly GitOpsObject[]): readonly GitOpsObject[] {
  const synced = sets.filter((set) => ['argocd', 'flux'].includes(ownerOf(set, { isMarkEnough: true }).kind));
  const unmarked = all.filter(isRoot);
  const roots = unmarked.filter(
    (one) =>
      !synced.some(({ metadata }) => metadata.name === setNameOf(one) && metadata.namespace === one.metadata.namespace),
  );

  // An ApplicationSet at the top may be managed by one of its own Applications.
  return roots.some(appliesRepository) ? roots : unmarked;
}

function setNameOf({ metadata }: GitOpsObject): string | undefined {
  return metadata.ownerReferences.find(({ kind }) => kind === 'ApplicationSet')?.name;
}

/** A root was not made by another sync. It may manage itself. */
function isRoot(object: GitOpsObject): boolean {
  const { name, namespace } = object.metadata;
  const owner = ownerOf(object, { isMarkEnough: true });
  if (owner.kind === 'flux') return owner.by === 'HelmRelease' || owner.name === `${namespace}/${name}`;
  return owner.kind !== 'argocd' || owner.application === name;
}
