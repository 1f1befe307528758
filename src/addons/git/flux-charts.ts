/** Charts that Flux installs: HelmReleases with their HelmRepository or OCIRepository. */
import { fieldsOf, isRecord, listField, textField, type Fields } from '../../base/record.ts';
import { merge } from '../../base/merge.ts';
import { chartReference, folderOf, resolveInRepository, isBelow, valuesIn } from './held-chart.ts';
import type { GitDocument, GitFiles, GitChart } from './held-chart.ts';
import { chartsOfFolder, type Dependency } from './outer-chart.ts';
import { isKustomizeFile } from './reach.ts';

export function fluxCharts(documents: readonly GitDocument[], files: GitFiles): readonly GitChart[] {
  return documents.flatMap((document) => {
    const { file, fields } = document;
    if (!hasKindAndGroup(fields, 'HelmRelease', 'helm.toolkit.fluxcd.io')) return [];
    const spec = fieldsOf(fields['spec']);
    const name = textField(fieldsOf(fields['metadata']), 'name') ?? '';
    const storage = namespaceOf(document, documents);
    const target = textField(spec, 'targetNamespace');
    const { values, unknown } = valuesOf(document, spec, { documents, files });
    const folder = folderOfChart(spec);
    const single = folder === undefined ? sourceOf(spec, nearestFirst(documents, file)) : undefined;
    const found: readonly Dependency[] =
      folder === undefined
        ? single === undefined
          ? []
          : [{ unknown: [], ...single, values }]
        : chartsOfFolder(folder, files, values);
    return found.map((one) => ({
      name,
      ...(one.isFolder && { isFolder: one.isFolder }),
      place: `HelmRelease ${name} (${file})`,
      file,
      source: {
        kind: 'chart' as const,
        ...one.chart,
        release: textField(spec, 'releaseName') ?? (target === undefined ? name : `${target}-${name}`),
        namespace: target ?? storage,
        // Flux looks for the release in this namespace, and would reinstall the chart if it found none.
        storage: textField(spec, 'storageNamespace') ?? storage,
        values: one.values,
      },
      ...(one.version === undefined ? {} : { version: one.version }),
      unknown: [...unknown, ...one.unknown, ...(document.unknown ?? [])],
    }));
  });
}

/** Names repeat across namespaces and clusters, so a reference means the document whose path shares most with the file's. */
function nearestFirst(documents: readonly GitDocument[], file: string): readonly GitDocument[] {
  const parts = [...file.split('/'), ''];
  const ranked = documents.map((document) => {
    const other = document.file.split('/');
    return { document, shared: parts.findIndex((part, index) => part !== other[index]) };
  });
  return ranked.toSorted((one, other) => other.shared - one.shared).map(({ document }) => document);
}

/** The chart's folder, if the chart is in the repository. */
function folderOfChart(spec: Fields): string | undefined {
  const chart = fieldsOf(fieldsOf(spec['chart'])['spec']);
  if (fieldsOf(chart['sourceRef'])['kind'] !== 'GitRepository') return undefined;
  return resolveInRepository('', textField(chart, 'chart') ?? '');
}

function hasKindAndGroup(fields: Fields, kind: string, group: string): boolean {
  return fields['kind'] === kind && (textField(fields, 'apiVersion') ?? '').startsWith(`${group}/`);
}

interface FoundSource {
  readonly chart: Pick<GitChart['source'], 'chart' | 'repository'>;
  readonly version?: string;
  readonly unknown?: readonly string[];
}

function sourceOf(spec: Fields, documents: readonly GitDocument[]): FoundSource | undefined {
  const find = (reference: Fields): GitDocument | undefined => {
    const [kind, name] = [textField(reference, 'kind') ?? '', textField(reference, 'name')];
    return documents.find(
      ({ fields }) =>
        hasKindAndGroup(fields, kind, 'source.toolkit.fluxcd.io') && fieldsOf(fields['metadata'])['name'] === name,
    );
  };
  if (isRecord(spec['chartRef'])) {
    const source = find(spec['chartRef']);
    const repository = fieldsOf(source?.fields['spec']);
    const url = textField(repository, 'url');
    if (url === undefined) return undefined;
    const reference = fieldsOf(repository['ref']);
    const version = textField(reference, 'semver') ?? textField(reference, 'tag');
    const unnamed = version === undefined && 'digest' in reference ? ['the version of its digest'] : [];
    return { chart: { chart: url }, ...versionField(version), unknown: [...(source?.unknown ?? []), ...unnamed] };
  }
  const chart = fieldsOf(fieldsOf(spec['chart'])['spec']);
  const repository = fieldsOf(find(fieldsOf(chart['sourceRef']))?.fields['spec']);
  const [name, url] = [textField(chart, 'chart'), textField(repository, 'url')];
  if (name === undefined || url === undefined || chart['sourceRef'] === undefined) return undefined;
  if (fieldsOf(chart['sourceRef'])['kind'] !== 'HelmRepository') return undefined;
  return { chart: chartReference(name, url), ...versionField(textField(chart, 'version')) };
}

function versionField(version: string | undefined): { readonly version?: string } {
  return version === undefined ? {} : { version };
}

/** A Flux Kustomization or a kustomization.yaml may override the document's namespace. */
function namespaceOf({ file, fields }: GitDocument, documents: readonly GitDocument[]): string {
  const fluxNamespaces = documents.flatMap((other) => {
    const spec = fieldsOf(other.fields['spec']);
    const coversFile =
      hasKindAndGroup(other.fields, 'Kustomization', 'kustomize.toolkit.fluxcd.io') &&
      isBelow(resolveInRepository('', textField(spec, 'path') ?? '') ?? '', file);
    const namespace = coversFile ? textField(spec, 'targetNamespace') : undefined;
    return namespace === undefined ? [] : [namespace];
  });
  const folderNamespaces = documents.flatMap((other) => {
    const isBeside = isKustomizeFile(other.file) && folderOf(other.file) === folderOf(file);
    const namespace = isBeside ? textField(other.fields, 'namespace') : undefined;
    return namespace === undefined ? [] : [namespace];
  });
  const inherited = nearestFirst(documents, file)
    .filter((other) => isKustomizeFile(other.file) && isBelow(folderOf(other.file), file))
    .flatMap((other) => textField(other.fields, 'namespace') ?? []);
  return (
    fluxNamespaces[0] ??
    folderNamespaces[0] ??
    textField(fieldsOf(fields['metadata']), 'namespace') ??
    inherited[0] ??
    'kube-system'
  );
}

interface Repository {
  readonly documents: readonly GitDocument[];
  readonly files: GitFiles;
}

/** Merges the `valuesFrom` entries in order, then `values`, then the entries with a `targetPath`. */
function valuesOf(
  { file }: GitDocument,
  spec: Fields,
  repository: Repository,
): { readonly values: Fields; readonly unknown: readonly string[] } {
  const unknown: string[] = [];
  let values: Fields = {};
  let targeted: Fields = {};
  for (const reference of listField(spec, 'valuesFrom').filter(isRecord)) {
    const [kind, name] = [textField(reference, 'kind') ?? '', textField(reference, 'name') ?? ''];
    const text = referencedText(name, reference, { file, ...repository });
    const path = textField(reference, 'targetPath');
    const single = text === undefined || path === undefined ? undefined : valueAt(path, text);
    if (single !== undefined) targeted = merge(targeted, single);
    else if (text !== undefined && path === undefined) values = merge(values, valuesIn(text));
    else if (reference['optional'] !== true) unknown.push(`the ${kind} ${name}`);
  }
  if (listField(fieldsOf(fieldsOf(spec['chart'])['spec']), 'valuesFiles').length > 0)
    unknown.push('`valuesFiles` of the chart');
  if (listField(spec, 'postRenderers').length > 0) unknown.push('`postRenderers`');
  return { values: merge(merge(values, fieldsOf(spec['values'])), targeted), unknown };
}

/** As `helm --set` reads a plain path and value. Undefined for its lists, quotes and escapes. */
function valueAt(path: string, text: string): Fields | undefined {
  if (/[[\\]/.test(path) || /^(null$|[{'"])|[,\\]/.test(text)) return undefined;
  const value: unknown = /^(true|false|0|-?[1-9]\d{0,14})$/.test(text) ? JSON.parse(text) : text;
  return fieldsOf(path.split('.').reduceRight((inner, key) => ({ [key]: inner }), value));
}

function referencedText(
  name: string,
  reference: Fields,
  { file, documents, files }: Repository & { readonly file: string },
): string | undefined {
  const key = textField(reference, 'valuesKey') ?? 'values.yaml';
  const written = nearestFirst(documents, file).find(
    ({ fields }) => fields['kind'] === reference['kind'] && fieldsOf(fields['metadata'])['name'] === name,
  );
  if (written !== undefined) return textField(fieldsOf(written.fields['data']), key);
  if (reference['kind'] !== 'ConfigMap') return undefined;
  for (const other of documents) {
    const generator = listField(other.fields, 'configMapGenerator')
      .filter(isRecord)
      .find((one) => one['name'] === name);
    if (generator === undefined || !isBelow(folderOf(other.file), file)) continue;
    for (const entry of listField(generator, 'files').map(String)) {
      const [first = '', path = first] = entry.split('=');
      const own = entry.includes('=') ? first : first.split('/').at(-1);
      if (own === key) return files.get(resolveInRepository(folderOf(other.file), path) ?? '');
    }
  }
  return undefined;
}
