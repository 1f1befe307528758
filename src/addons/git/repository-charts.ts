/** Lists the charts that a GitOps repository declares, and selects those of one cluster. */
import { fieldsOf, textField } from '../../base/record.ts';
import type { Manifest } from '../../kubernetes/port.ts';
import { argoCharts } from './argo-charts.ts';
import { deploymentOf, type Deployment, type SyncBuild } from './deployment.ts';
import { fluxCharts } from './flux-charts.ts';
import { DOCUMENT_START, documentsOf, folderOf, hasUnknownForm, nameOf, unknownForm } from './held-chart.ts';
import type { GitChart, GitDocument, GitFiles, UnreadableFile } from './held-chart.ts';
import { kustomizeCharts } from './kustomize-charts.ts';
import { Kustomize } from './kustomize.ts';
import type { ClusterPlace } from './own-sources.ts';
import { isUnrelated, withNulls } from './parse.ts';
import { memoizeByObject } from '../../base/once.ts';

export interface RepositoryCharts {
  readonly charts: readonly GitChart[];
  readonly documents: readonly GitDocument[];
  /** The files that the GitOps tool deploys to the cluster. Without its folder, they are all. */
  readonly deployed: GitFiles;
  /** The deployed files that cannot be read. */
  readonly unreadable: readonly UnreadableFile[];
  /** The unreadable files of which Ichor cannot even tell what they define. */
  readonly opaque: readonly UnreadableFile[];
  readonly builds: readonly SyncBuild[];
  /** False if the cluster's folder is the whole repository. */
  readonly hasRoot: boolean;
}

/** The CNI and the chain are looked up in the same files. */
export const kustomizeOf = memoizeByObject((files: GitFiles) => new Kustomize(files));

/** `supplied` are decrypted Secrets and ConfigMaps that the cluster gets before the charts. */
export function readRepositoryCharts(
  files: GitFiles,
  supplied: readonly Manifest[] = [],
  place: ClusterPlace = {},
): RepositoryCharts & Pick<Deployment, 'sources'> {
  const kustomize = kustomizeOf(files);
  const given = supplied.map((fields) => ({ file: '', fields }));
  const deployment = deploymentOf(files, kustomize, given, place);
  const isDeployed = (file: string): boolean => !deployment.hasRoot || deployment.files.has(file);
  const documents = deployment.documents.map((one) =>
    withNamespace({ ...one, fields: withNulls(one.fields) }, kustomize),
  );
  const kustomizations = [...kustomize.kustomizations.values()].map((one) =>
    isDeployed(one.file) ? one : { ...one, isForeign: true as const },
  );
  const named = documents.filter((one) => nameOf(one).name !== '');
  const outlined = new Set(named.flatMap(({ unreadable }) => unreadable ?? []));
  const problems = [...kustomize.problems];

  const charts = [
    ...argoCharts(documents, files),
    ...fluxCharts(documents, files),
    ...kustomizeCharts(kustomizations, files),
  ];

  return {
    charts: withoutOtherClusters(charts, lastPathSegment(place.path ?? '')),
    documents,
    hasRoot: deployment.hasRoot,
    builds: deployment.builds,
    sources: deployment.sources,
    deployed: new Map([...files].filter(([file]) => isDeployed(file))),
    unreadable: problems.filter(({ file }) => deployment.files.has(file)),
    opaque: problems.filter((problem) => !outlined.has(problem) && !isUnrelated(files, problem.file)),
  };
}

/**
 * Of releases that Ichor cannot reach from the cluster's folder, one that is deployed through a folder of the cluster's name rules out the
 * other uses of the same file.
 */
function withoutOtherClusters(charts: readonly GitChart[], clusterFolder: string): readonly GitChart[] {
  const namesCluster = ({ through = '' }: GitChart): boolean =>
    clusterFolder !== '' && through.split('/').includes(clusterFolder);
  const ownPlaces = new Set(charts.filter(namesCluster).map(({ place }) => place));

  return charts.filter((chart) => !chart.isForeign || namesCluster(chart) || !ownPlaces.has(chart.place));
}

/** An object that has no namespace yet gets it in a way that Ichor has not followed. That is most likely the nearest overlay above it. */
function withNamespace(document: GitDocument, { kustomizations }: Kustomize): GitDocument {
  const { file, fields } = document;
  if (fields['kind'] !== 'HelmRelease' || nameOf(document).namespace !== undefined) return document;

  for (let path = file; path !== ''; path = folderOf(path)) {
    const namespace = textField(kustomizations.get(folderOf(path))?.fields ?? {}, 'namespace');
    if (namespace !== undefined)
      return { ...document, fields: { ...fields, metadata: { ...fieldsOf(fields['metadata']), namespace } } };
  }

  return document;
}

/** The different definitions among `charts` that apply to the cluster. If none is its own, Ichor cannot follow the way, so all count. */
export function chartsOfCluster(charts: readonly GitChart[]): readonly GitChart[] {
  const own = charts.filter(({ isForeign }) => isForeign === undefined);
  // A repository may declare the same chart twice, for example again in a bootstrap folder.
  const distinct = new Map<string, GitChart>();

  for (const chart of withoutStubs(own.length > 0 ? own : charts)) {
    const key = JSON.stringify([chart.version, chart.source, chart.unknown, chart.unreadable]);
    if (!distinct.has(key)) distinct.set(key, chart);
  }

  return [...distinct.values()];
}

/** A release in an unknown form yields to a namesake that Ichor can read, since it may be a mere patch of that. */
export function withoutStubs<Chart extends GitChart>(namesakes: readonly Chart[]): readonly Chart[] {
  const known = namesakes.filter((chart) => !hasUnknownForm(chart));
  return known.length > 0 ? known : namesakes;
}

/** The ResourceSets of flux-operator that may generate a release of this name. Ichor evaluates no template. */
export function generatorsOf(name: string, { deployed }: RepositoryCharts): readonly UnreadableFile[] {
  return [...deployed]
    .filter(
      ([, text]) =>
        /^kind: ResourceSet\b/m.test(text) && text.split(DOCUMENT_START).some((part) => mayGenerate(part, name)),
    )
    .map(([file]) => unknownForm(file, 'a ResourceSet'));
}

/** A release under `dependsOn` is only awaited. A template may take the name from the set's inputs. */
function mayGenerate(manifest: string, name: string): boolean {
  if (!/^kind: ResourceSet\b/m.test(manifest)) return false;

  const [parsed] = documentsOf('', manifest);
  const text =
    parsed === undefined
      ? manifest
      : JSON.stringify(parsed.fields, (key, value: unknown) => {
          if (key === 'dependsOn') return undefined;
          return key === 'resourcesTemplate' ? String(value).replaceAll(DEPENDS_ON, '') : value;
        });

  return text.includes('HelmRelease') && text.includes(name);
}

const DEPENDS_ON = /^( *)dependsOn:.*(?:\n\1[ -].*)*/gm;

/** Names one of several definitions. Clusters that share a base have the same place, and differ in the way there. */
export function placeAmong(chart: GitChart, all: readonly GitChart[]): string {
  const isShared = all.some(({ place, through }) => place === chart.place && through !== chart.through);
  return isShared && chart.through !== undefined ? `${chart.place} through ${chart.through}` : chart.place;
}

export function lastPathSegment(path: string): string {
  return path.replace(/\/+$/, '').split('/').at(-1) ?? path;
}
