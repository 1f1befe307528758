/** Compares an item of the bootstrap chain with what runs, whoever has installed that. The result has no value of a Secret or a chart. */
import { readManifests } from '../../kubernetes/addons/manifests.ts';
import { readHelmHistory, runningRevision } from '../../kubernetes/helm-releases.ts';
import { SECRETS } from '../../kubernetes/kinds/config.ts';
import { getKind } from '../../kubernetes/kinds/kind.ts';
import { texts } from '../../kubernetes/objects.ts';
import type { LiveObject, ObjectServer } from '../../kubernetes/port.ts';
import { readLiveAddon } from '../live-addon.ts';
import type { ChartSource, FileSource, Recipe } from '../recipe.ts';
import { changedValues, isOtherVersion } from '../release-changes.ts';
import type { AddonSources } from '../sources.ts';

export interface RunningCluster {
  readonly server: ObjectServer;
  readonly workloads: readonly LiveObject[];
  readonly sources: Pick<AddonSources, 'readFile'>;
  readonly signal: AbortSignal;
}

/** `recipe` is completed from Git. Undefined if the item runs as it is written, or if nothing shows a difference. */
export async function itemDifference(recipe: Recipe, cluster: RunningCluster): Promise<string | undefined> {
  const { source, item } = recipe;
  if (source.kind === 'chart') return chartDifference(recipe, source, cluster);
  return item?.role === 'secrets' ? secretDifference(source, cluster) : undefined;
}

async function chartDifference(
  recipe: Recipe,
  source: ChartSource,
  { server, workloads, signal }: RunningCluster,
): Promise<string | undefined> {
  const { name, title, item } = recipe;
  const live = await readLiveAddon(server, { name, recipe, workloads, isLeftToGit: true }, signal);

  // Nothing leads to a release of CRDs, or to one without workloads that Flux stores in another namespace.
  const place = { name: source.release, namespace: source.storage ?? source.namespace };
  const release = live.release ?? runningRevision(await readHelmHistory(server, place, { signal }));

  // What Ichor has recorded of a set of CRDs is not what Git has applied since.
  const version = item?.role === 'crds' ? release?.version : (live.version ?? release?.version);
  // Flux appends the digest of an OCI chart to its version.
  const [runs, written] = [version, recipe.version].map((one) => one?.replace(/\+.*/, ''));
  if (isOtherVersion(runs, written)) return `${title} is ${written} there, but ${runs} runs`;
  if (item?.role === 'crds') return undefined;
  if (release === undefined) return live.otherOwner === undefined ? `${title} does not run` : undefined;

  // Argo CD keeps no Helm record, and the item's own `values` only stand in until the first sync.
  const isComparable = live.otherOwner?.kind !== 'argocd' && item?.inGit?.values === undefined;
  return isComparable && changedValues(release.values, source.values).length > 0
    ? `${title} has other values`
    : undefined;
}

async function secretDifference(
  { places, namespace: usual }: FileSource,
  { server, sources, signal }: RunningCluster,
): Promise<string | undefined> {
  for (const place of places)
    for (const secret of readManifests(await sources.readFile(place, signal), place)) {
      const { name, namespace = usual } = secret.metadata;
      if (secret.kind !== 'Secret') continue;
      const live = await getKind(server, SECRETS, { namespace, name }, { signal });
      if (Object.entries(texts(secret, 'data')).some(([key, value]) => live?.data[key] !== value))
        return `the Secret ${namespace}/${name} ${live === undefined ? 'is not in the cluster' : 'has other values'}`;
    }
  return undefined;
}
