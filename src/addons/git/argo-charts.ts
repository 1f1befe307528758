/** Finds the charts that Argo CD renders: in Applications, and in ApplicationSets whose only variables are repository folders. */
import { fieldsOf, isRecord, listField, textField, type Fields } from '../../base/record.ts';
import { merge } from '../../base/merge.ts';
import {
  chartReference,
  resolveInRepository,
  valuesIn,
  type GitDocument,
  type GitFiles,
  type GitChart,
} from './held-chart.ts';
import { declaredDependencies, chartsOfFolder, type Dependency } from './outer-chart.ts';

export function argoCharts(documents: readonly GitDocument[], files: GitFiles): readonly GitChart[] {
  return documents.flatMap(({ file, fields }) => {
    const kind = textField(fields, 'kind') ?? '';
    if (!(textField(fields, 'apiVersion') ?? '').startsWith('argoproj.io/')) return [];
    if (kind !== 'Application' && kind !== 'ApplicationSet') return [];
    const applications = kind === 'ApplicationSet' ? templatesOf(fieldsOf(fields['spec']), files) : [fields];
    return applications.flatMap((application) => chartsOf(application, { kind, file, files }));
  });
}

interface ManifestSource {
  readonly kind: string;
  readonly file: string;
  readonly files: GitFiles;
}

function chartsOf(application: Fields, { kind, file, files }: ManifestSource): readonly GitChart[] {
  const name = textField(fieldsOf(application['metadata']), 'name') ?? '';
  const spec = fieldsOf(application['spec']);
  const sources = [spec['source'], ...listField(spec, 'sources')].filter(isRecord);
  return sources.flatMap((source) => {
    const [chart, repository] = [textField(source, 'chart'), textField(source, 'repoURL')];
    const folder = chart === undefined ? resolveInRepository('', textField(source, 'path') ?? '') : undefined;
    const helm = fieldsOf(source['helm']);
    const version = textField(source, 'targetRevision');
    const { values, unknown } = valuesOf(helm, { sources, files, ...(folder === undefined ? {} : { folder }) });
    const found: readonly Dependency[] =
      folder !== undefined
        ? chartsOfFolder(folder, files, values)
        : chart === undefined || repository === undefined
          ? []
          : [
              {
                chart: chartReference(chart, repository),
                ...(version === undefined ? {} : { version }),
                values,
                unknown: [],
              },
            ];
    return found.map((one) => ({
      name,
      ...(one.isFolder && { isFolder: one.isFolder }),
      place: `${kind} ${name} (${file})`,
      file,
      source: {
        kind: 'chart' as const,
        ...one.chart,
        release: textField(helm, 'releaseName') ?? name,
        namespace: textField(fieldsOf(spec['destination']), 'namespace') ?? 'kube-system',
        values: one.values,
      },
      ...(one.version === undefined ? {} : { version: one.version }),
      unknown: [...unknown, ...one.unknown],
    }));
  });
}

/** Expands the ApplicationSet's template for each matching folder. Returns the plain template if no folder matches. */
function templatesOf(spec: Fields, files: GitFiles): readonly Fields[] {
  const template = fieldsOf(spec['template']);
  const patterns = listField(spec, 'generators')
    .map((generator) => fieldsOf(fieldsOf(generator)['git']))
    .flatMap((git) => listField(git, 'directories').filter(isRecord));
  const folders = [...files.keys()]
    .filter((file) => /(^|\/)Chart\.yaml$/.test(file))
    .map((file) => file.split('/').slice(0, -1).join('/'))
    .filter((folder) => declaredDependencies(folder, files).length > 0 && matchesDirectoryPatterns(folder, patterns));
  if (folders.length === 0) return [template];
  const text = JSON.stringify(template);
  return folders.map((folder) => {
    const filled = text
      .replaceAll(/\{\{\s*(?:path|\.path\.path)\s*\}\}/g, () => folder)
      .replaceAll(/\{\{\s*\.?path\.basename(?:Normalized)?\s*\}\}/g, () => folder.split('/').at(-1) ?? '');
    return fieldsOf(JSON.parse(filled));
  });
}

/** `*` matches within one path segment, and `exclude` takes precedence. */
function matchesDirectoryPatterns(folder: string, patterns: readonly Fields[]): boolean {
  const parts = folder.split('/');
  const matching = patterns.filter((pattern) => {
    const wanted = (textField(pattern, 'path') ?? '').split('/');
    return wanted.length === parts.length && wanted.every((part, index) => matchesPath(parts[index] ?? '', part));
  });
  return matching.length > 0 && matching.every((pattern) => pattern['exclude'] !== true);
}

function matchesPath(name: string, pattern: string): boolean {
  const [first = '', ...rest] = pattern.split('*');
  const last = rest.at(-1);
  return last === undefined
    ? name === first
    : name.startsWith(first) && name.endsWith(last) && name.length >= first.length + last.length;
}

interface ValuesContext {
  readonly sources: readonly Fields[];
  readonly files: GitFiles;
  /** The chart's folder, if the chart is in the repository. */
  readonly folder?: string;
}

/** Precedence, highest first: parameters, `valuesObject`, `values`, then the values files from last to first. */
function valuesOf(
  helm: Fields,
  { sources, files, folder }: ValuesContext,
): { readonly values: Fields; readonly unknown: readonly string[] } {
  const unknown: string[] = [];
  let values: Fields = {};
  for (const written of listField(helm, 'valueFiles').map(String)) {
    // `$ref/path` points into another source of the same Application. Any other path is relative to the chart's folder.
    const [, reference, path = ''] = /^\$([^/]+)\/(.*)$/.exec(written) ?? [];
    const isKnownRef = reference !== undefined && sources.some((source) => source['ref'] === reference);
    const beside = folder !== undefined && reference === undefined ? resolveInRepository(folder, written) : undefined;
    const text = files.get((isKnownRef ? resolveInRepository('', path) : beside) ?? '');
    if (text !== undefined) values = merge(values, valuesIn(text));
    else if (helm['ignoreMissingValueFiles'] !== true) unknown.push(`the values file ${written}`);
  }
  const object = helm['valuesObject'];
  values = merge(values, isRecord(object) ? object : valuesIn(textField(helm, 'values')));
  for (const parameter of listField(helm, 'parameters').filter(isRecord)) {
    const name = textField(parameter, 'name') ?? '';
    if (name.includes('[')) unknown.push(`the parameter ${name}`);
    else values = merge(values, parameterValue(name, parameter));
  }
  for (const parameter of listField(helm, 'fileParameters').filter(isRecord))
    unknown.push(`the parameter ${textField(parameter, 'name') ?? ''}`);
  return { values, unknown };
}

/** Parses a parameter such as `a.b\.c=true` as `helm --set` does. */
function parameterValue(name: string, parameter: Fields): Fields {
  const text = String(parameter['value'] ?? '');
  const isPlain = parameter['forceString'] !== true && /^(true|false|null|0|-?[1-9]\d{0,14})$/.test(text);
  const leaf: unknown = isPlain ? JSON.parse(text) : text;
  const keys = name.split(/(?<!\\)\./).map((key) => key.replaceAll('\\.', '.'));
  return fieldsOf(keys.reduceRight<unknown>((value, key) => ({ [key]: value }), leaf));
}
