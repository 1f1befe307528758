/** Reads the input for a drain preview: all pods, budgets, Nodes and node-local volumes. */
import { isTrue, type KubernetesCallOptions, type KubernetesNode, type KubernetesSession } from '../port.ts';
import { budgetOf } from './budgets.ts';
import { longhornOf, replicaPlaces } from './longhorn.ts';
import { drainScope, hasPeer, type DrainScope, type SchedulingNode } from './placement.ts';
import { cleanPath, placedPod } from './pods.ts';
import type { ClusterLoad } from './preview.ts';
import { quantity } from './requests.ts';
import { PODS, type Pod } from '../kinds/pods.ts';
import { listingOnce } from '../kinds/kind.ts';
import { VOLUMES, claimOfVolume, type VolumeObject } from '../kinds/storage.ts';
import { DISRUPTION_BUDGETS, type DisruptionBudget } from '../kinds/workloads.ts';
import { listLonghorn, type LonghornObjects } from '../kinds/replicated-storage.ts';

/** The list timeout. It is long because a large cluster has thousands of pods. */
const LIST_TIMEOUT_MS = 30_000;

export async function readLoad(
  session: Pick<KubernetesSession, 'nodes' | 'objects'>,
  options: KubernetesCallOptions,
): Promise<ClusterLoad> {
  const list = listingOnce(session.objects, { timeoutMs: LIST_TIMEOUT_MS, ...options });
  const [nodes, pods, budgets, volumes, longhorn] = await Promise.all([
    session.nodes(options),
    list(PODS),
    list(DISRUPTION_BUDGETS),
    list(VOLUMES),
    listLonghorn(list),
  ]);

  return loadOf(nodes, { pods, budgets, volumes, longhorn });
}

/** Reads which pods a drain of the node evicts now. A whole drain finds its pods by itself, so the cluster's pods are not read for it. */
export async function readDrainScope(
  session: Pick<KubernetesSession, 'nodes' | 'objects'>,
  node: string,
  options: KubernetesCallOptions,
): Promise<DrainScope | { readonly kind: 'whole' }> {
  const nodes = (await session.nodes(options)).map(schedulingNode);

  return hasPeer(node, nodes) ? { kind: 'whole' } : drainScope(node, await readLoad(session, options));
}

export function schedulingNode(node: KubernetesNode): SchedulingNode {
  const { name, labels, conditions, unschedulable, taints, allocatable } = node;

  return {
    name,
    labels,
    isOpen: isTrue(conditions, 'Ready') && !unschedulable,
    isCordoned: unschedulable,
    taints,
    room: { cpu: quantity(allocatable['cpu']), memory: quantity(allocatable['memory']) },
  };
}

interface LoadObjects {
  readonly pods: readonly Pod[];
  readonly budgets: readonly DisruptionBudget[];
  readonly volumes: readonly VolumeObject[];
  readonly longhorn: LonghornObjects;
}

export function loadOf(
  nodes: readonly KubernetesNode[],
  { pods, budgets, volumes, longhorn }: LoadObjects,
): ClusterLoad {
  const nodeOf = ({ label, host }: LocalClaim): string =>
    nodes.find(({ labels }) => labels[label] === host)?.name ?? host;
  const local = volumes.flatMap((volume) => localClaim(volume) ?? []);
  const storage = longhornOf(longhorn);

  return {
    pods: pods.map(placedPod),
    budgets: budgets.map(budgetOf),
    nodes: nodes.map(schedulingNode),
    localClaims: new Map(local.map((one) => [one.claim, nodeOf(one)])),
    replicated: storage.volumes,
    longhornDisks: storage.disks,
    replicaPlaces: replicaPlaces(storage),
    claimPaths: claimPaths(volumes),
  };
}

interface LocalClaim {
  readonly claim: string;
  readonly label: string;
  readonly host: string;
}

/** Matches `kubernetes.io/hostname` and its equivalents in local-disk CSI drivers: `topology.topolvm.io/node`, `openebs.io/nodeid`. */
const NODE_LABEL = /\/(hostname|node|nodename|nodeid)$/;

export function localClaim(volume: VolumeObject): LocalClaim | undefined {
  const claim = claimOfVolume(volume);
  const [pin, ...others] = volume.spec.nodeAffinity.required.nodeSelectorTerms
    .flatMap(({ matchExpressions }) => matchExpressions)
    .filter(({ key }) => NODE_LABEL.test(key))
    .flatMap(({ key, values }) => values.map((host) => ({ label: key, host })));
  if (!claim || pin === undefined || others.some(({ host }) => host !== pin.host)) return undefined;

  return { claim, ...pin };
}

/** Includes hostPath volumes that are bound to no node: their data is wherever their pod runs. */
export function claimPaths(volumes: readonly VolumeObject[]): ReadonlyMap<string, string> {
  const paths = new Map<string, string>();

  for (const volume of volumes) {
    const claim = claimOfVolume(volume);
    const path = volume.spec.local?.path ?? volume.spec.hostPath?.path;
    if (claim && path !== undefined) paths.set(claim, cleanPath(path));
  }

  return paths;
}
