/** Reads the input for a drain preview: all pods, budgets, Nodes and node-local volumes. */
import { map, objects, text } from '../objects.ts';
import {
  isTrue,
  type KubernetesCallOptions,
  type KubernetesNode,
  type KubernetesSession,
  type LiveObject,
} from '../port.ts';
import { budgetOf } from './budgets.ts';
import { longhornDisks, replicaPlaces, replicatedVolumes } from './longhorn.ts';
import { drainScope, hasPeer, type DrainScope, type SchedulingNode } from './placement.ts';
import { cleanPath, placedPod } from './pods.ts';
import type { ClusterLoad } from './preview.ts';
import { quantity } from './requests.ts';

/** The list timeout. It is long because a large cluster has thousands of pods. */
const LIST_TIMEOUT_MS = 30_000;

export async function readLoad(
  session: Pick<KubernetesSession, 'nodes' | 'objects'>,
  options: KubernetesCallOptions,
): Promise<ClusterLoad> {
  const list = (apiVersion: string, plural: string): Promise<readonly LiveObject[]> =>
    session.objects.list({ apiVersion, plural }, { timeoutMs: LIST_TIMEOUT_MS, ...options });
  const [nodes, pods, budgets, volumes, longhorn, replicas, longhornNodes] = await Promise.all([
    session.nodes(options),
    list('v1', 'pods'),
    list('policy/v1', 'poddisruptionbudgets'),
    list('v1', 'persistentvolumes'),
    list('longhorn.io/v1beta2', 'volumes'),
    list('longhorn.io/v1beta2', 'replicas'),
    list('longhorn.io/v1beta2', 'nodes'),
  ]);

  return loadOf(nodes, { pods, budgets, volumes, longhorn, replicas, longhornNodes });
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

type LoadObjects = Readonly<
  Record<'pods' | 'budgets' | 'volumes' | 'longhorn' | 'replicas' | 'longhornNodes', readonly LiveObject[]>
>;

export function loadOf(
  nodes: readonly KubernetesNode[],
  { pods, budgets, volumes, longhorn, replicas, longhornNodes }: LoadObjects,
): ClusterLoad {
  const nodeOf = ({ label, host }: LocalClaim): string =>
    nodes.find(({ labels }) => labels[label] === host)?.name ?? host;
  const local = volumes.flatMap((volume) => localClaim(volume) ?? []);
  const disks = longhornDisks(longhornNodes, replicas);
  const replicated = replicatedVolumes(longhorn, replicas, disks);

  return {
    pods: pods.map(placedPod),
    budgets: budgets.map(budgetOf),
    nodes: nodes.map(schedulingNode),
    localClaims: new Map(local.map((one) => [one.claim, nodeOf(one)])),
    replicated,
    longhornDisks: disks,
    replicaPlaces: replicaPlaces(longhornNodes, replicated),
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

export function localClaim(volume: LiveObject): LocalClaim | undefined {
  const spec = map(volume, 'spec');
  const claim = map(spec, 'claimRef');
  const [pin, ...others] = objects(map(map(spec, 'nodeAffinity'), 'required')['nodeSelectorTerms'])
    .flatMap((term) => objects(term['matchExpressions']))
    .filter((expression) => NODE_LABEL.test(text(expression, 'key') ?? ''))
    .flatMap(({ key, values }) =>
      Array.isArray(values) ? values.map((value) => ({ label: String(key), host: String(value) })) : [],
    );
  const namespace = text(claim, 'namespace');
  const name = text(claim, 'name');
  if (
    pin === undefined ||
    others.some(({ host }) => host !== pin.host) ||
    namespace === undefined ||
    name === undefined
  )
    return undefined;

  return { claim: `${namespace}/${name}`, ...pin };
}

/** Includes hostPath volumes that are bound to no node: their data is wherever their pod runs. */
export function claimPaths(volumes: readonly LiveObject[]): ReadonlyMap<string, string> {
  const paths = new Map<string, string>();
  for (const spec of volumes.map((volume) => map(volume, 'spec'))) {
    const claim = map(spec, 'claimRef');
    const name = text(claim, 'name');
    const path = text(map(spec, 'local'), 'path') ?? text(map(spec, 'hostPath'), 'path');
    if (name !== undefined && path !== undefined) paths.set(`${text(claim, 'namespace')}/${name}`, cleanPath(path));
  }

  return paths;
}

/** Whether the volume is claimed, and bound to one node. */
export function isPinned(volume: LiveObject): boolean {
  return localClaim(volume) !== undefined;
}
