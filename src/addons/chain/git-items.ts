/** Completes the items of the bootstrap chain that name something in Git. Git is read once for a command, so a run installs what it planned. */
import { IchorError } from '../../base/errors.ts';
import type { Manifest } from '../../kubernetes/port.ts';
import { repositoryToRead } from '../../spec/gitops.ts';
import type { Cluster } from '../../spec/model.ts';
import type { GitChart, GitFiles } from '../git/held-chart.ts';
import { findNamedChart } from '../git/named-chart.ts';
import { readRepositoryCharts, type RepositoryCharts, lastPathSegment } from '../git/repository-charts.ts';
import type { ChartSource, Recipe } from '../recipe.ts';
import type { AddonSources } from '../sources.ts';
import { readSupplied } from './supplied.ts';

export interface GitContent extends RepositoryCharts {
  /** The decrypted objects of `bootstrap.secrets`. */
  readonly supplied: readonly Manifest[];
  /** The files that the GitOps tool deploys to this cluster. */
  readonly deployed: GitFiles;
}

export class GitItems {
  readonly #sources: AddonSources;
  #charts: Promise<GitContent | undefined> | undefined;
  #files: GitFiles | undefined;

  constructor(sources: AddonSources) {
    this.#sources = sources;
  }

  /** The repository, if this command has needed it so far. */
  get files(): GitFiles | undefined {
    return this.#files;
  }

  /** Returns the recipe with the chart, version and values from Git. Any other recipe is returned as it is. */
  async complete(recipe: Recipe, cluster: Cluster, signal: AbortSignal): Promise<Recipe> {
    const { inGit, role = 'other' } = recipe.item ?? {};
    if (inGit === undefined || role === 'namespaces' || role === 'secrets') return recipe;

    const charts = await this.content(cluster, signal);
    if (charts === undefined) {
      // A simulation fetches no repository.
      const place = { release: inGit.name, namespace: recipe.source.namespace };
      return { ...recipe, source: { kind: 'chart', chart: `stand-in/${inGit.name}`, ...place, values: {}, role } };
    }

    const { checkout } = repositoryToRead(cluster) ?? {};
    const chart = findNamedChart({ ...inGit, helmfile: recipe.item?.helmfile }, charts, role === 'crds');

    return {
      ...recipe,
      ...(chart.version !== undefined && { version: chart.version }),
      source: { ...sourceOf(chart, checkout), role },
    };
  }

  /** Undefined if no repository is read, as in a simulation without a checkout. */
  content(cluster: Cluster, signal: AbortSignal): Promise<GitContent | undefined> {
    return (this.#charts ??= this.#read(cluster, signal));
  }

  /** Lets the next call fetch again if the last fetch has failed. */
  async forgetFailure(): Promise<void> {
    await this.#charts?.catch(() => (this.#charts = undefined));
  }

  async #read(cluster: Cluster, signal: AbortSignal): Promise<GitContent | undefined> {
    const repository = repositoryToRead(cluster);
    const files = repository && (await this.#sources.readRepository(repository, signal));
    if (files === undefined) return undefined;

    this.#files = files;
    const supplied = (await readSupplied(cluster, this.#sources, signal)).flat();
    const charts = readRepositoryCharts(files, supplied, repository);

    // The chain's own files are for the user's key, which need not be that of Flux.
    const own = new Set(cluster.bootstrap?.secrets.map(({ file }) => lastPathSegment(file)));
    const deployed = new Map([...charts.deployed].filter(([file]) => !own.has(lastPathSegment(file))));
    return { ...charts, supplied, deployed };
  }
}

function sourceOf({ source, place, isFolder }: GitChart, checkout: string | undefined): ChartSource {
  if (isFolder !== true) return source;
  if (checkout === undefined)
    throw new IchorError('invalid-input', `the chart of ${place} is a directory of the repository`, {
      hint: 'Set `checkout` under `gitops` to a clone on this computer.',
    });
  return { ...source, chart: `${/^[./]/.test(checkout) ? '' : './'}${checkout}/${source.chart}` };
}
