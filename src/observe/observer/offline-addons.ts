/**
 * Compares add-ons in an offline plan. The cluster's add-on digests are keyed with its secrets, so an observation also stores a public digest
 * for each add-on that matched the file at that time.
 */
import { recipeDigests, recipesOf } from '../../addons/recipes.ts';
import type { Cluster } from '../../spec/model.ts';
import { read, valueOf, type Fact, type Observation, type PlatformObservation } from '../facts/observation.ts';
import { createDigest, type Digest } from '../machine-config/digest.ts';
import { FROM_GIT } from '../../kubernetes/addons/inventory.ts';

/** The digest for offline plans. Its key is public, so use it only for texts without secrets. */
export function offlineDigest(): Digest {
  return createDigest('offline');
}

/** Offline digests, by the name of the add-on. */
export type SeenAddons = Readonly<Record<string, string>>;

export function seenAddons(cluster: Cluster, { platform }: Observation, digest: Digest): SeenAddons {
  const installed = (platform && valueOf(platform))?.addons ?? [];
  const keyed = recipeDigests(cluster, digest, installed);
  const offline = recipeDigests(cluster, offlineDigest(), installed);

  return Object.fromEntries(
    Object.entries(offline).filter(([name]) =>
      installed.some((one) => one.name === name && one.digest === keyed[name]),
    ),
  );
}

/**
 * Replaces the add-on digests with offline digests. If those were not recorded, the add-ons count as
 * unchanged and are listed in `notCompared`.
 */
export function withOfflineAddons(
  cluster: Cluster,
  observation: Observation,
  seen: SeenAddons | undefined,
): { readonly observation: Observation; readonly notCompared: readonly string[] } {
  const { platform } = observation;
  if (platform?.kind !== 'read') return { observation, notCompared: [] };

  const digests = seen ?? recipeDigests(cluster, offlineDigest(), platform.value.addons);
  const addons = platform.value.addons.map((addon) => {
    const digest = digests[addon.name];
    const stays = digest === undefined || addon.digest === undefined || addon.digest.startsWith(FROM_GIT);
    return stays ? addon : { ...addon, digest };
  });

  return {
    observation: { ...observation, platform: { ...platform, value: { ...platform.value, addons } } },
    notCompared: seen === undefined ? addons.map(({ name }) => `addon/${name}`) : [],
  };
}

/** A synthetic observation in which every add-on of the file runs and has passed its test on every node. */
export function addonsAsIfRunning(cluster: Cluster, source: string): Fact<PlatformObservation> {
  const digests = recipeDigests(cluster, offlineDigest());
  const recipes = recipesOf(cluster);
  const proved = cluster.nodes.map(({ name }) => name);
  const sound = { proved, size: 1, missing: [], unready: [], handedOver: [] };
  const running = (addon: string): PlatformObservation['networkAgents'] =>
    recipes
      .filter(({ name }) => name === addon)
      .map(({ product, title }) => ({ product, object: title, owner: 'Ichor', isIchors: true, isReady: true }));
  const addons = recipes.map(({ name, product, written }) => ({
    ...sound,
    name,
    title: product,
    version: written?.version,
    digest: digests[name] ?? '',
  }));

  return read({ addons, networkAgents: running('cni'), gitOpsTools: running('gitops') }, source);
}
