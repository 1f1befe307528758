/**
 * Finds the CNI in the GitOps repository. If Ichor installs the same chart, version, release and values, the GitOps tool takes over without
 * restarting the agents.
 */
import { isRecord, fieldsOf, type Fields } from '../../base/record.ts';
import type { Cluster, CniWants } from '../../spec/model.ts';
import { type RepositoryWants, repositoryToRead } from '../../spec/gitops.ts';
import { missingForTalos, loadsModules } from '../cilium.ts';
import { folderOf, unreadableText } from './held-chart.ts';
import type { GitFiles, GitChart, UnreadableFile } from './held-chart.ts';
import { resolveDependencies } from './outer-chart.ts';
import { valuesNeedingCrds } from '../../spec/lint/cilium-values.ts';
import {
  readRepositoryCharts,
  chartsOfCluster,
  generatorsOf,
  lastPathSegment,
  placeAmong,
  type RepositoryCharts,
} from './repository-charts.ts';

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
  const repository = repositoryToRead(cluster);
  if (wants === undefined || wants.product === 'manifests' || repository === undefined) return undefined;
  return { wants, repository };
}

export function findCni(cluster: Cluster, files: GitFiles): CniInGit {
  const both = cniAndRepository(cluster);
  if (both === undefined) return { kind: 'none' };

  const { wants, repository } = both;
  const inGit = readRepositoryCharts(files, [], repository);
  const [unreadable] = unreadableCniFiles(wants, inGit);
  if (unreadable !== undefined) return { kind: 'unclear', why: unreadableText(unreadable) };

  const found = cniCharts(wants, inGit);
  const [first, second] = found;
  if (first === undefined) return findUninstalledWrapperChart(chartNameOf(wants), files);
  if (second !== undefined)
    return {
      kind: 'unclear',
      why: `the repository has several different definitions: ${found.map((one) => placeAmong(one, found)).join(', ')}`,
    };

  return resolveVariables(first, wants, cluster);
}

function cniCharts(wants: CniWants, { charts }: RepositoryCharts): readonly GitChart[] {
  const name = chartNameOf(wants);
  return chartsOfCluster(
    charts.filter(
      ({ source, isFolder, unreadable }) => (!isFolder || unreadable) && lastPathSegment(source.chart) === name,
    ),
  );
}

/** The unreadable files that define the CNI's chart, or whose path says that they may. */
export function unreadableCniFiles(wants: CniWants, inGit: RepositoryCharts): readonly UnreadableFile[] {
  const found = cniCharts(wants, inGit);
  if (found.length > 0) return found.flatMap(({ unreadable }) => unreadable ?? []);
  const name = chartNameOf(wants);
  const likely = [...inGit.opaque, ...inGit.unreadable].filter(({ file }) => file.includes(name));
  return [...likely, ...generatorsOf(name, inGit)];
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
  // If no Kustomization in Git substitutes variables, one outside it may.
  const isOpen = (text: string): boolean =>
    text.includes('{{') ||
    (found.unresolved?.some((one) => text.includes(JSON.stringify(one).slice(1, -1))) ?? VARIABLE.test(text));
  const values = fillFromClusterFile(found.source.values, wants.values ?? {}, { path: '', open, isOpen });
  const chart = { ...found, source: { ...found.source, values } };
  const { version, source, place } = chart;
  for (const text of [version ?? '', source.release, source.namespace, source.repository ?? source.chart])
    if (isOpen(text)) open.push(text);
  if (open.length > 0) return { kind: 'unclear', why: `${place} needs ${open.join(', ')}, which is not in Git` };

  const differences = [
    ...(wants.version === undefined || wants.version === version
      ? []
      : [`version: ${version ?? 'the newest'} in Git, ${wants.version} in the cluster file`]),
    ...differentKeys(wants.values ?? {}, values, ''),
  ];
  const isCilium = wants.product === 'cilium';
  const missing = isCilium ? missingForTalos(cluster, values, version) : [];
  const needsCrds = isCilium ? valuesNeedingCrds(values, []) : [];

  return {
    kind: 'held',
    chart,
    summary: {
      place,
      version,
      differences,
      missing,
      loadsModules: isCilium && loadsModules(values) ? true : undefined,
      needsCrds: needsCrds.length > 0 ? needsCrds : undefined,
    },
  };
}

const VARIABLE = /\$\{[A-Za-z_]\w*[^}]*\}/;

interface FillContext {
  readonly path: string;
  /** Collects the paths that have no value. */
  readonly open: string[];
  /** True for a text with a variable of Flux or of an ApplicationSet. */
  readonly isOpen: (text: string) => boolean;
}

function fillFromClusterFile(values: Fields, written: Fields, context: FillContext): Fields {
  const { path, open, isOpen } = context;
  return Object.fromEntries(
    Object.entries(values).map(([key, value]) => {
      const place = path === '' ? key : `${path}.${key}`;
      if (isRecord(value))
        return [key, fillFromClusterFile(value, fieldsOf(written[key]), { ...context, path: place })];
      if (!isOpen(JSON.stringify(value) ?? '')) return [key, value];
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
