/**
 * Reads the literal `releases` of a helmfile, and evaluates no template. A release that needs more keeps only its name and namespace, by which
 * it is found in Git.
 */
import { IchorError } from '../../base/errors.ts';
import { merge } from '../../base/merge.ts';
import { fieldsOf, isRecord, listField, textField, type Fields } from '../../base/record.ts';
import { KUBERNETES_YAML } from '../../base/yaml-text.ts';
import { readYamlValues } from '../../base/yaml-values.ts';
import { locateChart, resolveChartPath, type ChartLocation } from '../chart-mirror.ts';
import type { ReadFile } from '../layers.ts';
import { dnsLabel } from '../schema/scalars.ts';
import { resolveRelativeToFile } from '../secret-reference.ts';
import type { BootstrapChart } from './model.ts';

export interface HelmfileRelease extends Omit<BootstrapChart, 'path'> {
  /** The release has `hooks`, which only helmfile runs. */
  readonly hasHooks: boolean;
  /** A file of its `values` that does not exist. Such a release keeps only its name too. */
  readonly missingFile?: string;
}

interface Helmfile {
  readonly file: string;
  readonly repositories: readonly Fields[];
  readonly readFile: ReadFile;
}

/** Keys that change the chart or its values in a way that only helmfile can evaluate. */
const EVALUATED_KEYS = [
  'inherit',
  'secrets',
  'set',
  'setString',
  'setTemplate',
  'valuesTemplate',
  'jsonPatches',
  'strategicMergePatches',
  'transformers',
  'dependencies',
  'postRenderer',
];

/** Returns the releases in an order that respects `needs`. Throws `invalid-input` if their names or their order cannot be read. */
export function readHelmfile(file: string, readFile: ReadFile): readonly HelmfileRelease[] {
  const documents = readMaps(file, readFile);
  const listed = (key: string): readonly Fields[] => documents.flatMap((one) => listField(one, key).filter(isRecord));
  if (documents.some((one) => one['helmfiles'] !== undefined)) fail(`${file} includes other helmfiles`);
  if (listed('releases').length === 0) fail(`${file} has no \`releases\``);
  const helmfile = { file, readFile, repositories: listed('repositories') };
  const wanted = listed('releases').filter((release) => release['installed'] !== false);

  return inOrderOfNeeds(wanted, file).map((release) => releaseOf(release, helmfile));
}

function releaseOf(release: Fields, helmfile: Helmfile): HelmfileRelease {
  const { file } = helmfile;
  const { name, namespace = 'default', installed = true, condition, installedTemplate } = release;
  if (![name, namespace].every((word) => dnsLabel.safeParse(word).success))
    fail(`a release of ${file} has no literal name or namespace`);
  if (installed !== true || (condition ?? installedTemplate) !== undefined)
    fail(`the release ${String(name)} of ${file} depends on a condition`);
  const named = {
    name: String(name),
    namespace: textField(release, 'namespace'),
    helmfile: file,
    hasHooks: listField(release, 'hooks').length > 0,
  };
  const location = isLiteral(release) ? locationOf(String(release['chart']), helmfile) : undefined;
  if (location === undefined) return named;

  if (typeof release['version'] === 'number') fail(`the version of ${named.name} in ${file} needs quotes`);
  const missingFile = listField(release, 'values')
    .flatMap((entry) => (typeof entry === 'string' ? resolveRelativeToFile(file, entry) : []))
    .find((path) => helmfile.readFile(path) === undefined);
  if (missingFile !== undefined) return { ...named, missingFile };

  const values = valuesOf(release, helmfile);
  // helmfile resolves `ref+…` through vals.
  if (/"(secret)?ref\+\w+:\/\//.test(JSON.stringify(values))) return named;

  const version = textField(release, 'version');
  return { ...named, ...location, ...(version !== undefined && { version }), values };
}

function isLiteral(release: Fields): boolean {
  const { chart, version = '', values } = release;
  if (typeof chart !== 'string' || isRecord(version) || EVALUATED_KEYS.some((key) => key in release)) return false;
  const files = listField(release, 'values').filter((entry) => typeof entry === 'string');
  // YAML reads an unquoted `{{ … }}` as a map whose key is a map.
  const hasTemplate = /\{\{|\{"\{/.test(JSON.stringify([chart, version, values]));
  return !hasTemplate && !files.some((path) => /\.gotmpl$|:\/\/|\*/.test(path));
}

/** Undefined for `alias/name` with a repository that the helmfile does not spell out. */
function locationOf(chart: string, { file, repositories, readFile }: Helmfile): ChartLocation | undefined {
  if (chart.includes('://')) return { chart };

  const [alias, ...rest] = chart.split('/');
  const repository = repositories.find(({ name }) => name === alias);
  if (repository === undefined) {
    const isPath = /^[./]/.test(chart);
    const folder = resolveChartPath(file, isPath ? chart : `./${chart}`);
    return isPath || readFile(`${folder}/Chart.yaml`) !== undefined ? { chart: folder } : undefined;
  }

  const url = textField(repository, 'url');
  if (url === undefined || url.includes('{{')) return undefined;
  if (repository['oci'] === true) return { chart: ['oci:/', url.replaceAll(/^oci:\/\/|\/+$/g, ''), ...rest].join('/') };

  return locateChart({ chart: rest.join('/'), repository: url });
}

function valuesOf(release: Fields, { file, readFile }: Helmfile): Fields {
  const layers = listField(release, 'values').flatMap((entry) =>
    typeof entry === 'string' ? readMaps(resolveRelativeToFile(file, entry), readFile) : [fieldsOf(entry)],
  );
  let values: Fields = {};
  for (const layer of layers) values = merge(values, layer);
  return values;
}

/** Keeps the written order wherever `needs` allows it. */
function inOrderOfNeeds(releases: readonly Fields[], file: string): readonly Fields[] {
  const waiting = new Map(releases.map((release) => [release, needsOf(release, releases)]));
  const ordered: Fields[] = [];

  while (waiting.size > 0) {
    const [next] = [...waiting].find(([, needed]) => !needed.some((other) => waiting.has(other))) ?? [];
    if (next === undefined) fail(`the \`needs\` of ${file} form a cycle`);
    ordered.push(next);
    waiting.delete(next);
  }

  return ordered;
}

/** An entry of `needs` is `[[CONTEXT/]NAMESPACE/]NAME`. */
function needsOf(release: Fields, releases: readonly Fields[]): readonly Fields[] {
  return listField(release, 'needs').flatMap((entry) => {
    const [name, namespace] = String(entry).split('/').toReversed();
    return releases.filter(
      (other) => name === other['name'] && (namespace ?? other['namespace']) === other['namespace'],
    );
  });
}

/** Errors never quote the file, because values may contain secrets. */
function readMaps(file: string, readFile: ReadFile): readonly Fields[] {
  const text = readFile(file);
  if (text === undefined) fail(`there is no file ${file}`);
  const { values, mistake } = readYamlValues(text, KUBERNETES_YAML);
  if (mistake === undefined) return values.map(fieldsOf);

  // A template in a value is valid YAML, and may stand beside an ordinary mistake.
  const action = text.split('\n').findIndex((line, index) => index <= mistake.line && /^\s*\{\{/.test(line));
  return fail(
    action === -1 ? `${file}:${mistake.line}: ${mistake.message}` : `${file}:${action + 1}: it is a template`,
  );
}

function fail(message: string): never {
  throw new IchorError('invalid-input', message);
}
