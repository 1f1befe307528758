/** Finds the charts that Argo CD renders: in Applications, and in ApplicationSets whose only variables are repository folders. */
import { matchesGlob } from '../../base/glob.ts';
import { fieldsOf, isRecord, listField, textField, type Fields } from '../../base/record.ts';
import { merge } from '../../base/merge.ts';
import {
  chartReference,
  declaredBy,
  folderOf,
  isOfGroup,
  nameOf,
  resolveInRepository,
  unknownForm,
  withDoubts,
} from './held-chart.ts';
import type { Doubts, GitDocument, GitFiles, GitChart } from './held-chart.ts';
import { declaredDependencies, chartsOfFolder, type Dependency } from './outer-chart.ts';
import { HELM_YAML, parseText, valuesOfFile, valuesOfParsed, type Values } from './parse.ts';

export function argoCharts(documents: readonly GitDocument[], files: GitFiles): readonly GitChart[] {
  return documents
    .filter((document) => isOfGroup(document, 'argoproj.io', 'Application', 'ApplicationSet'))
    .flatMap((document) => {
      const { fields, unreadable } = document;
      const isSet = fields['kind'] === 'ApplicationSet' && unreadable === undefined;
      const applications = isSet ? templatesOf(fieldsOf(fields['spec']), files) : [fields];
      return applications.flatMap((application) => chartsOf(application, document, files));
    });
}

function chartsOf(application: Fields, document: GitDocument, files: GitFiles): readonly GitChart[] {
  const { name } = nameOf({ file: '', fields: application });
  const spec = fieldsOf(application['spec']);
  const sources = [spec['source'], ...listField(spec, 'sources')].filter(isRecord);

  // An Application whose source Ichor cannot see has a chart of its own name, which carries the reason.
  const isOutline = sources.length === 0;
  const unreadable = isOutline && !document.unreadable ? [unknownForm(document.file, `the Application ${name}`)] : [];

  return (isOutline ? [{ chart: name, repoURL: name }] : sources).flatMap((source: Fields) => {
    const remote = remoteChart(source);
    const folder = remote === undefined ? resolveInRepository('', textField(source, 'path') ?? '') : undefined;
    const helm = fieldsOf(source['helm']);
    const { values, ...doubts } = valuesOf(helm, {
      sources,
      files,
      file: document.file,
      folder,
    });
    const found =
      folder === undefined ? (remote ?? []).map((one) => ({ ...one, values })) : chartsOfFolder(folder, files, values);

    return found.map((one) =>
      withDoubts<GitChart>(
        {
          name,
          isFolder: one.isFolder,
          place: `${String(document.fields['kind'])} ${name} (${document.file})`,
          ...declaredBy(document),
          source: {
            kind: 'chart',
            ...one.chart,
            release: textField(helm, 'releaseName') ?? name,
            namespace: textField(fieldsOf(spec['destination']), 'namespace') ?? 'kube-system',
            values: one.values,
          },
          version: one.version,
          unknown: [],
        },
        doubts,
        { unreadable },
        one,
        document,
      ),
    );
  });
}

/** Undefined for a folder of a Git repository. An `oci://` URL names the whole artifact, and Argo CD ignores `chart` beside it. */
function remoteChart(source: Fields): readonly Omit<Dependency, 'values'>[] | undefined {
  const [chart, repository, path, version] = ['chart', 'repoURL', 'path', 'targetRevision'].map((key) =>
    textField(source, key),
  );
  if (repository?.startsWith('oci://') !== true) {
    if (chart === undefined) return undefined;
    return repository === undefined
      ? []
      : [{ chart: chartReference(chart, repository), ...(version !== undefined && { version }) }];
  }

  // Such a source only lends its files to another.
  if ((chart ?? path) === undefined && 'ref' in source) return [];

  const isDigest = version?.includes(':') === true;
  const unknown = [
    ...(resolveInRepository('', path ?? '') === '' ? [] : [`the directory ${path} of its OCI artifact`]),
    ...(isDigest ? ['the version of its digest'] : []),
  ];

  return [
    {
      chart: { chart: repository.replace(/\/+$/, '') },
      version: isDigest ? undefined : version,
      unknown,
    },
  ];
}

/** Expands the ApplicationSet's template for each matching folder. Returns the plain template if no folder matches. */
function templatesOf(spec: Fields, files: GitFiles): readonly Fields[] {
  const template = fieldsOf(spec['template']);
  const patterns = listField(spec, 'generators')
    .map((generator) => fieldsOf(fieldsOf(generator)['git']))
    .flatMap((git) => listField(git, 'directories').filter(isRecord));
  const folders = [...files.keys()]
    .filter((file) => /(^|\/)Chart\.yaml$/.test(file))
    .map(folderOf)
    .filter((folder) => matchesDirectoryPatterns(folder, patterns) && declaredDependencies(folder, files).length > 0);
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
    return wanted.length === parts.length && wanted.every((part, index) => matchesGlob(part, parts[index] ?? ''));
  });
  return matching.length > 0 && matching.every((pattern) => pattern['exclude'] !== true);
}

interface ValuesContext {
  readonly sources: readonly Fields[];
  readonly files: GitFiles;
  /** The Application's file. */
  readonly file: string;
  /** The chart's folder, if the chart is in the repository. */
  readonly folder?: string;
}

/** Precedence, highest first: parameters, `valuesObject`, `values`, then the values files from last to first. */
function valuesOf(helm: Fields, { sources, files, file, folder }: ValuesContext): Values {
  const unknown: string[] = [];
  const doubts: (Doubts | undefined)[] = [];
  let values: Fields = {};

  for (const written of listField(helm, 'valueFiles').map(String)) {
    // `$ref/path` points into another source of the same Application. Any other path is relative to the chart's folder.
    const [, reference, path = ''] = /^\$([^/]+)\/(.*)$/.exec(written) ?? [];
    const isKnownRef = reference !== undefined && sources.some((source) => source['ref'] === reference);
    const beside = folder !== undefined && reference === undefined ? resolveInRepository(folder, written) : undefined;
    const layer = valuesOfFile(files, isKnownRef ? resolveInRepository('', path) : beside);
    doubts.push(layer);
    if (layer !== undefined) values = merge(values, layer.values);
    else if (helm['ignoreMissingValueFiles'] !== true) unknown.push(`the values file ${written}`);
  }

  const object = helm['valuesObject'];
  const inline = isRecord(object) ? { values: object } : inlineValues(textField(helm, 'values') ?? '', file);
  values = merge(values, inline.values);

  for (const parameter of listField(helm, 'parameters').filter(isRecord)) {
    const name = textField(parameter, 'name') ?? '';
    if (name.includes('[')) unknown.push(`the parameter ${name}`);
    else values = merge(values, parameterValue(name, parameter));
  }

  for (const parameter of listField(helm, 'fileParameters').filter(isRecord))
    unknown.push(`the parameter ${textField(parameter, 'name') ?? ''}`);
  return withDoubts<Values>({ values, unknown }, ...doubts, inline);
}

function inlineValues(text: string, file: string): Values {
  const { values, problem } = parseText(file, text, HELM_YAML);
  if (problem === undefined) return valuesOfParsed({ values });
  if (text.includes('{{')) return { values: {}, unknown: ['the parameters of its generator'] };

  return {
    values: {},
    unreadable: [{ file, why: `line ${problem.line} of \`helm.values\`: ${problem.why}`, hint: problem.hint }],
  };
}

/** Parses a parameter such as `a.b\.c=true` as `helm --set` does. */
function parameterValue(name: string, parameter: Fields): Fields {
  const text = String(parameter['value'] ?? '');
  const isPlain = parameter['forceString'] !== true && /^(true|false|null|0|-?[1-9]\d{0,14})$/.test(text);
  const leaf: unknown = isPlain ? JSON.parse(text) : text;
  const keys = name.split(/(?<!\\)\./).map((key) => key.replaceAll('\\.', '.'));
  return fieldsOf(keys.reduceRight<unknown>((value, key) => ({ [key]: value }), leaf));
}
