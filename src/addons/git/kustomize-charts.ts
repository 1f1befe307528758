/** Charts that kustomize renders: `helmCharts` of a kustomization. */
import { fieldsOf, isRecord, listField, textField, type Fields } from '../../base/record.ts';
import { merge } from '../../base/merge.ts';
import { chartReference, declaredBy, folderOf, resolveInRepository, withDoubts } from './held-chart.ts';
import type { GitDocument, GitFiles, GitChart } from './held-chart.ts';
import { valuesOfFile, type Values } from './parse.ts';

export function kustomizeCharts(kustomizations: readonly GitDocument[], files: GitFiles): readonly GitChart[] {
  return kustomizations.flatMap((document) =>
    listField(document.fields, 'helmCharts')
      .filter(isRecord)
      .flatMap((entry) => {
        const [name, repository, version] = ['name', 'repo', 'version'].map((key) => textField(entry, key));
        if (name === undefined || repository === undefined) return [];

        const { values, ...doubts } = valuesOf(entry, folderOf(document.file), files);
        const chart: GitChart = {
          place: `helmCharts ${name} (${document.file})`,
          ...declaredBy(document),
          source: {
            kind: 'chart',
            ...chartReference(name, repository),
            release: textField(entry, 'releaseName') ?? name,
            namespace: textField(entry, 'namespace') ?? textField(document.fields, 'namespace') ?? 'kube-system',
            values,
          },
          version,
          unknown: [],
        };

        return withDoubts(chart, doubts);
      }),
  );
}

function valuesOf(entry: Fields, folder: string, files: GitFiles): Values {
  const layers = [textField(entry, 'valuesFile'), ...listField(entry, 'additionalValuesFiles')]
    .filter((path) => typeof path === 'string')
    .map(
      (path) =>
        valuesOfFile(files, resolveInRepository(folder, path)) ?? { values: {}, unknown: [`the values file ${path}`] },
    );
  const fileValues = layers.reduce<Fields>((all, { values }) => merge(all, values), {});
  const inline = fieldsOf(entry['valuesInline']);
  const mode = textField(entry, 'valuesMerge');
  const values = mode === 'merge' ? merge(inline, fileValues) : merge(mode === 'replace' ? {} : fileValues, inline);

  return withDoubts<Values>({ values }, ...layers);
}
