/** Charts that Flux installs: HelmReleases with their HelmRepository or OCIRepository. */
import { fieldsOf, isRecord, listField, textField, type Fields } from '../../base/record.ts';
import { merge } from '../../base/merge.ts';
import {
  chartReference,
  declaredBy,
  isOfGroup,
  nameOf,
  pathIn,
  resolveInRepository,
  unknownForm,
  withDoubts,
  writtenNameOf,
} from './held-chart.ts';
import type { Doubts, GitDocument, GitFiles, GitChart } from './held-chart.ts';
import { chartsOfFolder, type Dependency } from './outer-chart.ts';
import { HELM_YAML, parseText, valuesOfFile, valuesOfParsed, type Values } from './parse.ts';
import { dataOf, References } from './references.ts';

/** `documents` are as Flux applies them: overlays and variables have had their effect. */
export function fluxCharts(documents: readonly GitDocument[], files: GitFiles): readonly GitChart[] {
  const references = new References(documents);
  const releases = documents.filter((one) => isOfGroup(one, 'helm.toolkit.fluxcd.io', 'HelmRelease'));

  return releases.flatMap((document) => {
    const spec = fieldsOf(document.fields['spec']);
    const { name, namespace: storage = 'kube-system' } = nameOf(document);
    const target = textField(spec, 'targetNamespace');
    const { values, ...doubts } = valuesOf(document, references, files);
    const written = writtenNameOf(document).name;

    return chartsOfRelease(document, values, references, files).map(({ chart, version, isFolder, ...own }) =>
      withDoubts<GitChart>(
        {
          // A prefix of an overlay does not change the name by which the chain knows the release.
          name: written.includes('${') ? name : written,
          isFolder,
          place: `HelmRelease ${name} (${document.file})`,
          ...declaredBy(document),
          source: {
            kind: 'chart',
            ...chart,
            release: textField(spec, 'releaseName') ?? (target === undefined ? name : `${target}-${name}`),
            namespace: target ?? storage,
            // Flux looks for the release in this namespace, and would reinstall the chart if it found none.
            storage: textField(spec, 'storageNamespace') ?? storage,
            values: own.values,
          },
          version,
          unknown: [],
        },
        doubts,
        own,
        document,
      ),
    );
  });
}

/** A release whose chart is in an unreadable file, or in an unknown form, has a chart of its own name, which carries the reason. */
function chartsOfRelease(
  document: GitDocument,
  values: Fields,
  references: References,
  files: GitFiles,
): readonly Dependency[] {
  const spec = fieldsOf(document.fields['spec']);
  const template = fieldsOf(fieldsOf(spec['chart'])['spec']);
  const reference = fieldsOf(spec['chartRef'] ?? template['sourceRef']);
  const folder = resolveInRepository('', textField(template, 'chart') ?? '');
  if (
    reference['kind'] === 'GitRepository' &&
    folder !== undefined &&
    valuesOfFile(files, pathIn(folder, 'Chart.yaml'))
  )
    return chartsOfFolder(folder, files, values);

  // From Flux 2.10 on, the release can hold its OCIRepository.
  const isInline = fieldsOf(spec['chart'])['kind'] === 'OCIRepository';
  const source = references.find(reference, document);
  const repository = isInline ? template : fieldsOf(source?.fields['spec']);
  const url = textField(repository, 'url');
  const name = textField(template, 'chart');
  const found = (own: Omit<Dependency, 'values'>) => [withDoubts<Dependency>({ ...own, values }, source)];
  if (url !== undefined && (isInline || isRecord(spec['chartRef']))) {
    const pin = fieldsOf(repository['ref']);
    const version = textField(pin, 'semver') ?? textField(pin, 'tag');
    const unknown = version === undefined && 'digest' in pin ? ['the version of its digest'] : [];
    return found({ chart: { chart: url }, version, unknown });
  }

  if (url !== undefined && name !== undefined && reference['kind'] === 'HelmRepository')
    return found({ chart: chartReference(name, url), version: textField(template, 'version') });

  const chart = { chart: name ?? nameOf(document).name };
  if ((document.unreadable ?? source?.unreadable) !== undefined) return found({ chart });

  return found({ chart, unreadable: [unknownForm(document.file, `the HelmRelease ${nameOf(document).name}`)] });
}

/** Merges the `valuesFrom` entries in order, then `values`, then the entries with a `targetPath`. */
function valuesOf(document: GitDocument, references: References, files: GitFiles): Values {
  const spec = fieldsOf(document.fields['spec']);
  const doubts: Doubts[] = [];
  let values: Fields = {};
  let targeted: Fields = {};

  for (const reference of listField(spec, 'valuesFrom').filter(isRecord)) {
    const source = references.find(reference, document);
    const layer = source && referencedValues(source, reference, files);
    const missing = { unknown: [`the ${String(reference['kind'])} ${String(reference['name'])}`] };

    // Flux too installs the chart without an optional source that is not there yet.
    doubts.push(source ?? {}, layer ?? (reference['optional'] === true ? {} : missing));
    if (textField(reference, 'targetPath') === undefined) values = merge(values, layer?.values ?? {});
    else targeted = merge(targeted, layer?.values ?? {});
  }

  if (listField(fieldsOf(fieldsOf(spec['chart'])['spec']), 'valuesFiles').length > 0)
    doubts.push({ unknown: ['`valuesFiles` of the chart'] });
  if ('sops' in document.fields) doubts.push({ unknown: ['its encrypted values'] });
  return withDoubts<Values>({ values: merge(merge(values, fieldsOf(spec['values'])), targeted) }, ...doubts);
}

/** Undefined if the source lacks the key, and null if Ichor cannot tell its values. */
function referencedValues(source: GitDocument, reference: Fields, files: GitFiles): Values | null | undefined {
  const key = textField(reference, 'valuesKey') ?? 'values.yaml';
  const text = dataOf(source).get(key);
  const path = textField(reference, 'targetPath');
  const file = source.dataFiles?.[key];
  const undecoded = files.unreadable?.get(file ?? '')?.problem;
  if (undecoded !== undefined || source.unreadable !== undefined)
    return { values: {}, unreadable: undecoded === undefined ? [] : [undecoded] };

  const doubt = source.unknownKeys?.[key];
  if (doubt !== undefined) return { values: {}, unknown: [doubt] };
  if (text === undefined || text === null) return text;
  if (path !== undefined) return valueAt(path, text, reference['literal'] === true);

  const { values, problem } = parseText(file ?? source.file, text, HELM_YAML);
  if (problem === undefined) return valuesOfParsed({ values });

  // A variable that stays as written may be what breaks the YAML.
  const open = source.unresolved?.filter((expression) => text.includes(expression)) ?? [];
  if (open.length > 0) return { values: {}, unknown: open.map((expression) => `the value of ${expression}`) };
  if (file !== undefined) return valuesOfParsed({ values, problem });

  const why = `line ${problem.line} of the key ${key} in ${nameOf(source).name}: ${problem.why}`;
  return { values: {}, unreadable: [{ file: source.file || 'bootstrap.secrets', why, hint: problem.hint }] };
}

/** As `helm --set` reads a plain path and value. Null for its lists, quotes and escapes. */
function valueAt(path: string, text: string, isLiteral: boolean): Values | null {
  if (/[[\\]/.test(path) || (!isLiteral && /^(null$|[{'"])|[,\\]/.test(text))) return null;
  const value: unknown = !isLiteral && /^(true|false|0|-?[1-9]\d{0,14})$/.test(text) ? JSON.parse(text) : text;
  return { values: fieldsOf(path.split('.').reduceRight((inner, key) => ({ [key]: inner }), value)) };
}
