/**
 * Add-ons in a plan without secrets. The cluster knows each by a digest that is keyed with its secrets, so an observation also has the digest
 * without that key, of every add-on that ran as the file wanted it then.
 */
import { recipeDigests, recipesOf } from '../../addons/recipes.ts';
import type { Cluster } from '../../spec/model.ts';
import { read, valueOf, type Fact, type Observation, type PlatformObservation } from '../facts/observation.ts';
import { createDigest, type Digest } from '../machine-config/digest.ts';
import { FROM_GIT } from '../../kubernetes/addons/inventory.ts';
import { optional } from '../../base/record.ts';

/** Of offline plans. Its key is public: it is only for texts that hold no secret. */
export function offlineDigest(): Digest {
  return createDigest('offline');
}

/** Offline digests, by the name of the add-on. */
export type SeenAddons = Readonly<Record<string, string>>;

export function seenAddons(cluster: Cluster, { platform }: Observation, digest: Digest): SeenAddons {
  const installed = (platform && valueOf(platform))?.addons ?? [];
  const [keyed, offline] = [
    recipeDigests(cluster, digest, installed),
    recipeDigests(cluster, offlineDigest(), installed),
  ];
  return Object.fromEntries(
    Object.entries(offline).filter(([name]) =>
      installed.some((one) => one.name === name && one.digest === keyed[name]),
    ),
  );
}

/** The observation with offline digests. One of an earlier release has none: its add-ons count as unchanged, and are named. */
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

/** Of a cluster in which every add-on of the file runs, and was tried on every node. */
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
    ...optional('version', written?.version),
    digest: digests[name] ?? '',
  }));
  return read({ addons, networkAgents: running('cni'), gitOpsTools: running('gitops') }, source);
}
