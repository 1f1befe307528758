/** The state of a cluster in words, the same for the terminal and the web view: one word for the whole, a row a node, a line a cause. */
import type { Condition } from '../../health/condition.ts';
import { etcdAlarms } from '../../observe/facts/node-state.ts';
import { valueOf, type Fact, type NodeObservation, type Observation } from '../../observe/facts/observation.ts';
import { controlPlanes, type Cluster } from '../../spec/model.ts';
import type { StatusLine } from '../status-lines.ts';
import { nodesOf } from './conditions.ts';
import { bundleLines, causeLines, isMemberDown } from './status-causes.ts';
import { outdatedSecrets } from '../../observe/facts/bundle-state.ts';

export type Tone = 'good' | 'warning' | 'bad';

export interface HealthScene {
  readonly cluster: Cluster;
  /** Of all nodes, also where only some are shown. */
  readonly observation: Observation;
  readonly conditions: readonly Condition[];
  readonly lines?: readonly StatusLine[];
}

export interface Health {
  readonly word: 'healthy' | 'not ready' | 'degraded' | 'unreachable' | 'not installed';
  readonly tone: Tone;
  /** `4 of 5 nodes ready` */
  readonly count: string;
}

export function healthOf({ observation: { nodes, kubernetes, bundle }, conditions, lines = [] }: HealthScene): Health {
  const ready = nodes.filter(isReady).length;
  const all = `${nodes.length} ${nodes.length === 1 ? 'node' : 'nodes'}`;
  // Only Kubernetes knows which nodes are ready.
  const answering = nodes.filter(({ reached }) => reached.kind !== 'unreachable').length;
  const count = kubernetes.kind === 'read' ? `${ready} of ${all} ready` : `${answering} of ${all} reachable`;
  const hasFailed = conditions.some(({ state }) => state === 'failed') || outdatedSecrets(bundle).length > 0;
  if (nodes.every(({ reached }) => reached.kind === 'maintenance'))
    return { word: 'not installed', tone: 'warning', count };
  if (nodes.every(({ reached }) => reached.kind !== 'secure')) return { word: 'unreachable', tone: 'bad', count };
  if (hasFailed || lines.some(({ severity }) => severity === 'problem'))
    return { word: 'degraded', tone: 'bad', count };
  return ready < nodes.length
    ? { word: 'not ready', tone: 'warning', count }
    : { word: 'healthy', tone: 'good', count };
}

/** A cell that does not apply has `-`. */
export interface NodeRow {
  readonly node: string;
  readonly role: 'control plane' | 'worker';
  readonly state: string;
  readonly tone: Tone;
  readonly marks: readonly ('cordoned' | 'VIP')[];
  readonly talos: string;
  readonly kubernetes: string;
  readonly etcd: string;
  readonly address: string;
  readonly disk: string;
}

export function nodeRows(scene: HealthScene, nodes: readonly NodeObservation[]): readonly NodeRow[] {
  const planes = new Set(controlPlanes(scene.cluster).map(({ name }) => name));
  return nodes.map((seen) => {
    const { node, reached, facts } = seen;
    const isUp = reached.kind === 'secure';
    const away = !isUp && isMemberDown(scene.observation, node) ? 'member, down' : '-';
    return {
      node,
      role: planes.has(node) ? 'control plane' : 'worker',
      ...stateOf(scene, seen),
      marks: isUp ? marksOf(scene, seen) : [],
      talos: isUp ? cell(facts.talos, (tag) => tag) : (valueOf(facts.talos) ?? '-'),
      kubernetes: (isUp ? valueOf(facts.kubernetesNode)?.kubelet : undefined) ?? '-',
      etcd: isUp && planes.has(node) ? etcdCell(seen) : away,
      address: 'address' in reached ? reached.address : '-',
      disk: isUp ? diskCell(seen) : '-',
    };
  });
}

/** `selected`: lines about other nodes are left out, unless they explain why a node is away. */
export function causesOf(
  { observation, lines = [] }: HealthScene,
  selected?: ReadonlySet<string>,
): readonly StatusLine[] {
  const others = lines.filter(
    ({ node, state }) => state === undefined && (node === undefined || selected?.has(node) !== false),
  );
  return [...bundleLines(observation), ...causeLines(observation, lines), ...others];
}

/** The conditions, without the one that only repeats the causes. */
export function unexplained({ observation, conditions }: HealthScene): readonly Condition[] {
  const away = new Set(observation.nodes.flatMap(({ node, reached }) => (reached.kind === 'secure' ? [] : node)));
  const isExplained = (one: Condition): boolean =>
    one.name === 'talos-api' && one.state === 'failed' && nodesOf(one).every((node) => away.has(node));
  return conditions.filter((one) => !isExplained(one));
}

function isReady({ reached, facts }: NodeObservation): boolean {
  return reached.kind === 'secure' && valueOf(facts.kubernetesNode)?.ready === true;
}

function stateOf(
  { lines = [] }: HealthScene,
  { node, reached, facts }: NodeObservation,
): Pick<NodeRow, 'state' | 'tone'> {
  if (reached.kind === 'maintenance') return { state: 'maintenance', tone: 'warning' };
  if (reached.kind !== 'secure')
    return {
      state: lines.find((line) => line.node === node && line.state !== undefined)?.state ?? reached.kind,
      tone: 'bad',
    };
  const stage = cell(facts.stage, (value) => value.stage);
  const found = valueOf(facts.kubernetesNode);
  if (stage !== 'running' || found === undefined) return { state: stage, tone: 'warning' };
  if (found === null) return { state: 'not registered', tone: 'warning' };
  if (found.ready) return { state: 'ready', tone: 'good' };
  return found.waitsForCni ? { state: 'waits for a CNI', tone: 'warning' } : { state: 'NotReady', tone: 'bad' };
}

function marksOf({ cluster }: HealthScene, { facts }: NodeObservation): NodeRow['marks'] {
  const isCordoned = valueOf(facts.kubernetesNode)?.schedulable === false;
  const hasVip = valueOf(facts.addresses)?.some((address) => address.split('/')[0] === cluster.network.vip) === true;
  return [...(isCordoned ? (['cordoned'] as const) : []), ...(hasVip ? (['VIP'] as const) : [])];
}

function etcdCell(node: NodeObservation): string {
  return cell(node.facts.etcd, (etcd) => {
    if (etcd.kind === 'none') return 'none';
    if (etcd.kind === 'silent') return etcd.isLeaderless === true ? 'no majority' : 'silent';
    const { self, healthy } = etcd;
    const alarms = etcdAlarms({ nodes: [node] });
    return [self.learner ? 'learner' : 'voter', ...(healthy ? [] : ['unhealthy']), ...alarms].join(', ');
  });
}

function diskCell(node: NodeObservation): string {
  const isContainer = valueOf(node.facts.volumes)?.some(({ id, type }) => id === 'STATE' && type === 'directory');
  return cell(node.facts.systemDisk, (disk) => disk?.devPath ?? (isContainer === true ? 'container' : 'memory'));
}

function cell<T>(fact: Fact<T>, render: (value: T) => string): string {
  return fact.kind === 'read' ? render(fact.value) : 'unread';
}
