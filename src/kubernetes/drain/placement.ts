/** Judges where a pod can run, and so which pods a drain evicts. Pure. */
import { selects } from '../label-selector.ts';
import { needsEviction, stopsWithNode, type PlacedPod } from './pods.ts';
import type { Requests } from './requests.ts';
import { barrierFor, type Taint } from './taints.ts';

export interface SchedulingNode {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  /** Ready and not cordoned. */
  readonly isOpen: boolean;
  readonly isCordoned?: boolean;
  readonly taints: readonly Taint[];
  readonly room: Requests;
}

export interface Placement {
  readonly pods: readonly PlacedPod[];
  readonly nodes: readonly SchedulingNode[];
  /** Maps `namespace/claim` to its node, for node-local volumes. */
  readonly localClaims: ReadonlyMap<string, string>;
}

/**
 * What a drain evicts. A `whole` drain takes every pod, also one that must wait for its node, so that its budget can protect replicated
 * data. A `partial` one takes only the pods that can move. The others stop with the node, whatever their budgets, as all do with `none`.
 */
export interface DrainScope {
  readonly kind: 'whole' | 'partial' | 'none';
  readonly leaving: readonly PlacedPod[];
}

export function drainScope(node: string, placement: Placement): DrainScope {
  const own = placement.pods.filter((pod) => pod.node === node && needsEviction(pod));
  if (hasPeer(node, placement.nodes)) return { kind: 'whole', leaving: own };

  const candidates = own.filter((pod) => !servesItsNode(pod));
  const stuck = unschedulableElsewhere(node, candidates, placement, (pod, other) => !avoids(pod, other, placement));
  const leaving = candidates.filter((pod) => !stuck.includes(pod));

  return { kind: leaving.length === 0 ? 'none' : 'partial', leaving };
}

/** True if another open node has no taint that this one lacks. The drain is then `whole`, whatever the pods. */
export function hasPeer(node: string, nodes: readonly SchedulingNode[]): boolean {
  const own = nodes.filter(({ name }) => name === node).flatMap(lastingTaints);

  return nodes.some(
    (other) => other.name !== node && other.isOpen && lastingTaints(other).every((key) => own.includes(key)),
  );
}

/** Leaves out the taints that only mirror a condition of the Node. */
function lastingTaints({ taints }: SchedulingNode): readonly string[] {
  return taints
    .filter(({ key, effect }) => effect !== 'PreferNoSchedule' && !key.startsWith('node.kubernetes.io/'))
    .map(({ key }) => key);
}

/** Longhorn makes an instance manager for each node, and starts no copy of it on another. */
function servesItsNode({ controller }: PlacedPod): boolean {
  return controller?.kind === 'InstanceManager';
}

/** True if the pod's required anti-affinity keeps it from a pod that stays in the node's topology domain. */
function avoids(pod: PlacedPod, node: SchedulingNode, { pods, nodes }: Placement): boolean {
  return (pod.antiAffinityTerms ?? []).some(({ topologyKey: key, labelSelector }) => {
    const domain = nodes
      .filter(({ name, labels }) => name !== pod.node && key in labels && labels[key] === node.labels[key])
      .map(({ name }) => name);

    return pods.some(
      (other) =>
        other.namespace === pod.namespace &&
        domain.includes(other.node ?? '') &&
        stopsWithNode(other) &&
        selects(labelSelector, { metadata: other }),
    );
  });
}

/** Those of the node's `leaving` pods that fit on no other node, largest first. */
export function unschedulableElsewhere(
  node: string,
  leaving: readonly PlacedPod[],
  { pods, nodes, localClaims }: Placement,
  isWelcome: (pod: PlacedPod, other: SchedulingNode) => boolean = () => true,
): readonly PlacedPod[] {
  const others = nodes
    .filter(({ name, isOpen }) => isOpen && name !== node)
    .map((other) => ({ other, free: roomLeft(other, pods) }));
  const largestFirst = leaving.toSorted(
    (one, other) => other.requests.memory - one.requests.memory || other.requests.cpu - one.requests.cpu,
  );

  return largestFirst.filter((pod) => {
    const { cpu, memory } = pod.requests;
    const place = others.find(
      ({ other, free }) =>
        cpu <= free.cpu && memory <= free.memory && mayRunOn(pod, other, localClaims) && isWelcome(pod, other),
    );
    if (place === undefined) return true;

    place.free = { cpu: place.free.cpu - cpu, memory: place.free.memory - memory };
    return false;
  });
}

function roomLeft({ name, room }: SchedulingNode, pods: readonly PlacedPod[]): Requests {
  const there = pods.filter((pod) => pod.node === name && pod.phase !== 'Succeeded' && pod.phase !== 'Failed');

  return {
    cpu: there.reduce((left, { requests }) => left - requests.cpu, room.cpu),
    memory: there.reduce((left, { requests }) => left - requests.memory, room.memory),
  };
}

/** Whether the pod's volumes, selector, node affinity and tolerations allow this node. It says nothing of room. */
export function mayRunOn(
  pod: PlacedPod,
  node: SchedulingNode,
  localClaims: Placement['localClaims'] = new Map(),
): boolean {
  const hosts = pod.claims.flatMap((claim) => localClaims.get(`${pod.namespace}/${claim}`) ?? []);
  const names = [node.name, node.labels['kubernetes.io/hostname']];

  return (
    hosts.every((host) => host === node.name) &&
    pod.pinnedTo?.some((name) => names.includes(name)) !== false &&
    selects({ matchLabels: pod.nodeSelector }, { metadata: node }) &&
    pod.nodeAffinityTerms?.some((term) => selects(term, { metadata: node })) !== false &&
    barrierFor(pod, node.taints) === undefined
  );
}
