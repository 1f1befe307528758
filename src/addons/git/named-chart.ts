/** Finds the HelmRelease or Application that an item of the bootstrap chain names. */
import { IchorError } from '../../base/errors.ts';
import { merge } from '../../base/merge.ts';
import type { GitReference } from '../recipe.ts';
import type { GitChart } from './held-chart.ts';
import { chartsOfCluster, lastPathSegment, type RepositoryCharts } from './repository-charts.ts';

/** `path` is the cluster's folder in the repository. Throws `invalid-input` unless there is exactly one complete definition. */
export function findNamedChart(
  wanted: GitReference,
  repository: RepositoryCharts,
  path?: string,
  onlyCrds = false,
): GitChart {
  const { name, namespace } = wanted;
  const named = repository.charts
    .filter((chart) => chart.name === name || chart.source.release === name)
    .filter(({ source }) => namespace === undefined || [source.namespace, source.storage].includes(namespace));
  const all = chartsOfCluster(named, repository, path);
  // A wrapper chart may have several dependencies.
  const namesakes = all.filter(({ source }) => lastPathSegment(source.chart) === name);
  const isOnePlace = new Set(all.map(({ place }) => place)).size === 1;
  const [found, second] = isOnePlace && namesakes.length > 0 ? namesakes : all;
  if (found === undefined)
    fail(
      `Git has no HelmRelease or Application ${[namespace, name].filter(Boolean).join('/')} with a chart`,
      'Correct the name, remove the item from `bootstrap`, or give it a `chart`.',
    );
  if (second !== undefined)
    fail(
      `Git has several charts for ${name}: ${all.map(({ place, source }) => `${lastPathSegment(source.chart)} in ${place}`).join(', ')}`,
      'Give the item a `namespace` or a `chart`, or set `path` under `gitops`.',
    );
  const chart = { ...found, source: { ...found.source, values: merge(found.source.values, wanted.values ?? {}) } };
  // CRDs hardly depend on values, and the GitOps tool applies them again.
  if (onlyCrds && (chart.version !== undefined || chart.isFolder) && !chart.version?.includes('${')) return chart;
  const lacking = [...(wanted.values === undefined ? chart.unknown : []), ...openVariables(chart, repository)];
  if (lacking.length > 0)
    fail(
      `${chart.place} needs ${lacking.join(', ')}, which Ichor cannot get from Git`,
      'List the file of a Secret under `bootstrap.secrets`, or give the item `values` that stand in until the first sync. `values: {}` installs it without a missing source of values.',
    );
  return chart;
}

/** Elsewhere, `{{ … }}` and `${…}` are ordinary values, such as a template for the chart or a line of shell. */
function openVariables({ place, source, version }: GitChart, { unsetVariables }: RepositoryCharts): readonly string[] {
  const text = JSON.stringify([source, version]);
  const used = new Set(text.match(/(?<=\$\{)\w+/g));
  return [
    ...[...used].filter((name) => unsetVariables.has(name)).map((name) => `the variable ${name}`),
    ...(place.startsWith('ApplicationSet') && text.includes('{{') ? ['the parameters of its generator'] : []),
  ];
}

function fail(message: string, hint: string): never {
  throw new IchorError('invalid-input', message, { hint });
}
