/** Finds the HelmRelease or Application that an item of the bootstrap chain names. */
import { IchorError } from '../../base/errors.ts';
import { merge } from '../../base/merge.ts';
import type { GitReference } from '../recipe.ts';
import { hasUnknownForm, unreadableText, type GitChart, type UnreadableFile } from './held-chart.ts';
import {
  chartsOfCluster,
  generatorsOf,
  lastPathSegment,
  placeAmong,
  type RepositoryCharts,
} from './repository-charts.ts';

interface WantedChart extends GitReference {
  /** The helmfile that lists the release. The cluster file then has no item of its own for it. */
  readonly helmfile?: string;
}

/** Throws `invalid-input` unless the cluster has exactly one complete definition. */
export function findNamedChart(wanted: WantedChart, repository: RepositoryCharts, onlyCrds = false): GitChart {
  const { name, namespace } = wanted;
  const [unreadable] = unreadableFilesOf(wanted, repository);
  const all = chartsNamed(wanted, repository);

  if (unreadable !== undefined)
    fail(
      `${all.length > 0 ? 'a file that it needs in Git' : 'it may be in a file that'} cannot be read: ${unreadableText(unreadable)}`,
      unreadable.hint,
    );

  // A wrapper chart may have several dependencies.
  const namesakes = all.filter(({ source }) => lastPathSegment(source.chart) === name);
  const isOnePlace = new Set(all.map(({ place }) => place)).size === 1;
  const [found, second] = isOnePlace && namesakes.length > 0 ? namesakes : all;
  const [elsewhere] = found === undefined ? chartsNamed({ name }, repository) : [];

  if (elsewhere !== undefined)
    fail(
      `Git has ${name} in the namespace ${elsewhere.source.namespace}, not in ${namespace} (${elsewhere.place})`,
      `Correct the namespace ${wanted.helmfile === undefined ? 'of the item' : `in ${wanted.helmfile}`}, or that of the release in Git.`,
    );

  if (found === undefined)
    fail(
      `Git has no HelmRelease or Application ${[namespace, name].filter(Boolean).join('/')} with a chart`,
      `Correct the name, or remove it from ${wanted.helmfile ?? 'its list'}. To specify the chart yourself, ${itemAdvice(wanted, 'chart: CHART')}.`,
    );

  if (second !== undefined)
    fail(
      `Git has several charts for ${name}: ${all.map((one) => `${lastPathSegment(one.source.chart)} in ${placeAmong(one, all)}`).join(', ')}`,
      choiceHint(wanted, all, repository),
    );

  const chart = { ...found, source: { ...found.source, values: merge(found.source.values, wanted.values ?? {}) } };
  // CRDs hardly depend on values, and the GitOps tool applies them again.
  if (onlyCrds && (chart.version !== undefined || chart.isFolder) && !chart.version?.includes('${')) return chart;

  const variables = openVariables(chart);
  const lacking = [...(wanted.values === undefined ? chart.unknown : []), ...variables];

  if (lacking.length > 0)
    fail(
      `${chart.place} needs ${lacking.join(', ')}, which Ichor cannot get from Git`,
      variables.length > 0
        ? `Check the name in the Kustomization's \`postBuild\`, and in the release or its patches. If a Secret sets it, list that file under \`bootstrap.secrets\`. To override the value, ${itemAdvice(wanted, 'values: { KEY: VALUE }')}.`
        : `If a Secret has the values, list its file under \`bootstrap.secrets\`. To install the chart without them until the first sync, ${itemAdvice(wanted, 'values: {}')}.`,
    );

  return chart;
}

/** Says how to give the item another key. An item of the cluster file replaces its namesake in a helmfile. */
function itemAdvice({ name, namespace, helmfile }: WantedChart, key: string): string {
  const keepsNamespace = namespace !== undefined && !key.startsWith('namespace:');
  const item = `\`{ name: ${name}, ${keepsNamespace ? `namespace: ${namespace}, ` : ''}${key} }\``;

  return helmfile === undefined ? `write the item as ${item}` : `add the item ${item} after the item of ${helmfile}`;
}

/** Offers only the keys that can tell these charts apart. */
function choiceHint(wanted: WantedChart, charts: readonly GitChart[], { hasRoot }: RepositoryCharts): string {
  const differInNamespace = new Set(charts.map(({ source }) => source.namespace)).size > 1;
  const advice = itemAdvice(wanted, differInNamespace ? 'namespace: NAMESPACE' : 'chart: CHART');

  return `To choose one, ${advice}${hasRoot ? '' : ", or set `path` under `gitops` to this cluster's directory"}.`;
}

/** The unreadable files that keep Ichor from knowing this item's chart. */
export function unreadableFilesOf(wanted: GitReference, repository: RepositoryCharts): readonly UnreadableFile[] {
  const all = chartsNamed(wanted, repository);
  const own = all.flatMap(({ unreadable }) => unreadable ?? []);
  if (!all.every(hasUnknownForm)) return own;

  // The release, or the source that it names, may be in a file that cannot be read.
  const likely = repository.opaque.filter(({ file }) => file.includes(wanted.name));
  const suspects = likely.length > 0 ? likely : repository.opaque;
  return [...suspects, ...(all.length > 0 ? own : generatorsOf(wanted.name, repository))];
}

/** The namespace of an unreadable release is unknown. */
function chartsNamed({ name, namespace }: GitReference, { charts }: RepositoryCharts): readonly GitChart[] {
  const named = charts.filter((chart) => chart.name === name || chart.source.release === name);
  const placed = named.filter(
    ({ source }) => namespace === undefined || [source.namespace, source.storage].includes(namespace),
  );
  return chartsOfCluster(placed.length > 0 ? placed : named.filter(({ unreadable }) => unreadable !== undefined));
}

/** False only if the repository certainly has no chart of that name, in any namespace. */
export function isNamedIn(repository: RepositoryCharts, name: string): boolean {
  return chartsNamed({ name }, repository).length > 0 || unreadableFilesOf({ name }, repository).length > 0;
}

/** Elsewhere, `{{ … }}` and `${…}` are ordinary values, such as a template for the chart or a line of shell. */
function openVariables({ place, source, version, unresolved = [] }: GitChart): readonly string[] {
  const text = JSON.stringify([source, version]);
  const used = unresolved.filter((expression) => text.includes(JSON.stringify(expression).slice(1, -1)));
  const names = used.map((expression) => {
    const name = /^\$\{(\w+)(?:\}|:?=|:-)/.exec(expression)?.[1];
    return name === undefined ? `the value of ${expression.slice(0, 60)}` : `the variable ${name}`;
  });

  return [
    ...new Set(names),
    ...(place.startsWith('ApplicationSet') && text.includes('{{') ? ['the parameters of its generator'] : []),
  ];
}

function fail(message: string, hint: string): never {
  throw new IchorError('invalid-input', message, { hint });
}
