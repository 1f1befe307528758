/**
 * Finds the CNI in the GitOps repository. If Ichor installs the same chart, version, release and values, the GitOps tool takes over without
 * restarting the agents.
 */
import { isRecord, listField, textField, fieldsOf, type Fields } from '../../base/record.ts';
import type { Cluster, CniWants } from '../../spec/model.ts';
import { gitOpsOf, type RepositoryWants } from '../../spec/gitops.ts';
import { missingForTalos, loadsModules } from '../cilium.ts';
import { argoCharts } from './argo-charts.ts';
import { fluxCharts } from './flux-charts.ts';
import { substituteInFiles, fluxVariables } from './flux-variables.ts';
import { documentsOf, folderOf, resolveInRepository, isBelow } from './held-chart.ts';
import type { GitDocument, GitFiles, GitChart } from './held-chart.ts';
import { resolveDependencies } from './outer-chart.ts';
import { kustomizeCharts } from './kustomize-charts.ts';
import { valuesNeedingCrds } from '../../spec/lint/cilium-values.ts';

export type CniInGit =
  | { readonly kind: 'none' }
  /** The CNI is in Git, but Ichor cannot work out how it will be rendered. */
  | { readonly kind: 'unclear'; readonly why: string }
  | { readonly kind: 'held'; readonly chart: GitChart; readonly summary: HeldCniSummary };

/** A summary of the CNI chart found in Git. It omits the Helm values, which may contain secrets. */
export interface HeldCniSummary {
  readonly place: string;
  readonly version?: string;
  /** Settings that differ in the cluster file. */
  readonly differences: readonly string[];
  /** Settings that Talos needs and Git does not have. */
  readonly missing: readonly string[];
  /** The agents ask for SYS_MODULE, so they cannot start on Talos. */
  readonly loadsModules?: true;
  /** Values that need CRDs which the chart does not bring. */
  readonly needsCrds?: readonly string[];
}

/** Returns the CNI that Ichor must install and the GitOps repository. Undefined if the cluster file lacks either. */
export function cniAndRepository(
  cluster: Cluster,
): { readonly wants: CniWants; readonly repository: RepositoryWants } | undefined {
  const { cni } = cluster.network;
  const wants = cni.kind === 'none' ? cni.install : undefined;
  const { argocd, flux } = gitOpsOf(cluster);
  // Without a revision, Argo CD follows the default branch, and Flux follows main.
  const repository = argocd ?? (flux && { revision: 'main', ...flux });
  if (wants === undefined || wants.product === 'manifests') return undefined;
  if (repository?.repo === undefined && repository?.checkout === undefined) return undefined;
  return { wants, repository };
}

export function findCni(cluster: Cluster, files: GitFiles): CniInGit {
  const both = cniAndRepository(cluster);
  if (both === undefined) return { kind: 'none' };
  const { wants, repository } = both;
  const documents = documentsIn(files);
  const variables = fluxVariables(documents);
  const texts = variables === undefined ? files : substituteInFiles(files, variables);
  const known = variables === undefined ? documents : documentsIn(texts);
  const named = [argoCharts, fluxCharts, kustomizeCharts]
    .flatMap((read) => read(known, texts))
    .filter(({ source }) => lastPathSegment(source.chart) === chartNameOf(wants));
  const found = distinctCharts(named.length > 1 ? chartsForThisCluster(named, known, repository.path) : named);
  const [first, second] = found;
  if (first === undefined) return findUninstalledWrapperChart(chartNameOf(wants), files);
  if (second !== undefined)
    return {
      kind: 'unclear',
      why: `the repository has several different definitions: ${found.map(({ place }) => place).join(', ')}`,
    };
  return resolveVariables(first, wants, cluster);
}

/** Detects a wrapper chart around the CNI that nothing in the repository installs. Its release name and values are unknown. */
function findUninstalledWrapperChart(name: string, files: GitFiles): CniInGit {
  const found = [...files.keys()].find(
    (file) =>
      /(^|\/)Chart\.yaml$/.test(file) &&
      resolveDependencies(folderOf(file), files, {}).some(({ chart }) => lastPathSegment(chart.chart) === name),
  );
  if (found === undefined) return { kind: 'none' };
  return { kind: 'unclear', why: `${found} depends on ${name}, and no Application or HelmRelease there installs it` };
}

/** Fills each unresolved variable from the cluster file's value at the same path, if there is one. */
function resolveVariables(found: GitChart, wants: CniWants, cluster: Cluster): CniInGit {
  const open: string[] = [...found.unknown];
  const values = fillFromClusterFile(found.source.values, wants.values ?? {}, { path: '', open });
  const chart = { ...found, source: { ...found.source, values } };
  const { version, source, place } = chart;
  for (const text of [version ?? '', source.release, source.namespace, source.repository ?? source.chart])
    if (VARIABLE.test(text)) open.push(text);
  if (open.length > 0) return { kind: 'unclear', why: `${place} needs ${open.join(', ')}, which is not in Git` };
  const differences = [
    ...(wants.version === undefined || wants.version === version
      ? []
      : [`version: ${version ?? 'the newest'} in Git, ${wants.version} in the cluster file`]),
    ...differentKeys(wants.values ?? {}, values, ''),
  ];
  const isCilium = wants.product === 'cilium';
  const missing = isCilium ? missingForTalos(cluster, values) : [];
  const needsCrds = isCilium ? valuesNeedingCrds(values, []) : [];
  return {
    kind: 'held',
    chart,
    summary: {
      place,
      ...(version === undefined ? {} : { version }),
      differences,
      missing,
      ...(isCilium && loadsModules(values) && { loadsModules: true }),
      ...(needsCrds.length > 0 && { needsCrds }),
    },
  };
}

/** Matches a Flux or ApplicationSet variable. */
const VARIABLE = /\$\{[A-Za-z_]\w*[^}]*\}|\{\{/;

interface FillContext {
  readonly path: string;
  /** Collects the paths that have no value. */
  readonly open: string[];
}

function fillFromClusterFile(values: Fields, written: Fields, { path, open }: FillContext): Fields {
  return Object.fromEntries(
    Object.entries(values).map(([key, value]) => {
      const place = path === '' ? key : `${path}.${key}`;
      if (isRecord(value)) return [key, fillFromClusterFile(value, fieldsOf(written[key]), { path: place, open })];
      if (!VARIABLE.test(JSON.stringify(value) ?? '')) return [key, value];
      if (written[key] === undefined) open.push(`a value for \`${place}\``);
      return [key, written[key]];
    }),
  );
}

/** Lists the keys whose values differ. The values are omitted because they may be secrets. */
function differentKeys(written: Fields, gitValues: Fields, path: string): readonly string[] {
  return Object.entries(written).flatMap(([key, value]) => {
    const place = path === '' ? key : `${path}.${key}`;
    if (isRecord(value)) return differentKeys(value, fieldsOf(gitValues[key]), place);
    return JSON.stringify(value) === JSON.stringify(gitValues[key]) ? [] : [`the value \`${place}\``];
  });
}

function chartNameOf({ product, chart }: CniWants): string {
  if (product === 'chart') return lastPathSegment(chart?.name ?? '');
  return product === 'calico' ? 'tigera-operator' : product;
}

function lastPathSegment(path: string): string {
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
