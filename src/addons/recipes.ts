/** The add-ons that the cluster file asks for. */
import { dirname } from 'node:path';
import type { Cluster, CniWants } from '../spec/model.ts';
import { gitOpsOf } from '../spec/gitops.ts';
import { argoCdRecipe } from './argocd.ts';
import { calicoRecipe } from './calico.ts';
import { ciliumRecipe } from './cilium.ts';
import { installedFeatures } from '../spec/node-features.ts';
import { atRunningVersion, featureRecipe } from './feature-recipe.ts';
import type { GitChart } from './git/held-chart.ts';
import { fluxRecipe } from './flux.ts';
import { podImages } from './pod-images.ts';
import type { Recipe, RecipeProof, SecretRecipe } from './recipe.ts';
import { unnamedKeys } from './secrets.ts';
import type { RunningAddon } from '../kubernetes/addons/observe.ts';
import { chainRecipes } from './chain/recipes.ts';
import { withPortablePaths } from './portable-paths.ts';

const NETWORK_PROOF: RecipeProof = { what: 'pods reach one another over TCP' };

/** A feature without a pinned version keeps its version from `running`, so that upgrading Ichor upgrades no add-on. */
export function recipesOf(cluster: Cluster, running: readonly RunningAddon[] = []): readonly Recipe[] {
  const { cni } = cluster.network;
  const wants = cni.kind === 'none' ? cni.install : undefined;
  const { argocd, flux } = gitOpsOf(cluster);
  const release = running.find(({ name }) => name === 'gitops')?.release?.name;
  const platform = {
    cni: wants === undefined ? [] : [{ ...cniRecipe(cluster, wants), written: wants }],
    kept: keptSecrets(cluster),
    gitops: [
      ...(argocd === undefined ? [] : [{ ...argoCdRecipe(cluster, argocd, release), written: argocd }]),
      ...(flux === undefined ? [] : [{ ...fluxRecipe(cluster, flux), written: flux }]),
    ],
  };
  const first =
    cluster.bootstrap === undefined
      ? [...platform.cni, ...platform.kept, ...platform.gitops]
      : chainRecipes(cluster, cluster.bootstrap, platform);
  const recipes = [
    ...first.map((recipe) => (recipe.name === 'cni' ? { ...recipe, proof: NETWORK_PROOF } : recipe)),
    ...installedFeatures(cluster).map((feature) => ({
      ...featureRecipe(atRunningVersion(feature, running), podImages(cluster).test, cluster.file),
      written: feature.wants,
    })),
  ];

  return recipes.map((recipe) => withContents({ ...recipe, folder: dirname(cluster.file) }, cluster));
}

/** Restores the previous cluster's sealing keys and tokens, which workloads installed by GitOps need. */
function keptSecrets({ keep, addonFiles = {} }: Cluster): readonly Recipe[] {
  if (keep === undefined || addonFiles[keep.file] === undefined) return [];
  const source = { kind: 'files' as const, places: [keep.file], namespace: 'default' };
  return [
    { name: 'kept-secrets', product: 'kept-secrets', title: 'saved Secrets', source, objects: [], onlyMissing: true },
  ];
}

function withContents(recipe: Recipe, { addonFiles = {} }: Cluster): Recipe {
  const { source } = recipe;
  const places = source.kind === 'chart' ? [source.chart] : source.places;
  const contents = places.flatMap((place) => addonFiles[place] ?? []);
  return contents.length === 0 ? recipe : { ...recipe, contents };
}

function cniRecipe(cluster: Cluster, wants: CniWants): Recipe {
  if (wants.product === 'cilium') return ciliumRecipe(cluster, wants);
  if (wants.product === 'calico') return calicoRecipe(cluster, wants);

  const { chart, manifests = [], version, values = {} } = wants;
  const common = { name: 'cni', objects: [] };
  if (chart === undefined) {
    const source = { kind: 'files' as const, places: manifests, namespace: 'kube-system' };
    return { ...common, product: 'manifests', title: 'the CNI', source };
  }

  const { name, repository, release, namespace } = chart;
  const from = repository === undefined ? {} : { repository };

  return {
    ...common,
    product: release,
    title: release,
    version,
    source: { kind: 'chart', chart: name, ...from, release, namespace, values },
  };
}

/** The add-on as declared in the GitOps repository, without Ichor's additions. */
export function recipeFromGit({ name, product, title, follows }: Recipe, { version, source }: GitChart): Recipe {
  return {
    name,
    product,
    title,
    version,
    source,
    objects: [],
    follows,
  };
}

/** Serialises the add-on's inputs; any change to them is an upgrade. An unpinned version is left out. */
export function recipeText(recipe: Recipe): string {
  return literalText(withPortablePaths(recipe));
}

/** Up to 0.5, a digest covered the paths as they were from the working directory. Such a digest counts as the recipe's present one. */
export function migratedDigest(
  recorded: string | undefined,
  recipe: Recipe | undefined,
  digest: (text: string) => string,
): string | undefined {
  return recipe === undefined
    ? recorded
    : recorded?.replace(digest(literalText(recipe)), () => digest(recipeText(recipe)));
}

function literalText(recipe: Recipe): string {
  const { product, version, digestedSource: source = recipe.source, contents, objects, secrets, item } = recipe;
  const digested = secrets?.map(digestedSecret);

  return JSON.stringify({ product, version, source, contents, objects, secrets: digested, inGit: item?.inGit });
}

/** Recorded digests have an unnamed key as the variable of that name. */
function digestedSecret(secret: SecretRecipe): SecretRecipe {
  const variables = unnamedKeys(secret).map((key) => [key, { env: key }]);

  return variables.length === 0 ? secret : { ...secret, data: { ...secret.data, ...Object.fromEntries(variables) } };
}

/** The digests, keyed by add-on name. */
export function recipeDigests(
  cluster: Cluster,
  digest: (text: string) => string,
  running: readonly RunningAddon[] = [],
): Readonly<Record<string, string>> {
  return Object.fromEntries(recipesOf(cluster, running).map((recipe) => [recipe.name, digest(recipeText(recipe))]));
}
