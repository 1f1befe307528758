/** Wrapper charts in the repository. A dependency renders as it would on its own, given the values that the wrapper has under its name. */
import { fieldsOf, isRecord, listField, textField, type Fields } from '../../base/record.ts';
import { merge } from '../../base/merge.ts';
import { chartReference, valuesIn, type GitFiles, type GitChart } from './held-chart.ts';

export interface Dependency {
  readonly chart: Pick<GitChart['source'], 'chart' | 'repository'>;
  readonly isFolder?: true;
  readonly version?: string;
  readonly values: Fields;
  readonly unknown: readonly string[];
}

/** The `dependencies` entries of the folder's Chart.yaml. Empty if the folder has no chart. */
export function declaredDependencies(folder: string, files: GitFiles): readonly Fields[] {
  return listField(valuesIn(files.get(`${pathPrefix(folder)}Chart.yaml`)), 'dependencies').filter(isRecord);
}

/** The charts that a folder installs: a wrapper's dependencies, or else the folder's own chart. */
export function chartsOfFolder(folder: string, files: GitFiles, values: Fields): readonly Dependency[] {
  const isOwnChart = files.has(`${pathPrefix(folder)}Chart.yaml`) && declaredDependencies(folder, files).length === 0;
  return isOwnChart
    ? [{ chart: { chart: folder }, isFolder: true, values, unknown: [] }]
    : resolveDependencies(folder, files, values);
}

/** Resolves a wrapper chart's enabled dependencies. `values` override the wrapper chart's `values.yaml`. */
export function resolveDependencies(folder: string, files: GitFiles, values: Fields): readonly Dependency[] {
  const all = merge(valuesIn(files.get(`${pathPrefix(folder)}values.yaml`)), values);
  const locked = listField(valuesIn(files.get(`${pathPrefix(folder)}Chart.lock`)), 'dependencies').filter(isRecord);
  return declaredDependencies(folder, files).flatMap((entry) => {
    const name = textField(entry, 'name');
    if (name === undefined || isDisabled(entry, all)) return [];
    const lock = locked.find((other) => other['name'] === name) ?? {};
    const version = textField(lock, 'version') ?? textField(entry, 'version');
    const repository = textField(entry, 'repository') ?? '';
    const own = fieldsOf(all[textField(entry, 'alias') ?? name]);
    const shared = fieldsOf(all['global']);
    return [
      {
        chart: chartReference(name, repository),
        ...(version === undefined ? {} : { version }),
        values: Object.keys(shared).length === 0 ? own : { ...own, global: merge(fieldsOf(own['global']), shared) },
        // `@name` is a local repository alias. Without a repository, the chart is vendored in the wrapper.
        unknown: /^(?:https?|oci):\/\//.test(repository) ? [] : [`the repository of the chart ${name}`],
      },
    ];
  });
}

/** True if the values disable this dependency. The first `condition` path that resolves to a boolean decides. */
function isDisabled(entry: Fields, values: Fields): boolean {
  const paths = (textField(entry, 'condition') ?? '').split(',').map((path) => path.trim());
  const conditionValues = paths.map((path) => path.split('.').reduce<unknown>((at, key) => fieldsOf(at)[key], values));
  return conditionValues.find((value) => typeof value === 'boolean') === false;
}

function pathPrefix(folder: string): string {
  return folder === '' ? '' : `${folder}/`;
}
