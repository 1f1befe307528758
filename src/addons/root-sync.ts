/**
 * Decides when a run waits for the GitOps root: until it has synced once, and again after a change of its source or login. Any other
 * failure of the root is for Git to correct, and must not hold up the cluster's maintenance.
 */
import { isDeepStrictEqual } from 'node:util';
import { differsFrom } from '../kubernetes/addons/edits.ts';
import {
  dependsOnRepository,
  firstSyncOf,
  hasNothingToApply,
  readFirstSync,
  type FirstSync,
} from '../kubernetes/addons/first-sync.ts';
import { KindResolver } from '../kubernetes/addons/kinds.ts';
import { objectKey, referenceOf } from '../kubernetes/addons/manifests.ts';
import type { AddonObservation } from '../kubernetes/addons/observe.ts';
import { unsyncedLines } from '../kubernetes/addons/state.ts';
import { parseGitOpsObject } from '../kubernetes/kinds/gitops.ts';
import { texts } from '../kubernetes/objects.ts';
import type { LiveObject, Manifest, ObjectServer } from '../kubernetes/port.ts';
import { isOwnObject, type LiveAddon } from './live-addon.ts';
import type { Recipe } from './recipe.ts';
import { releaseChanges } from './release-changes.ts';
import { withResourceHealth } from '../kubernetes/addons/argo-health.ts';

interface RootQuery {
  readonly addon: LiveAddon;
  readonly server: ObjectServer;
  readonly signal: AbortSignal;
}

/** `own` are the sync objects that Ichor maintains. Those of the recipe that Git has taken over still use Ichor's login. */
export async function observeRoot(
  own: readonly LiveObject[],
  recipe: Recipe | undefined,
  { addon, server, signal }: RootQuery,
): Promise<Readonly<Record<'awaited' | 'unsynced', readonly string[]>>> {
  const kinds = new KindResolver(server);
  const others = (recipe?.objects ?? []).filter(
    (one) => dependsOnRepository(one) && !own.some((live) => keyOf(live) === keyOf(one)),
  );
  const found = await Promise.all(others.map((one) => kinds.find(referenceOf(one), { signal })));
  const roots = [...own, ...found.flatMap(({ live }) => live ?? [])].map(parseGitOpsObject);

  const all = await withResourceHealth(server, roots, signal);
  const unsynced = unsyncedLines(all);
  if (addon.inventory?.isSyncDue === true)
    return { unsynced, awaited: unsyncedLines(all.filter((one) => !hasNothingToApply(one))) };

  return { unsynced, awaited: firstSyncOf(all).hasSynced ? [] : unsyncedLines(all.slice(0, own.length)) };
}

/** Adds the roots that a release of the bootstrap chain has brought. */
export function withChainRoots(own: AddonObservation, { plain }: LiveAddon, sync: FirstSync): AddonObservation {
  if (sync.unready.length === 0) return own;

  const hasOwnRoot = plain.some(({ reference }) => dependsOnRepository(reference));
  const isAwaited = !sync.hasSynced || (own.isSyncDue === true && !hasOwnRoot);

  return {
    ...own,
    unready: [...new Set([...own.unready, ...(isAwaited ? sync.unready : [])])],
    unsynced: [...new Set([...(own.unsynced ?? []), ...sync.unready])],
  };
}

/** True if applying `objects` gives a root that has synced before another source, login or decryption key. */
export async function changesRoot(
  objects: readonly Manifest[],
  { recipe, adopts }: { readonly recipe: Recipe; readonly adopts: boolean },
  { addon, server, signal }: RootQuery,
): Promise<boolean> {
  if (recipe.name !== 'gitops' || !(await readFirstSync(server, signal)).hasSynced) return false;

  // The other Secrets are for the tool's own pods.
  const logins = (recipe.secrets ?? []).filter(({ registry, passwords }) => !registry && passwords.length === 0);
  const kinds = new KindResolver(server);

  for (const wanted of objects) {
    const isLogin = wanted.kind === 'Secret' && logins.some(({ name }) => name === wanted.metadata.name);
    if (!isLogin && !dependsOnRepository(wanted)) continue;
    const { live } = await kinds.find(referenceOf(wanted), { signal });
    if (live === undefined || ((adopts || isOwnObject(addon, live)) && isChanged(wanted, live, addon))) return true;
  }

  // Argo CD's `knownHosts` are a value of its chart.
  return addon.otherOwner === undefined && releaseChanges(recipe, addon).some((one) => one.includes(' configs.ssh.'));
}

function isChanged(wanted: Manifest, live: LiveObject, { plain }: LiveAddon): boolean {
  if (wanted.kind === 'Secret') return !isDeepStrictEqual(texts(wanted, 'data'), texts(live, 'data'));
  const applied = plain.find(({ reference }) => objectKey(reference) === keyOf(wanted))?.applied;
  return applied === undefined ? differsFrom(wanted, live) : !isDeepStrictEqual(applied['spec'], wanted['spec']);
}

function keyOf(object: Manifest): string {
  return objectKey(referenceOf(object));
}
