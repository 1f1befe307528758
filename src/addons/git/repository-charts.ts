/** Lists the charts that a GitOps repository declares, and selects those of one cluster. */
import { texts } from '../../kubernetes/objects.ts';
import type { Manifest } from '../../kubernetes/port.ts';
import { argoCharts } from './argo-charts.ts';
import { fluxCharts } from './flux-charts.ts';
import { fluxVariables, substituteInFiles, unsetVariables } from './flux-variables.ts';
import { documentsOf, type GitChart, type GitDocument, type GitFiles } from './held-chart.ts';
import { kustomizeCharts } from './kustomize-charts.ts';
import { preferReached, reachOf } from './reach.ts';
import { withPatches } from './kustomize-patches.ts';

export interface RepositoryCharts {
  readonly charts: readonly GitChart[];
  readonly documents: readonly GitDocument[];
  /** The variables that Flux would substitute, and whose values are unknown. */
  readonly unsetVariables: ReadonlySet<string>;
}

/** `supplied` are decrypted Secrets and ConfigMaps that the cluster gets before the charts. `path` is the cluster's folder. */
export function readRepositoryCharts(
  files: GitFiles,
  supplied: readonly Manifest[] = [],
  path?: string,
): RepositoryCharts {
  const readDocuments = (from: GitFiles): readonly GitDocument[] => [
    ...supplied.map(withPlainData),
    // The Secrets in Git are encrypted.
    ...documentsIn(from).filter(({ fields }) => fields['kind'] !== 'Secret'),
  ];
  const written = readDocuments(files);
  const isOfCluster = reachOf(path, written);
  const variables = fluxVariables(written, isOfCluster);
  const substituted = variables === undefined ? files : substituteInFiles(files, variables);
  const patched = withPatches(variables === undefined ? written : readDocuments(substituted), substituted, isOfCluster);
  // Among equally near namesakes, a reference means the cluster's own.
  const documents = patched.toSorted((one, other) => Number(isOfCluster(other.file)) - Number(isOfCluster(one.file)));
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
  return distinctCharts(charts.length > 1 ? preferReached(charts, reachOf(path, documents)) : charts);
}

export function lastPathSegment(path: string): string {
  return path.replace(/\/+$/, '').split('/').at(-1) ?? path;
}

/** Removes duplicates. A repository may declare the same chart twice, for example again in a bootstrap folder. */
function distinctCharts(charts: readonly GitChart[]): readonly GitChart[] {
  const keyOf = ({ version, source, unknown }: GitChart): string => JSON.stringify([version, source, unknown]);
  return charts.filter((chart, index) => charts.findIndex((other) => keyOf(other) === keyOf(chart)) === index);
}

/** Most files have nothing to do with charts, so a file is parsed only if it matches this pattern. */
const CHART_FILE_PATTERN =
  /fluxcd\.io\/|argoproj\.io\/|helmCharts|configMapGenerator|^\s*kind: ['"]?ConfigMap|^namespace:|^(?:resources|components|bases):/m;

function documentsIn(files: GitFiles): readonly GitDocument[] {
  return [...files].flatMap(([file, text]) => (CHART_FILE_PATTERN.test(text) ? documentsOf(file, text) : []));
}
