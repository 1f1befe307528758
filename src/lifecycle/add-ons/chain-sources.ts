/** Finds the version of each chart of the bootstrap chain, and the commit or file that it comes from. */
import { isLocalChart } from '../../addons/helm/commands.ts';
import type { Recipe } from '../../addons/recipe.ts';
import { recipeFromGit } from '../../addons/recipes.ts';
import { wantedVersion } from '../../addons/release-changes.ts';
import { shortCommit } from '../../base/git-history.ts';
import type { PlatformObservation } from '../../observe/facts/observation.ts';
import { repositoryToRead } from '../../spec/gitops.ts';
import type { RunDeps } from '../core/runner/operation.ts';
import type { ChainSource } from '../core/step/draft.ts';

/** The part of a run that the check needs. An import has no more. */
export type ChainDeps = Pick<RunDeps, 'cluster' | 'rendered'> & {
  readonly tools: Pick<RunDeps['tools'], 'addons' | 'cniInGit' | 'kubernetes'>;
};

/** The recipe with what it takes from Git. It is the same object if it takes nothing. Rejects if Git lacks the item, or cannot be read. */
export async function completeFromGit(
  { cluster, tools }: ChainDeps,
  recipe: Recipe,
  signal: AbortSignal,
): Promise<Recipe> {
  // The plan warns by itself if the CNI of `network.cni` cannot be read from Git.
  const inGit = recipe.name === 'cni' ? await tools.cniInGit?.(signal).catch(() => undefined) : undefined;
  if (inGit?.kind === 'held') return recipeFromGit(recipe, inGit.chart);
  return tools.addons?.gitItems.complete(recipe, cluster, signal) ?? recipe;
}

export async function readChainSources(
  deps: RunDeps,
  recipes: readonly Recipe[],
  platform: PlatformObservation | undefined,
  signal: AbortSignal,
): Promise<readonly ChainSource[]> {
  const found: ChainSource[] = [];
  for (const written of recipes) {
    // The check of the chain reports an item that cannot be read.
    const recipe = await completeFromGit(deps, written, signal).catch(() => undefined);
    signal.throwIfAborted();
    if (recipe === undefined) continue;

    const { name, source } = recipe;
    const version = wantedVersion(recipe, platform?.addons.find((addon) => addon.name === name)?.version);
    if (source.kind !== 'chart' && version === undefined) continue;

    const isFromGit = recipe !== written;
    // The path of a chart in the checkout depends on the working directory.
    const content = source.kind === 'chart' && [isLocalChart(source) || source.chart, source.repository, source.values];
    found.push({
      addon: name,
      version,
      origin: isFromGit ? gitOrigin(deps) : fileOrigin(recipe),
      ...(isFromGit && { digest: deps.tools.digest(JSON.stringify([version, content])) }),
    });
  }

  return found;
}

function fileOrigin({ source, item, version, latest }: Recipe): string {
  if (source.kind === 'chart' && isLocalChart(source)) return source.chart;
  if (version === undefined && latest !== undefined) return "Ichor's defaults";
  return item?.helmfile ?? 'the cluster file';
}

function gitOrigin({ cluster, tools, gitHistory }: RunDeps): string {
  const { checkout } = repositoryToRead(cluster) ?? {};
  if (checkout === undefined) {
    const commit = tools.addons?.sources.fetchedCommit?.();
    return commit === undefined ? 'the repository' : `commit ${shortCommit(commit)} of the repository`;
  }

  const head = gitHistory?.(checkout).head();
  if (head?.kind !== 'known') return `the directory ${folderText(checkout)}`;

  const { commit, isDirty } = head.value;
  return `commit ${shortCommit(commit)} in ${folderText(checkout)}${isDirty ? ', with uncommitted changes' : ''}`;
}

/** The slash keeps `.` and `..` from looking like punctuation. */
export function folderText(folder: string): string {
  return folder.replace(/\/*$/, '/');
}
