/** Chooses the CRDs and releases of an imported chain: those of the helmfiles, or else what the cluster needs before GitOps can start. */
import { manifestsInstall } from '../../../addons/reinstalled.ts';
import { IchorError } from '../../../base/errors.ts';
import type { Fields } from '../../../base/record.ts';
import type { BootstrapChart } from '../../../spec/bootstrap/model.ts';
import { cniProductOf, recognisedRole } from '../../../spec/bootstrap/roles.ts';
import { mapAt } from '../../../talos/effective/accessors.ts';
import type { EffectiveKubernetes } from '../../../talos/effective/kubernetes.ts';
import type { RunningAddons } from '../addons/addon-keys.ts';
import { chartName, crdSourcesFor, type DeployedChart } from './charts.ts';
import { nearest, pathFromHome, type Clone } from './clone.ts';
import { findHelmfiles, type FoundHelmfile } from './helmfiles.ts';
import { withoutStubs } from '../../../addons/git/repository-charts.ts';

export interface Found {
  /** What the machine configs leave to the chain. */
  readonly kubernetes: EffectiveKubernetes;
  /** Set only when importing a running cluster. */
  readonly addons: RunningAddons | undefined;
  readonly inGit: readonly DeployedChart[];
  /** The cluster's folder and name, as one path. */
  readonly near: string;
}

export interface Links {
  /** These two are written into the cluster file. */
  readonly crds: readonly (string | Fields)[];
  readonly releases: readonly (string | Fields)[];
  readonly namespaces: readonly string[];
  /** The names of the releases' charts. */
  readonly names: readonly string[];
  readonly roles: readonly BootstrapChart['provides'][];
  /** The HelmReleases and Applications behind the items. */
  readonly charts: readonly DeployedChart[];
  /** The helmfiles, and the files of their values. */
  readonly files: readonly string[];
}

type Named = Pick<BootstrapChart, 'name' | 'chart'>;

/**
 * Undefined without a usable helmfile. `onLost` gets the reason for each that is left out. Throws `invalid-input` if the choice is unclear, or
 * would change the running cluster.
 */
export function linksOfHelmfiles(
  clone: Clone,
  found: Found,
  refused: readonly string[],
  onLost: (why: string) => void,
): Links | undefined {
  const all = findHelmfiles(clone, found.near, refused);
  for (const why of all.flatMap((one) => problemOf(one, found) ?? [])) onLost(why);
  const usable = all.filter((one) => problemOf(one, found) === undefined);

  // The other releases are of no use without the CNI or the GitOps tool, but the CRDs are.
  const starters = all.filter(({ list, startsCluster }) => list === 'releases' && startsCluster);
  const canStart = starters.every((one) => usable.includes(one)) && usable.some(({ startsCluster }) => startsCluster);
  const helmfiles = usable.filter(({ list }) => canStart || list === 'crds');
  if (helmfiles.length === 0) return undefined;

  const listed = (list: string) => helmfiles.filter((one) => one.list === list);
  const items = (list: string) => listed(list).map(({ file }) => ({ helmfile: pathFromHome(clone, file) }));
  const releases = listed('releases').flatMap((one) => one.releases);
  const absent = releases.find((release) => isAbsent(release, found));
  if (absent !== undefined)
    throw new IchorError(
      'invalid-input',
      `${absent.helmfile} installs ${absent.name}, but the cluster does not run it`,
    );

  const charts = helmfiles
    .flatMap((one) => one.releases)
    .flatMap(({ name }) => pick(found.inGit, found, (one) => one.name === name));
  const files = helmfiles.flatMap(({ read }) => read);
  if (!canStart) {
    const byName = linksOfCharts(found);
    return { ...byName, crds: items('crds'), charts: [...byName.charts, ...charts], files };
  }

  const values = [...releases.map((one) => one.values ?? {}), ...charts.map(({ source }) => source.values)];
  return {
    crds: listed('crds').length > 0 ? items('crds') : crdsFor(values, found, releases),
    releases: items('releases'),
    namespaces: releases.flatMap(({ namespace }) => namespace ?? []),
    names: releases.map(({ name, chart = name }) => chart.split('/').at(-1) ?? name),
    roles: releases.map(roleOf),
    charts,
    files,
  };
}

function problemOf({ file, problem, releases }: FoundHelmfile, { inGit }: Found): string | undefined {
  const unknown = releases.find(({ name, chart }) => chart === undefined && !inGit.some((one) => one.name === name));
  if (unknown === undefined) return problem;
  const need = unknown.missingFile === undefined ? 'a template' : `the missing file ${unknown.missingFile}`;
  return `${unknown.name} in ${file} needs ${need}, and Git has no HelmRelease or Application of that name`;
}

/** True for a CNI or GitOps tool that the imported cluster does not run. The first plan would install it. */
function isAbsent(release: Named, { addons }: Found): boolean {
  const role = roleOf(release);
  if (role === undefined || addons === undefined) return false;
  return (role === 'cni' ? addons.cni : addons.gitops?.[role]) === undefined;
}

/** Of a running cluster, `network.cni` and `gitops` already describe the CNI and a GitOps tool without an operator. */
export function linksOfCharts(found: Found): Links {
  const { kubernetes, addons } = found;
  const first = (test: (chart: DeployedChart) => boolean) => [deployedChart(found, test) ?? []].flat();
  const named = (...names: readonly string[]) => first((chart) => names.includes(chartName(chart)));
  const cni = addons === undefined ? first((chart) => lacksCni(kubernetes, { name: chartName(chart) })) : [];
  const dns = kubernetes.coreDns || manifestsInstall(kubernetes.manifests, 'coredns') ? [] : named('coredns');
  const operator = [...named('flux-operator'), ...named('flux-instance')];
  const plainTool = addons === undefined ? named('flux2', 'argo-cd') : [];
  const tool = (operator.length === 2 ? operator : plainTool).filter(
    (one) => !manifestsInstall(kubernetes.manifests, one.tool),
  );
  const charts = [...cni, ...dns, ...tool];
  const imported = Object.values({ ...addons?.cni, ...addons?.gitops }).map((one) => mapAt(one, 'values'));
  const crds = crdsFor([...imported, ...charts.map(({ source }) => source.values)], found);

  return {
    crds,
    releases: charts.map(releaseItem),
    namespaces: charts.map(({ source }) => source.namespace),
    names: charts.map(chartName),
    roles: charts.map((chart) => roleOf({ name: chartName(chart) })),
    charts,
    files: [],
  };
}

/** The nearest chart in Git that passes the test. Of a running cluster, only what it runs counts. */
export function deployedChart(found: Found, test: (chart: DeployedChart) => boolean): DeployedChart | undefined {
  const { addons, inGit } = found;
  const hasRepository = Object.values(addons?.gitops ?? {}).some((tool) => mapAt(tool)['repo'] !== undefined);
  const running = (addons?.charts ?? []).flatMap((chart) => {
    const held = pick(inGit, found, ({ name }) => name === chart.name);
    return held.length === 0 && hasRepository ? chart : held;
  });

  return pick(addons === undefined ? inGit : running, found, test)[0];
}

/** The file shows only the name, so it states a role that the name does not give away. */
export function releaseItem(chart: DeployedChart): string | Fields {
  const { name } = chart;
  const role = roleOf({ name: chartName(chart) });
  return role === roleOf({ name }) ? name : { name, provides: role ?? 'nothing' };
}

/** A chart is named only if Git has all its values, which large charts often take from Secrets. */
function crdsFor(
  values: readonly Fields[],
  { inGit, addons }: Found,
  releases: readonly Named[] = [],
): readonly (string | Fields)[] {
  // A release of CRDs before the CNI serves the whole chain.
  const early = releases.slice(0, Math.max(0, releases.map(roleOf).indexOf('cni')));
  const installed = early.map(({ name, chart = name }) => chart.split('/').at(-1) ?? name);

  return crdSourcesFor(values, [...inGit, ...(addons?.charts ?? [])], installed).map(({ chart, item }) => {
    const isWhole = chart.unknown.length === 0 && !/\$\{|\{\{/.test(JSON.stringify(chart.source));
    return isWhole && inGit.includes(chart) && !('values' in item) ? chart.name : item;
  });
}

function pick(
  charts: readonly DeployedChart[],
  { near }: Found,
  test: (chart: DeployedChart) => boolean,
): readonly DeployedChart[] {
  return nearest(withoutStubs(charts.filter(test)), ({ file }) => file, near).slice(0, 1);
}

function roleOf(release: Named): BootstrapChart['provides'] {
  return recognisedRole(release, { kind: 'none' });
}

/** True if this release is a CNI, and Talos installs none. */
function lacksCni({ cni, manifests }: EffectiveKubernetes, release: Named): boolean {
  const product = cniProductOf(release);
  return product !== undefined && cni.kind === 'none' && !manifestsInstall(manifests, product);
}
