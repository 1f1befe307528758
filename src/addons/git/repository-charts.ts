/** Lists the charts that a GitOps repository declares, and selects those of one cluster. */
import { fieldsOf, isRecord, listField, textField, type Fields } from '../../base/record.ts';
import { texts } from '../../kubernetes/objects.ts';
import type { Manifest } from '../../kubernetes/port.ts';
import { argoCharts } from './argo-charts.ts';
import { fluxCharts } from './flux-charts.ts';
import { fluxVariables, substituteInFiles, unsetVariables } from './flux-variables.ts';
import {
  documentsOf,
  folderOf,
  isBelow,
  resolveInRepository,
  type GitChart,
  type GitDocument,
  type GitFiles,
} from './held-chart.ts';
import { kustomizeCharts } from './kustomize-charts.ts';

export interface RepositoryCharts {
  readonly charts: readonly GitChart[];
  readonly documents: readonly GitDocument[];
  /** The variables that Flux would substitute, and whose values are unknown. */
  readonly unsetVariables: ReadonlySet<string>;
}

/** `supplied` are decrypted Secrets and ConfigMaps that the cluster gets before the charts. */
export function readRepositoryCharts(files: GitFiles, supplied: readonly Manifest[] = []): RepositoryCharts {
  const readDocuments = (from: GitFiles): readonly GitDocument[] => [
    ...supplied.map(withPlainData),
    // The Secrets in Git are encrypted.
    ...documentsIn(from).filter(({ fields }) => fields['kind'] !== 'Secret'),
  ];
  const written = readDocuments(files);
  const variables = fluxVariables(written);
  const substituted = variables === undefined ? files : substituteInFiles(files, variables);
  const documents = variables === undefined ? written : readDocuments(substituted);
  return {
    charts: [argoCharts, fluxCharts, kustomizeCharts].flatMap((read) => read(documents, substituted)),
    documents,
    unsetVariables: variables === undefined ? new Set() : unsetVariables(files, variables),
  };
}

function withPlainData(object: Manifest): GitDocument {
  if (object.kind !== 'Secret') return { file: '', fields: object };
  const data = Object.entries(texts(object, 'data')).map(([key, value]) => [
    key,
    Buffer.from(value, 'base64').toString(),
  ]);
  return { file: '', fields: { ...object, data: Object.fromEntries(data) } };
}

/** The different definitions among `charts` that apply to the cluster whose folder is `path`. */
export function chartsOfCluster(
  charts: readonly GitChart[],
  { documents }: RepositoryCharts,
  path: string | undefined,
): readonly GitChart[] {
  return distinctCharts(charts.length > 1 ? chartsForThisCluster(charts, documents, path) : charts);
}

export function lastPathSegment(path: string): string {
  return path.replace(/\/+$/, '').split('/').at(-1) ?? path;
}

/** Removes duplicates. A repository may declare the same chart twice, for example again in a bootstrap folder. */
function distinctCharts(charts: readonly GitChart[]): readonly GitChart[] {
  const keyOf = ({ version, source, unknown }: GitChart): string => JSON.stringify([version, source, unknown]);
  return charts.filter((chart, index) => charts.findIndex((other) => keyOf(other) === keyOf(chart)) === index);
}

/** A repository may serve several clusters. Keeps the charts reachable from this cluster's root Application or Kustomization. */
function chartsForThisCluster(
  charts: readonly GitChart[],
  documents: readonly GitDocument[],
  path = '',
): readonly GitChart[] {
  const folders = new Set([resolveInRepository('', path) ?? '']);
  // The loop also visits the folders that it adds, so references are followed transitively.
  for (const folder of folders)
    for (const { file, fields } of documents)
      if (isBelow(folder, file)) for (const next of referencedPaths(file, fields)) folders.add(next);
  const reached = charts.filter(({ file }) => [...folders].some((folder) => isBelow(folder, file)));
  return reached.length === 0 ? charts : reached;
}

function referencedPaths(file: string, fields: Fields): readonly string[] {
  const spec = fieldsOf(fields['spec']);
  const api = textField(fields, 'apiVersion') ?? '';
  const sources = [spec['source'], ...listField(spec, 'sources')].filter(isRecord);
  const rootRelativePaths = [
    ...(api.startsWith('kustomize.toolkit.fluxcd.io/') ? [textField(spec, 'path')] : []),
    ...(api.startsWith('argoproj.io/') ? sources.map((source) => textField(source, 'path')) : []),
  ];
  const isKustomization = /(^|\/)kustomization\.ya?ml$/.test(file);
  const beside = isKustomization
    ? ['resources', 'components', 'bases'].flatMap((key) => listField(fields, key).map(String))
    : [];
  return [
    ...rootRelativePaths.flatMap((path) => (path === undefined ? [] : (resolveInRepository('', path) ?? []))),
    ...beside.flatMap((path) => (path.includes('://') ? [] : (resolveInRepository(folderOf(file), path) ?? []))),
  ];
}

/** Most files have nothing to do with charts, so a file is parsed only if it matches this pattern. */
const CHART_FILE_PATTERN =
  /fluxcd\.io\/|argoproj\.io\/|helmCharts|configMapGenerator|^\s*kind: ['"]?ConfigMap|^namespace:|^(?:resources|components|bases):/m;

function documentsIn(files: GitFiles): readonly GitDocument[] {
  return [...files].flatMap(([file, text]) => (CHART_FILE_PATTERN.test(text) ? documentsOf(file, text) : []));
}
