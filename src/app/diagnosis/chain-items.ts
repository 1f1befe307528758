/** Finds the items of the bootstrap chain that have left Git. It asks the checkout or the cluster, so it fetches and decrypts nothing. */
import { checkoutState } from '../../addons/chain/checkout-state.ts';
import { isNamedIn } from '../../addons/git/named-chart.ts';
import { readRepositoryCharts } from '../../addons/git/repository-charts.ts';
import type { AddonSources } from '../../addons/sources.ts';
import type { OpenGitHistory } from '../../base/git-history.ts';
import type { MissingChainItem } from '../../health/evidence.ts';
import { readFirstSync } from '../../kubernetes/addons/first-sync.ts';
import { listWorkloads } from '../../kubernetes/addons/observe.ts';
import { stateOf } from '../../kubernetes/addons/state.ts';
import { map, objects, text } from '../../kubernetes/objects.ts';
import type { LiveObject, ObjectServer } from '../../kubernetes/port.ts';
import type { BootstrapChart } from '../../spec/bootstrap/model.ts';
import { isInGit } from '../../spec/bootstrap/roles.ts';
import { repositoryToRead } from '../../spec/gitops.ts';
import type { Cluster } from '../../spec/model.ts';

export interface ChainItemSources extends Pick<AddonSources, 'readRepository'> {
  readonly gitHistory: OpenGitHistory;
  /** Undefined while no API server answers. */
  readonly server: ObjectServer | undefined;
}

const KINDS = [
  { apiVersion: 'kustomize.toolkit.fluxcd.io/v1', plural: 'kustomizations' },
  { apiVersion: 'helm.toolkit.fluxcd.io/v2', plural: 'helmreleases' },
  { apiVersion: 'argoproj.io/v1alpha1', plural: 'applications' },
] as const;

export async function findMissingChainItems(
  cluster: Cluster,
  { readRepository, gitHistory, server }: ChainItemSources,
  signal: AbortSignal,
): Promise<readonly MissingChainItem[]> {
  const [crds = [], releases = []] = [cluster.bootstrap?.crds, cluster.bootstrap?.releases].map((list) =>
    list?.filter(isInGit),
  );
  const repository = repositoryToRead(cluster);
  if (repository === undefined || crds.length + releases.length === 0) return [];

  const { checkout } = repository;
  const { revisions = [] } = (server && (await readFirstSync(server, signal))) ?? {};

  // A checkout that is behind still has what Git has dropped, and lacks what Git has gained.
  if (checkout !== undefined && checkoutState(gitHistory(checkout), revisions).kind !== 'behind') {
    const files = await readRepository(repository, signal);
    const charts = files && readRepositoryCharts(files, [], repository);
    const missing = [...crds, ...releases].filter(({ name }) => charts !== undefined && !isNamedIn(charts, name));
    return described(cluster, missing, 'the checkout');
  }

  const deployed = server && revisions.length > 0 ? await readDeployedNames(server, signal) : undefined;
  // The chart of an item of `crds` need not be deployed.
  return described(
    cluster,
    releases.filter(({ name }) => deployed?.has(name) === false),
    'the synced cluster',
  );
}

/** Undefined if the cluster shows too little of Git: it has no chart at all, or a sync that may bring one is not done. */
async function readDeployedNames(server: ObjectServer, signal: AbortSignal): Promise<ReadonlySet<string> | undefined> {
  const all = (await Promise.all(KINDS.map((kind) => server.list(kind, { signal })))).flat();
  const charts = all.filter(({ kind }) => kind !== 'Kustomization');
  if (charts.length === 0 || all.some((one) => one.kind !== 'HelmRelease' && stateOf(one).kind !== 'current'))
    return undefined;

  // Kustomize can render a chart without any such object.
  const workloads = await listWorkloads(server, { signal });
  const instances = workloads.flatMap(({ metadata }) => metadata.labels?.['app.kubernetes.io/instance'] ?? []);
  return new Set([...charts.flatMap(namesOf), ...instances]);
}

function namesOf(object: LiveObject): readonly string[] {
  const spec = map(object, 'spec');
  const ofArgoCd = objects([spec['source'], spec['sources']].flat()).map((source) => map(source, 'helm'));
  return [object.metadata.name, ...[spec, ...ofArgoCd].flatMap((one) => text(one, 'releaseName') ?? [])];
}

function described(cluster: Cluster, items: readonly BootstrapChart[], lacking: string): readonly MissingChainItem[] {
  const all = items.map(({ name, helmfile, path }) => {
    const { file = cluster.file, line } = cluster.originOf(path)?.where ?? {};
    return { name, listedIn: helmfile ?? (line === undefined ? file : `${file}:${line}`), lacking };
  });
  return [...new Map(all.map((one) => [`${one.name} ${one.listedIn}`, one])).values()];
}
