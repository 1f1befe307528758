/** Compares a recipe with the running Helm release. Reports the keys of changed values but never the values, which may be secrets. */
import { isDeepStrictEqual } from 'node:util';
import { merge } from '../base/merge.ts';
import { isRecord, type Fields } from '../base/record.ts';
import { tryParseVersion } from '../catalog/version.ts';
import { isLocalChart, type ChartRequest } from './helm/commands.ts';
import { isIchorsRevision } from './helm/records.ts';
import type { LiveAddon } from './live-addon.ts';
import { hasUnversionedManifests, type Recipe, installsRelease } from './recipe.ts';
import { withRunningNames } from './argocd.ts';
import { addonTitle } from '../kubernetes/addons/inventory.ts';

/** Keeps the running version unless the cluster file pins one. */
export function wantedVersion(recipe: Recipe, running: string | undefined): string | undefined {
  const { version, latest, source } = recipe;
  if (hasUnversionedManifests(recipe)) return undefined;
  return source.kind === 'chart' && isLocalChart(source) ? undefined : (version ?? running ?? latest);
}

/** True if two exact versions differ. False if either is unknown or a range. */
export function isOtherVersion(one = '', other = ''): boolean {
  const areExact = [one, other].every((version) => tryParseVersion(version) !== undefined);
  return areExact && one.replace(/^v/, '') !== other.replace(/^v/, '');
}

/** The chart, version and release to install. Undefined for plain manifests. An adopted release of the same chart keeps its name. */
export function buildChartRequest(recipe: Recipe, addon: LiveAddon): ChartRequest | undefined {
  const { release, version: running, otherOwner } = addon;
  if (recipe.source.kind !== 'chart' || !installsRelease(recipe)) return undefined;

  const version = wantedVersion(recipe, running);
  const source = (version === undefined ? undefined : recipe.sourceFor?.(version)) ?? recipe.source;

  // Under another name, Helm would install a second Argo CD. The path of a local chart need not end in the chart's name.
  const keepsName = recipe.name === 'gitops' && (otherOwner === undefined || recipe.written?.release !== undefined);
  const isSameChart =
    release !== undefined && (recipe.name === 'cni' || keepsName || release.chart === source.chart.split('/').at(-1));
  const { firstValues } = recipe;
  const isFirst = release === undefined && otherOwner === undefined && firstValues?.isFor(version ?? '') === true;
  const wanted = keepsName && release !== undefined ? withRunningNames(source.values, recipe, release) : source.values;
  const values = withKeptValues(wanted, recipe, isFirst ? firstValues.values : release?.values);

  return { ...source, values, version, ...(isSameChart && { release: release.name, namespace: release.namespace }) };
}

function withKeptValues(values: Fields, { keptValues, firstValues }: Recipe, running: Fields = {}): Fields {
  let all = values;
  for (const kept of [keptValues, firstValues?.values])
    if (kept !== undefined && isDeepStrictEqual(merge(running, kept), running)) all = merge(kept, all);
  return all;
}

/** Differences between the release and the recipe that require a Helm run, apart from the version. */
export function releaseChanges(recipe: Recipe, addon: LiveAddon): readonly string[] {
  const { release, latest } = addon;
  const chartRequest = buildChartRequest(recipe, addon);
  if (chartRequest === undefined || recipe.source.kind !== 'chart') return [];
  if (release?.name !== chartRequest.release || latest === undefined)
    return [`create the Helm release ${chartRequest.release}`];

  const isFinished = latest.status === 'deployed' && (addon.otherOwner !== undefined || isIchorsRevision(latest));
  // Values added by `sourceFor` do not trigger an upgrade by themselves.
  const usual = changedValues(release.values, withKeptValues(recipe.source.values, recipe, release.values));
  const values = changedValues(release.values, chartRequest.values);

  // The recipe's digest does not cover a version from Git.
  const hasNewVersion =
    recipe.item?.inGit !== undefined && recipe.version !== undefined && addon.inventory?.title !== addonTitle(recipe);

  return [
    ...(hasNewVersion ? [`use version ${recipe.version} from Git`] : []),
    ...(isFinished ? [] : [`replace Helm revision ${latest.revision} (${latest.status})`]),
    ...(usual.length === 0 ? [] : values),
  ];
}

/** Describes each difference between the values, such as `change Helm value hubble.enabled`. */
export function changedValues(running: Fields, wanted: Fields): readonly string[] {
  const old = new Map(flattenValues(running));
  const fresh = new Map(flattenValues(wanted));

  return [
    ...[...fresh].flatMap(([name, value]) =>
      isDeepStrictEqual(old.get(name), value) ? [] : `${old.has(name) ? 'change' : 'set'} Helm value ${name}`,
    ),
    ...[...old.keys()].flatMap((name) => (fresh.has(name) ? [] : `unset Helm value ${name}`)),
  ];
}

/** Returns the name of the value that a line of `changedValues` is about, and undefined for any other change. */
export function valueNamedBy(change: string): string | undefined {
  return /^(?:set|change|unset) Helm value (.*)/s.exec(change)?.[1];
}

/** Flattens the values. A list counts as one value, as in Helm. Skips empty maps, which set nothing, and nulls, which Helm may not record. */
function flattenValues(values: Fields, prefix = ''): readonly (readonly [string, unknown])[] {
  return Object.entries(values).flatMap(([key, value]) => {
    if (isRecord(value)) return flattenValues(value, `${prefix}${key}.`);
    return value === undefined || value === null ? [] : [[prefix + key, JSON.parse(JSON.stringify(value))] as const];
  });
}
