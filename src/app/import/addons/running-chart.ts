/** Finds the chart behind a workload, from its Helm release or Argo CD Application. */
import { argoCharts } from '../../../addons/git/argo-charts.ts';
import { chartReference, valuesIn } from '../../../addons/git/held-chart.ts';
import { isIchorsRevision } from '../../../addons/helm/records.ts';
import { merge } from '../../../base/merge.ts';
import type { Fields } from '../../../base/record.ts';
import { readHelmHistory, runningRevision } from '../../../kubernetes/helm-releases.ts';
import { deployerOf, listInAnyVersion, resolveFluxReference } from '../../../kubernetes/installations.ts';
import { titleOf } from '../../../kubernetes/kinds/fields.ts';
import {
  HELM_RELEASES,
  HELM_REPOSITORIES,
  KUSTOMIZATIONS,
  OCI_REPOSITORIES,
  type FluxRelease,
} from '../../../kubernetes/kinds/flux.ts';
import { parseWorkload } from '../../../kubernetes/kinds/workloads.ts';
import type { LiveObject, Manifest } from '../../../kubernetes/port.ts';
import type { ChartLocation } from '../../../spec/chart-mirror.ts';
import { leavesOf } from '../../../spec/lint/values-problem.ts';
import { listAt, mapAt, textAt } from '../../../talos/effective/accessors.ts';
import { readData, type AddonReading } from './reading.ts';
import type { KnownSecrets } from './public-values.ts';

export interface RunningChart {
  readonly release: string;
  readonly version?: string;
  /** The values may contain secrets. */
  readonly values: Fields;
  /** The chart's source. Flux and Argo CD record it; Helm does not. */
  readonly location?: ChartLocation;
  /** Chart inputs that cannot be read from the cluster, or that the cluster file cannot express. */
  readonly unknown: readonly string[];
  readonly isInstalledByIchor?: boolean;
  readonly secrets?: KnownSecrets;
}

export async function readRunningChart(
  reading: AddonReading,
  workload: LiveObject,
  name: string,
): Promise<RunningChart | undefined> {
  for (const secret of parseWorkload(workload).spec.template.spec?.imagePullSecrets ?? [])
    reading.note('lost', `the pull Secret ${secret.name}`, 'list it under `keep.secrets`', 'Kubernetes');

  // Prefer the Application: after Argo CD takes over, the Helm release remains with stale values.
  const application = deployerOf(workload, await reading.list('argoproj.io', 'applications'));
  const chart =
    application === undefined ? await fromRelease(reading, workload, name) : fromApplication(application, name);
  for (const input of chart?.unknown ?? [])
    reading.note('lost', input, 'the import cannot read this input of the chart; add its settings to `values`');
  if (!/:\/\/[^/]*@/.test(chart?.location?.repository ?? chart?.location?.chart ?? '')) return chart;

  reading.note(
    'lost',
    'the chart repository',
    'its URL contains credentials, so the cluster file uses the public repository',
  );

  return chart && { ...chart, location: undefined };
}

function fromApplication(application: LiveObject, name: string): RunningChart | undefined {
  const argoChart = argoCharts([{ file: '', fields: application }], new Map()).find(
    ({ source }) => source.chart.split('/').at(-1) === name,
  );
  if (argoChart === undefined) return undefined;

  const { source, unknown, version = '' } = argoChart;
  // Argo CD's `targetRevision` may be a version range, so use it only if it is an exact version.
  return {
    release: source.release,
    version: /^v?\d+\.\d+\.\d+\S*$/.test(version) ? version : undefined,
    values: source.values,
    location: source,
    unknown,
  };
}

async function fromRelease(
  reading: AddonReading,
  workload: LiveObject,
  name: string,
): Promise<RunningChart | undefined> {
  const { server, signal, list, note } = reading;
  const { 'meta.helm.sh/release-name': release, 'meta.helm.sh/release-namespace': namespace } =
    workload.metadata.annotations ?? {};
  if (release === undefined || namespace === undefined) return undefined;

  const ofFlux = deployerOf(workload, await listInAnyVersion(list, HELM_RELEASES));
  const storage = ofFlux?.spec.storageNamespace ?? ofFlux?.metadata.namespace ?? namespace;
  const history = await readHelmHistory(server, { name: release, namespace: storage }, { signal });
  const newest = history.at(-1);
  const found = runningRevision(history);
  if (found === undefined) return undefined;

  if (newest?.status !== 'deployed')
    note(
      'check',
      `Helm release ${namespace}/${release}`,
      `its last revision has the status ${newest?.status}; revision ${found.revision} was imported`,
    );

  const secrets = ofFlux && { secrets: await fluxSecrets(reading, ofFlux) };
  // Check the dependencies too: an umbrella chart often has the same name as the chart that it wraps.
  const dependencies = listAt(found.record, 'chart', 'metadata', 'dependencies');
  const dependency = dependencies.find((one) => textAt(one, 'name') === name);
  const all = merge(mapAt(found.record, 'chart', 'values'), found.values);
  if (found.chart !== name || dependency !== undefined)
    return {
      release,
      values: mapAt(all, textAt(dependency, 'alias') ?? name),
      unknown: [`the umbrella chart ${found.chart}`],
      ...secrets,
    };

  return {
    release,
    // Strip the `+digest` suffix that Flux appends to the version of an OCI chart.
    version: found.version.replace(/\+.*/, ''),
    values: found.values,
    isInstalledByIchor: isIchorsRevision(found),
    location: ofFlux && (await fluxLocation(reading, ofFlux)),
    unknown: ofFlux === undefined ? [] : unreadInputs(ofFlux),
    ...secrets,
  };
}

function unreadInputs(release: FluxRelease): readonly string[] {
  const { postRenderers, chart } = release.spec;

  return Object.entries({ postRenderers, 'chart.spec.valuesFiles': chart.spec.valuesFiles })
    .filter(([, inputs]) => inputs.length > 0)
    .map(([field]) => `\`${field}\` of ${titleOf(release)}`);
}

async function fluxLocation({ list, note }: AddonReading, release: FluxRelease): Promise<ChartLocation | undefined> {
  const { chart, chartRef } = release.spec;
  const sources = await Promise.all([
    listInAnyVersion(list, HELM_REPOSITORIES),
    listInAnyVersion(list, OCI_REPOSITORIES),
  ]);
  const source = resolveFluxReference(chartRef ?? chart.spec.sourceRef, release, sources.flat());
  if (source?.spec.url !== undefined && source.spec.secretRef.name === undefined)
    return source.kind === 'OCIRepository'
      ? { chart: source.spec.url }
      : chartReference(chart.spec.chart, source.spec.url);

  note(
    'lost',
    `the source of ${titleOf(release)}`,
    'it needs a login or is not a chart repository, so the cluster file uses the public repository',
  );

  return undefined;
}

/** Finds the values that Flux took from Secrets. The Helm release stores them in plain text. */
async function fluxSecrets(reading: AddonReading, release: FluxRelease): Promise<KnownSecrets> {
  const secretsIn = <T extends Readonly<Record<'kind' | 'name', string>>>(owner: Manifest, references: readonly T[]) =>
    Promise.all(
      references
        .filter(({ kind }) => kind === 'Secret')
        .map(async (reference) => ({ reference, data: await readData(reading, 'secrets', owner, reference.name) })),
    );
  const parent = deployerOf(release, await listInAnyVersion(reading.list, KUSTOMIZATIONS));
  const substituted = parent === undefined ? [] : await secretsIn(parent, parent.spec.postBuild.substituteFrom);

  return {
    names: (await secretsIn(release, release.spec.valuesFrom)).flatMap(
      ({ reference: { targetPath, valuesKey = 'values.yaml' }, data }) =>
        targetPath?.replaceAll(/\\|\[.*/g, '') ?? leavesOf(valuesIn(data[valuesKey])).map(([key]) => key),
    ),
    texts: substituted.flatMap(({ data }) => Object.values(data)),
  };
}

/** Returns the keys `chart` and `repository`, unless the chart comes from its `published` repository. */
export function mirrorKeys(location: ChartLocation | undefined, published: string): Fields {
  if (location?.repository === undefined) return { chart: location?.chart };
  return location.repository.replace(/\/+$/, '') === published ? {} : { repository: location.repository };
}

/** Notes that a rebuild would use Ichor's fixed release name and namespace instead of the current ones. */
export function noteRenamedRelease({ note }: AddonReading, workload: LiveObject, release: string, own: string): void {
  const place = `${workload.metadata.namespace}/${release}`;
  if (place !== own)
    note(
      'changed',
      `the release ${place}`,
      `a rebuild installs this release as ${own}, with the values in the cluster file`,
    );
}
