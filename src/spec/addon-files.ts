/** Hashes local manifests and charts, so that a changed file upgrades its add-on and a missing manifest is reported before any step runs. */
import { createHash } from 'node:crypto';
import { addonInstallOptions } from '../catalog/features/addon.ts';
import { byRule } from '../reference/rules/rules.ts';
import { isPath } from './chart-mirror.ts';
import type { Finding } from './finding.ts';
import { gitOpsOf, type RepositoryWants } from './gitops.ts';
import type { ReadFile } from './layers.ts';
import type { Cluster } from './model.ts';
import type { Path } from './tree.ts';
import { bootstrapCharts } from './bootstrap/roles.ts';

export function readAddonFiles(
  cluster: Cluster,
  readFile: ReadFile,
): { readonly digests: Readonly<Record<string, string>>; readonly findings: readonly Finding[] } {
  const digests: Record<string, string> = {};
  const findings: Finding[] = [];

  for (const { place, path } of localManifests(cluster)) {
    const text = readFile(place);
    if (text !== undefined) {
      digests[place] = digestOf(text);
      continue;
    }

    const where = cluster.originOf(path)?.where;
    findings.push({
      ...byRule('manifest-not-found'),
      message: `the manifest ${place} cannot be read: there is no such file`,
      hint: 'The path is relative to the cluster file.',
      where,
    });
  }

  // The file of saved Kubernetes Secrets (`keep`) may be missing, because the first save creates it.
  const kept = cluster.keep === undefined ? undefined : readFile(cluster.keep.file);
  if (cluster.keep !== undefined && kept !== undefined) digests[cluster.keep.file] = digestOf(kept);

  for (const chart of localChartsOf(cluster))
    digests[chart] = digestOf(
      ['Chart.yaml', 'values.yaml'].map((name) => readFile(`${chart}/${name}`) ?? '').join('\0'),
    );

  return { digests, findings };
}

/** Lists the local manifest files, each with its key path in the cluster file. */
export function localManifests(cluster: Cluster): readonly { readonly place: string; readonly path: Path }[] {
  const wants = installedCni(cluster);
  const ofCni = ['network', 'cni', ...(wants?.product === 'calico' ? ['calico'] : []), 'manifests'];
  const { secrets = [], crds = [] } = cluster.bootstrap ?? {};
  const manifests = [
    { places: wants?.manifests ?? [], path: ofCni },
    ...crds.map((item) => ({ places: item.manifests ?? [], path: [...item.path, 'manifests'] })),
    ...Object.entries(gitOpsOf(cluster)).map(([tool, wants]: readonly [string, RepositoryWants]) => ({
      places: wants.manifests ?? [],
      path: ['gitops', tool, 'manifests'],
    })),
    ...cluster.features.map(({ name, options }) => ({
      places: addonInstallOptions(options)?.manifests ?? [],
      path: ['features', name, 'install', 'manifests'],
    })),
  ].flatMap(({ places, path }) =>
    places.flatMap((place, index) => (isLocal(place) ? [{ place, path: [...path, index] }] : [])),
  );

  return [...manifests, ...secrets.map(({ file, path }) => ({ place: file, path }))];
}

export function localChartsOf(cluster: Cluster): readonly string[] {
  const chart = installedCni(cluster)?.chart;
  const ofCni = chart !== undefined && chart.repository === undefined && isLocal(chart.name) ? [chart.name] : [];
  const mirrors = [
    installedCni(cluster)?.mirror,
    gitOpsOf(cluster).argocd?.mirror,
    ...bootstrapCharts(cluster),
    ...cluster.features.map(({ options }) => addonInstallOptions(options)),
  ];

  return [...ofCni, ...mirrors.flatMap((mirror) => mirror?.chart ?? []).filter((place) => isPath(place))];
}

function installedCni({ network: { cni } }: Cluster): Extract<Cluster['network']['cni'], { kind: 'none' }>['install'] {
  return cni.kind === 'none' ? cni.install : undefined;
}

/** Paths containing `VERSION` are skipped, because they are resolved only at install time. */
function isLocal(place: string): boolean {
  return !place.includes('://') && !place.includes('VERSION');
}

function digestOf(text: string): string {
  return createHash('sha256').update(text).digest('hex');
}
