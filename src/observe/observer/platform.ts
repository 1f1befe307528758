/** Reads the add-ons that the cluster file names, and those that Ichor has installed earlier. */
import { servesClusterDns } from '../../addons/dns-service.ts';
import type { AddonInstaller } from '../../addons/installer.ts';
import { isOwnObject, readLiveAddon, type LiveAddon } from '../../addons/live-addon.ts';
import { foreignAddon, observeAddon, runningAddon } from '../../addons/observe.ts';
import { recipesOf, recipeText } from '../../addons/recipes.ts';
import { withChainRoots } from '../../addons/root-sync.ts';
import { messageOf } from '../../base/errors.ts';
import { rethrowIfNewerFormat } from '../../base/format-version.ts';
import { readFirstSync, type FirstSync } from '../../kubernetes/addons/first-sync.ts';
import { FROM_GIT, installedAddons } from '../../kubernetes/addons/inventory.ts';
import {
  listWorkloads,
  runningProducts,
  isDnsServer,
  type AddonObservation,
  type ForeignAddon,
} from '../../kubernetes/addons/observe.ts';
import { ownerOf, type Owner } from '../../kubernetes/addons/owner.ts';
import type { KubernetesSession, LiveObject } from '../../kubernetes/port.ts';
import { configuredDns } from '../../render/configured.ts';
import type { Cluster } from '../../spec/model.ts';
import { read, unread, type Fact, type PlatformObservation } from '../facts/observation.ts';
import type { Digest } from '../machine-config/digest.ts';
import { isFullObservation, type ObservationPass } from './passes.ts';
import { readChainOwnership } from '../../addons/chain/ownership.ts';
import type { Recipe } from '../../addons/recipe.ts';
import { findSecondArgoCds } from '../../kubernetes/addons/second-argocd.ts';

export interface PlatformDeps {
  readonly cluster: Cluster;
  readonly digest: Digest;
  readonly addons: AddonInstaller | undefined;
  isAdopted(addon: string): boolean;
}

export function platformPass(deps: PlatformDeps): ObservationPass {
  return async (seen, { observer, request, signal }) => {
    if (request.platform !== true && !isFullObservation(request)) return seen;
    if (seen.kubernetes.kind === 'unread') return { ...seen, platform: unread(seen.kubernetes.why) };

    const observePlatform = async (): Promise<Fact<PlatformObservation>> => {
      const session = observer.kubernetes.session();
      if (session === undefined) return unread('no API server has answered yet');

      try {
        return read(
          await readPlatform(deps, session, isFullObservation(request), signal),
          `Kubernetes API at ${session.target.host}`,
        );
      } catch (reason) {
        signal.throwIfAborted();
        rethrowIfNewerFormat(reason);
        return unread(messageOf(reason));
      }
    };
    const first = await observePlatform();

    // Retry once, so that a transient failure does not put installed add-ons into the plan.
    return {
      ...seen,
      platform: first.kind === 'unread' && isFullObservation(request) ? await observePlatform() : first,
    };
  };
}

/** Reads the add-ons and compares them with the cluster file. For a plan, it also dry-runs the pending changes. */
export async function readPlatform(
  deps: PlatformDeps,
  session: KubernetesSession,
  isForPlan: boolean,
  signal: AbortSignal,
): Promise<PlatformObservation> {
  const server = session.objects;
  const dns = configuredDns(deps.cluster);
  const [workloads, installed, services] = await Promise.all([
    listWorkloads(server, { signal }),
    installedAddons(server, { signal }),
    dns.isOfTalos ? undefined : server.list({ apiVersion: 'v1', plural: 'services' }, { signal }),
  ]);

  const recipes = recipesOf(deps.cluster);
  const { sync, leftToGit } = await readChainOwnership(server, recipes, installed, signal);
  const reading: AddonReading = { ...deps, session, signal, isForPlan, sync, leftToGit };
  const live = await readLiveAddons(reading, { recipes, installed, workloads });
  const comparisons = await compareAddons(reading, live);

  const foreignAddons = comparisons.flatMap(({ foreign }) => foreign ?? []);
  const products = runningProducts(workloads, (workload) => ownerAmong(live, workload));
  const secondArgoCds = findSecondArgoCds(workloads);
  const synced = await readSyncedRevisions(reading, products.gitOpsTools.length > 0);
  signal.throwIfAborted();

  return {
    addons: comparisons.flatMap(({ own }) => own ?? []),
    foreignAddons: foreignAddons.length > 0 ? foreignAddons : undefined,
    leftToGit: leftToGit.length > 0 ? leftToGit : undefined,
    secondArgoCds: secondArgoCds.length > 0 ? secondArgoCds : undefined,
    synced: synced.length > 0 ? synced : undefined,
    // Talos creates the Service of its CoreDNS together with the Deployment.
    hasDns: services === undefined ? workloads.some(isDnsServer) : servesClusterDns([...services, ...workloads], dns),
    ...products,
  };
}

interface AddonReading extends PlatformDeps {
  readonly sync: FirstSync | undefined;
  /** The names of the add-ons that Git owns. */
  readonly leftToGit: readonly string[];
  readonly session: KubernetesSession;
  readonly signal: AbortSignal;
  readonly isForPlan: boolean;
}

interface KnownAddons {
  readonly recipes: readonly Recipe[];
  /** The names of the add-ons that Ichor has installed. */
  readonly installed: readonly string[];
  readonly workloads: readonly LiveObject[];
}

function readLiveAddons(
  reading: AddonReading,
  { recipes, installed, workloads }: KnownAddons,
): Promise<readonly LiveAddon[]> {
  const recipesByName = new Map(recipes.map((recipe) => [recipe.name, recipe]));
  const names = [...new Set([...installed, ...recipesByName.keys()])];

  return Promise.all(
    names.map(async (name) => {
      const recipe = await completeFromGit(reading, recipesByName.get(name));
      const isLeftToGit = reading.leftToGit.includes(name);

      return readLiveAddon(reading.session.objects, { name, recipe, isLeftToGit, workloads }, reading.signal);
    }),
  );
}

function compareAddons(reading: AddonReading, live: readonly LiveAddon[]): Promise<readonly Comparison[]> {
  const { cluster, sync, leftToGit, isForPlan } = reading;
  const recipes = live.length === 0 ? [] : recipesOf(cluster, live.map(runningAddon));

  return Promise.all(
    live.map(async (addon): Promise<Comparison> => {
      const recipe = recipes.find(({ name }) => name === addon.name);
      const isLeftToGit = leftToGit.includes(addon.name);
      const call = { ...reading, previews: isForPlan && !isLeftToGit };
      const { own, foreign } = await compareAddon(addon, recipe, await completeFromGit(reading, recipe), call);

      if (isLeftToGit) return { own: own && withoutDifferences(own), foreign };
      if (own === undefined || sync === undefined || recipe?.onlySyncs !== true) return { own, foreign };

      return { own: withChainRoots(own, addon, sync), foreign };
    }),
  );
}

/** Returns the recipe as it is if its item cannot be read from Git. The plan reports that. */
async function completeFromGit(
  { addons, cluster, leftToGit, signal }: AddonReading,
  recipe: Recipe | undefined,
): Promise<Recipe | undefined> {
  if (recipe === undefined || addons === undefined || leftToGit.includes(recipe.name)) return recipe;
  return addons.gitItems.complete(recipe, cluster, signal).catch(() => recipe);
}

/** Without a bootstrap chain no step depends on the sync, so a failed read gives no revisions, and leaves the add-ons readable. */
async function readSyncedRevisions({ session, signal, sync, isForPlan }: AddonReading, hasGitOpsTool: boolean) {
  const isStillToRead = sync === undefined && isForPlan && hasGitOpsTool;
  const known = isStillToRead ? await readFirstSync(session.objects, signal).catch(() => undefined) : sync;

  return known?.revisions ?? [];
}

interface Comparison {
  readonly own: AddonObservation | undefined;
  readonly foreign: ForeignAddon | undefined;
}

/** Compares one add-on with the file. `recipe` is `written`, completed from Git. */
async function compareAddon(
  addon: LiveAddon,
  written: Recipe | undefined,
  recipe: Recipe | undefined,
  call: AddonReading & { readonly previews: boolean },
): Promise<Comparison> {
  const { addons, digest, session, signal } = call;
  const own = await observeAddon(addon, recipe, { server: session.objects, sources: addons?.sources, digest, signal });
  const foreign = foreignAddon(addon, recipe);
  if (!call.previews || !written || !recipe || !addons || recipe.onlyMissing === true) return { own, foreign };

  const isChangedInFile =
    own !== undefined && own.digest?.startsWith(FROM_GIT) !== true && own.digest !== digest(recipeText(written));
  const isChanged = isChangedInFile || (recipe !== written && own?.changes !== undefined);
  if (foreign === undefined ? !isChanged : !call.isAdopted(addon.name)) return { own, foreign };

  const preview = await addons.preview(recipe, addon, session, signal);
  return { own: own && { ...own, preview }, foreign: foreign && { ...foreign, preview } };
}

/** What Git changes or removes is no drift. */
function withoutDifferences({
  name,
  title,
  version,
  release,
  digest,
  proved,
  unready,
}: AddonObservation): AddonObservation {
  const identity = { name, title, version, digest };
  return { ...identity, release, proved, unready, size: 0, missing: [], handedOver: [] };
}

/** Returns the workload's owner, or the add-on's owner if the workload belongs to an add-on. */
function ownerAmong(addons: readonly LiveAddon[], workload: LiveObject): Owner {
  const addon = addons.find((candidate) => isOwnObject(candidate, workload));
  return addon === undefined ? ownerOf(workload) : (addon.otherOwner ?? { kind: 'ichor', addon: addon.name });
}
