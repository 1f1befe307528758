/** Takes the working directory out of a recipe, so that its digest is the same from every folder. */
import { isAbsolute, relative } from 'node:path';
import type { Recipe, SecretRecipe } from './recipe.ts';

type Rebase = (path: string) => string;

/** The recipe with its paths relative to the cluster file's folder. */
export function withPortablePaths(recipe: Recipe): Recipe {
  const { folder, source, digestedSource, secrets, contents } = recipe;
  if (folder === undefined) return recipe;

  const rebase: Rebase = (path) =>
    path.includes('://') || isAbsolute(path) !== isAbsolute(folder) ? path : relative(folder, path);

  // Only a local chart has contents.
  const chartOf: Rebase = (chart) => (contents === undefined ? chart : rebase(chart));
  return {
    ...recipe,
    source:
      source.kind === 'chart'
        ? { ...source, chart: chartOf(source.chart) }
        : { ...source, places: source.places.map(rebase) },
    ...(digestedSource && { digestedSource: { ...digestedSource, chart: chartOf(digestedSource.chart) } }),
    ...(secrets && { secrets: secrets.map((secret) => rebasedSecret(secret, rebase)) }),
  };
}

function rebasedSecret(secret: SecretRecipe, rebase: Rebase): SecretRecipe {
  const references = Object.entries(secret.references).map(
    ([key, one]) => [key, 'path' in one ? { ...one, path: rebase(one.path) } : one] as const,
  );
  return {
    ...secret,
    references: Object.fromEntries(references),
    ...(secret.file !== undefined && { file: rebase(secret.file) }),
  };
}
