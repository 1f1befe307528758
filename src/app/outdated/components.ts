/** Lists a cluster's versioned components, with their configured version, running versions and release feed. Pure. */
import type { Recipe } from '../../addons/recipe.ts';
import { recipesOf } from '../../addons/recipes.ts';
import { addonReleases } from '../../catalog/addon-releases.ts';
import { KUBERNETES_RELEASES } from '../../catalog/releases.ts';
import { compareVersions } from '../../catalog/version.ts';
import { RELEASES } from '../../catalog/versions.ts';
import { addonState } from '../../lifecycle/add-ons/index.ts';
import { nodeIn, valueOf, type Observation } from '../../observe/facts/observation.ts';
import type { Cluster, NodeSpec } from '../../spec/model.ts';
import { installedFeatures } from '../../spec/node-features.ts';
import { createPatchReader } from '../../spec/patch-facts.ts';
import { patchedInstaller } from '../../spec/patched-installer.ts';
import { chartFeed } from './chart-feed.ts';
import type { Feed, Release } from './feeds.ts';
import type { Path } from '../../spec/tree.ts';

export interface Component {
  /** `talos`, `kubernetes`, or an add-on: `cilium`, `flux`, `longhorn`. */
  readonly name: string;
  /** The nodes that share this version field. Set only for Talos and Kubernetes. */
  readonly nodes?: readonly NodeSpec[];
  /** The path of the version field after classes are merged. Its last keys may be absent from the file. */
  readonly path: Path;
  readonly file: string | undefined;
  /** The running versions: several during an upgrade, and none if unknown. */
  readonly running: readonly string[];
  /** The version for a first install if the file sets none. */
  readonly fallback?: string;
  readonly feed: Feed | undefined;
  readonly releases: readonly Release[];
  /** The reason why editing the version in the file would not upgrade the component. */
  readonly unwritable?: string;
}

export function componentsOf(cluster: Cluster, observation?: Observation): readonly Component[] {
  const addons = recipesOf(cluster).filter(
    ({ name, version, item, onlySyncs }) =>
      version !== undefined || (['cni', 'gitops'].includes(name) && item === undefined && onlySyncs !== true),
  );
  return [
    ...groupsOf(cluster, 'talos').map((nodes) => talosComponent(nodes, observation)),
    ...groupsOf(cluster, 'kubernetes').map((nodes) => kubernetesComponent(nodes, observation)),
    ...addons.map((recipe) => addonComponent(cluster, recipe, observation)),
  ];
}

type Group = readonly [NodeSpec, ...NodeSpec[]];

function groupsOf(cluster: Cluster, key: string): readonly Group[] {
  const groups = new Map<string, [NodeSpec, ...NodeSpec[]]>();
  for (const node of cluster.nodes) {
    const place = JSON.stringify(cluster.originOf(['nodes', node.name, key])?.where);
    const group = groups.get(place);
    if (group === undefined) groups.set(place, [node]);
    else group.push(node);
  }

  return [...groups.values()];
}

function talosComponent(nodes: Group, observation: Observation | undefined): Component {
  const [{ name, talos, image }] = nodes;
  const read = createPatchReader();
  const pinned = nodes.find((node) => (node.image.installer ?? patchedInstaller(node, read)) !== undefined);
  const running = nodes.flatMap((node) => {
    const seen = observation && nodeIn(observation, node.name);
    return seen?.reached.kind === 'secure' ? (valueOf(seen.facts.talos) ?? []) : [];
  });

  return {
    name: 'talos',
    nodes,
    path: ['nodes', name, 'talos'],
    file: talos,
    running: [...new Set(running)].toSorted(compareVersions),
    feed: { kind: 'factory', url: image.factory ?? 'https://factory.talos.dev' },
    releases: RELEASES.map(({ patch, latest = patch }) => ({ version: latest })),
    unwritable:
      pinned && `the installer image of ${pinned.name} pins the version, so change the image and the version by hand`,
  };
}

function kubernetesComponent(nodes: Group, observation: Observation | undefined): Component {
  const [{ name, kubernetes }] = nodes;
  const server =
    observation && nodes.some(({ role }) => role === 'controlplane')
      ? valueOf(observation.kubernetes)?.version
      : undefined;
  const kubelets = nodes.map((node) => {
    const seen = observation && nodeIn(observation, node.name);
    return seen && valueOf(seen.facts.kubernetesNode)?.kubelet;
  });

  return {
    name: 'kubernetes',
    nodes,
    path: ['nodes', name, 'kubernetes'],
    file: kubernetes,
    running: [...new Set([server, ...kubelets].flatMap((version) => version || []))].toSorted(compareVersions),
    // Talos can run a release only after Sidero has built its kubelet.
    feed: { kind: 'registry', image: 'ghcr.io/siderolabs/kubelet' },
    releases: KUBERNETES_RELEASES.map((version) => ({ version })),
  };
}

function addonComponent(cluster: Cluster, recipe: Recipe, observation: Observation | undefined): Component {
  const { installed, foreign } = observation === undefined ? {} : addonState(recipe.name, observation);
  const running = (foreign ?? installed)?.version;
  const feed = releaseFeedFor(recipe);
  const ownFiles =
    feed === undefined ? 'it comes from your own chart or manifests, so Ichor cannot list its releases' : undefined;
  const inHelmfile = recipe.item?.helmfile && `its version is in ${recipe.item.helmfile}, so change it there`;

  return {
    name: recipe.product,
    path: [...addonKeyPath(cluster, recipe), 'version'],
    file: recipe.written?.version,
    running: running === undefined ? [] : [running],
    fallback: feed && (recipe.version ?? recipe.latest),
    feed,
    releases: feed === undefined ? [] : builtInVersions(cluster, recipe).map((version) => ({ version })),
    unwritable:
      foreign === undefined
        ? (inHelmfile ?? ownFiles)
        : `it is managed by ${foreign.owner}, so change its version there`,
  };
}

function addonKeyPath(cluster: Cluster, { name, product, item }: Recipe): Path {
  // The releases of a helmfile share one key.
  if (item !== undefined) return item.helmfile === undefined ? item.path : [...item.path, name];

  const { cni } = cluster.network;
  if (name === 'cni') return ['network', 'cni', (cni.kind === 'none' && cni.install?.product) || product];
  if (name === 'gitops') return ['gitops', product];

  const key = ['features', name, 'install'];
  const ofNodes = cluster.nodes.map((node) => ['nodes', node.name, ...key]);
  return [key, ...ofNodes].find((path) => cluster.originOf(path) !== undefined) ?? key;
}

function releaseFeedFor({ source, objects, version }: Recipe): Feed | undefined {
  if (source.kind === 'chart') return chartFeed(source);

  const [repository] = source.places.flatMap(
    (place) => /^https:\/\/(?:github|raw\.githubusercontent)\.com\/([^/]+\/[^/]+)\/.*VERSION/.exec(place)?.[1] ?? [],
  );
  if (repository !== undefined) return { kind: 'github', repository };

  // Ichor writes the workloads of some add-ons itself, and their version is an image's tag.
  const image = [...JSON.stringify(objects).matchAll(/"image":"([^":]+):v?([^"@]+)/g)].find(
    ([, , tag]) => tag === version?.replace(/^v/, ''),
  )?.[1];
  return image === undefined ? undefined : { kind: 'registry', image };
}

function builtInVersions(cluster: Cluster, { name, product }: Recipe): readonly string[] {
  const feature = installedFeatures(cluster).find((one) => one.name === name);
  if (feature !== undefined)
    return feature.addon.version === undefined || feature.wants.chart !== undefined ? [] : [feature.addon.version];

  const defaults = RELEASES.flatMap(
    ({ kubernetesDefault: kubernetes }) =>
      recipesOf({ ...cluster, features: [], kubernetes }).find((one) => one.name === name)?.latest ?? [],
  );

  return [...defaults, ...addonReleases(product).map(({ version }) => version)];
}
