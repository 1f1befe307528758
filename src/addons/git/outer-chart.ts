/** Wrapper charts in the repository. A dependency renders as it would on its own, given the values that the wrapper has under its name. */
import { fieldsOf, isRecord, listField, textField, type Fields } from '../../base/record.ts';
import { merge } from '../../base/merge.ts';
import { chartReference, pathIn, withDoubts, type Doubts, type GitFiles, type GitChart } from './held-chart.ts';
import { valuesOfFile } from './parse.ts';

export interface Dependency extends Doubts {
  readonly chart: Pick<GitChart['source'], 'chart' | 'repository'>;
  readonly isFolder?: true;
  readonly version?: string;
  readonly values: Fields;
}

/** The `dependencies` entries of the folder's Chart.yaml. Empty if the folder has no chart. */
export function declaredDependencies(folder: string, files: GitFiles): readonly Fields[] {
  return listField(valuesOfFile(files, pathIn(folder, 'Chart.yaml'))?.values ?? {}, 'dependencies').filter(isRecord);
}

/** The charts that a folder installs: a wrapper's dependencies, or else the folder's own chart. */
export function chartsOfFolder(folder: string, files: GitFiles, values: Fields): readonly Dependency[] {
  const chart = valuesOfFile(files, pathIn(folder, 'Chart.yaml'));
  return chart !== undefined && listField(chart.values, 'dependencies').length === 0
    ? [withDoubts<Dependency>({ chart: { chart: folder }, isFolder: true, values }, chart)]
    : resolveDependencies(folder, files, values);
}

/** Resolves a wrapper chart's enabled dependencies. `values` override the wrapper chart's `values.yaml`. */
export function resolveDependencies(folder: string, files: GitFiles, values: Fields): readonly Dependency[] {
  const [defaults, lockFile] = ['values.yaml', 'Chart.lock'].map((name) => valuesOfFile(files, pathIn(folder, name)));
  const all = merge(defaults?.values ?? {}, values);
  const locked = listField(lockFile?.values ?? {}, 'dependencies').filter(isRecord);

  return declaredDependencies(folder, files).flatMap((entry) => {
    const name = textField(entry, 'name');
    if (name === undefined || isDisabled(entry, all)) return [];

    const lock = locked.find((other) => other['name'] === name) ?? {};
    const version = textField(lock, 'version') ?? textField(entry, 'version');
    const repository = textField(entry, 'repository') ?? '';
    const own = fieldsOf(all[textField(entry, 'alias') ?? name]);
    const shared = fieldsOf(all['global']);

    return withDoubts<Dependency>(
      {
        chart: chartReference(name, repository),
        version,
        values: Object.keys(shared).length === 0 ? own : { ...own, global: merge(fieldsOf(own['global']), shared) },
        // `@name` is a local repository alias. Without a repository, the chart is vendored in the wrapper.
        unknown: /^(?:https?|oci):\/\//.test(repository) ? [] : [`the repository of the chart ${name}`],
      },
      defaults,
      lockFile,
    );
  });
}

/** True if the values disable this dependency. The first `condition` path that resolves to a boolean decides. */
function isDisabled(entry: Fields, values: Fields): boolean {
  const paths = (textField(entry, 'condition') ?? '').split(',').map((path) => path.trim());
  const conditionValues = paths.map((path) => path.split('.').reduce<unknown>((at, key) => fieldsOf(at)[key], values));
  return conditionValues.find((value) => typeof value === 'boolean') === false;
}
