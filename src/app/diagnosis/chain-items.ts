/** Finds the items of the bootstrap chain that have left Git. It asks the checkout or the cluster, so it fetches and decrypts nothing. */
import { checkoutState } from '../../addons/chain/checkout-state.ts';
import { isNamedIn } from '../../addons/git/named-chart.ts';
import { readRepositoryCharts } from '../../addons/git/repository-charts.ts';
import type { AddonSources } from '../../addons/sources.ts';
import type { OpenGitHistory } from '../../base/git-history.ts';
import type { MissingChainItem } from '../../health/evidence.ts';
import { readFirstSync } from '../../kubernetes/addons/first-sync.ts';
import { listWorkloads } from '../../kubernetes/addons/observe.ts';
import { syncStateOf } from '../../kubernetes/addons/state.ts';
import { APPLICATIONS, sourcesIn, type ArgoApplication } from '../../kubernetes/kinds/argocd.ts';
import { HELM_RELEASES, KUSTOMIZATIONS, type FluxRelease } from '../../kubernetes/kinds/flux.ts';
import { listGitOpsObjects } from '../../kubernetes/kinds/gitops.ts';
import type { ObjectServer } from '../../kubernetes/port.ts';
import type { BootstrapChart } from '../../spec/bootstrap/model.ts';
import { isInGit } from '../../spec/bootstrap/roles.ts';
import { repositoryToRead } from '../../spec/gitops.ts';
import type { Cluster } from '../../spec/model.ts';

export interface ChainItemSources extends Pick<AddonSources, 'readRepository'> {
  readonly gitHistory: OpenGitHistory;
  /** Undefined while no API server answers. */
  readonly server: ObjectServer | undefined;
}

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
  const all = await listGitOpsObjects(server, [KUSTOMIZATIONS, HELM_RELEASES, APPLICATIONS], { signal });
  const charts = all.filter((one) => one.kind === 'HelmRelease' || one.kind === 'Application');
  if (charts.length === 0 || all.some((one) => one.kind !== 'HelmRelease' && syncStateOf(one).kind !== 'current'))
    return undefined;

  // Kustomize can render a chart without any such object.
  const workloads = await listWorkloads(server, { signal });
  const instances = workloads.flatMap(({ metadata }) => metadata.labels?.['app.kubernetes.io/instance'] ?? []);
  return new Set([...charts.flatMap(namesOf), ...instances]);
}

function namesOf({ kind, metadata, spec }: FluxRelease | ArgoApplication): readonly string[] {
  const releases = kind === 'HelmRelease' ? [spec] : sourcesIn(spec).map(({ helm }) => helm);
  return [metadata.name, ...releases.flatMap(({ releaseName }) => releaseName ?? [])];
}

function described(cluster: Cluster, items: readonly BootstrapChart[], lacking: string): readonly MissingChainItem[] {
  const all = items.map(({ name, helmfile, path }) => {
    const { file = cluster.file, line } = cluster.originOf(path)?.where ?? {};
    return { name, listedIn: helmfile ?? (line === undefined ? file : `${file}:${line}`), lacking };
  });
  return [...new Map(all.map((one) => [`${one.name} ${one.listedIn}`, one])).values()];
}
