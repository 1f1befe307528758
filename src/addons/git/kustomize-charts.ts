/** Charts that kustomize renders: `helmCharts` of a kustomization. */
import { fieldsOf, isRecord, listField, textField, type Fields } from '../../base/record.ts';
import { merge } from '../../base/merge.ts';
import {
  chartReference,
  folderOf,
  resolveInRepository,
  valuesIn,
  type GitDocument,
  type GitFiles,
  type GitChart,
} from './held-chart.ts';

export function kustomizeCharts(documents: readonly GitDocument[], files: GitFiles): readonly GitChart[] {
  return documents.flatMap(({ file, fields }) =>
    listField(fields, 'helmCharts')
      .filter(isRecord)
      .flatMap((entry) => {
        const [name, repository, version] = ['name', 'repo', 'version'].map((key) => textField(entry, key));
        if (name === undefined || repository === undefined) return [];
        const namespace = textField(entry, 'namespace') ?? textField(fields, 'namespace') ?? 'kube-system';
        return [
          {
            place: `helmCharts ${name} (${file})`,
            file,
            source: {
              kind: 'chart' as const,
              ...chartReference(name, repository),
              release: textField(entry, 'releaseName') ?? name,
              namespace,
              ...valuesOf(entry, { folder: folderOf(file), files }),
            },
            ...(version === undefined ? {} : { version }),
            unknown: missingFiles(entry, { folder: folderOf(file), files }),
          },
        ];
      }),
  );
}

interface KustomizeFolder {
  readonly folder: string;
  readonly files: GitFiles;
}

function textAt(path: string, { folder, files }: KustomizeFolder): string | undefined {
  return files.get(resolveInRepository(folder, path) ?? '');
}

function filesOf(entry: Fields): readonly string[] {
  return [textField(entry, 'valuesFile'), ...listField(entry, 'additionalValuesFiles')].filter(
    (path): path is string => typeof path === 'string',
  );
}

function valuesOf(entry: Fields, place: KustomizeFolder): { readonly values: Fields } {
  const fileValues = filesOf(entry).reduce<Fields>((all, path) => merge(all, valuesIn(textAt(path, place))), {});
  const inline = fieldsOf(entry['valuesInline']);
  const mergeMode = textField(entry, 'valuesMerge');
  if (mergeMode === 'replace') return { values: inline };
  return { values: mergeMode === 'merge' ? merge(inline, fileValues) : merge(fileValues, inline) };
}

function missingFiles(entry: Fields, place: KustomizeFolder): readonly string[] {
  return filesOf(entry).flatMap((path) => (textAt(path, place) === undefined ? [`the values file ${path}`] : []));
}
