/** Summarises cluster health for the terminal and the web view: an overall status and one row per node. */
import { counted } from '../../base/plural.ts';
import type { Condition } from '../../health/condition.ts';
import type { Cause } from '../../health/diagnose.ts';
import type { ActiveRun } from '../../health/evidence.ts';
import { worstOpenItem } from '../../health/open-item.ts';
import { etcdAlarms, provesQuorum } from '../../observe/facts/node-state.ts';
import { valueOf, type Fact, type NodeObservation, type Observation } from '../../observe/facts/observation.ts';
import { controlPlanes, type Cluster } from '../../spec/model.ts';
import { withEffectiveNetwork } from '../../render/configured.ts';
import type { HealthResult } from '../../health/results.ts';
import { isNotPermitted } from '../../base/not-permitted.ts';
import { whyFactUnread } from '../../observe/facts/failed-reads.ts';

export type Tone = 'good' | 'warning' | 'bad';

export interface HealthViewInput {
  readonly cluster: Cluster;
  /** Covers all nodes, even if only some are shown. */
  readonly observation: Observation;
  readonly conditions: readonly Condition[];
  readonly causes: readonly Cause[];
  readonly results: readonly HealthResult[];
  readonly run?: ActiveRun | undefined;
}

export interface Health {
  /** `healthy`, `degraded`, `not installed` … */
  readonly word: string;
  readonly tone: Tone;
  /** `4 of 5 nodes ready` */
  readonly count: string;
}

export function healthOf({ observation, conditions, causes, results, run }: HealthViewInput): Health {
  const { nodes, kubernetes } = observation;

  // The checks run after the observation, so they may know of a node that has just gone.
  const gone = conditions.find(({ name, state }) => name === 'talos-api' && state === 'failed')?.nodes ?? [];
  const ready = nodes.filter((seen) => isReady(seen) && !gone.includes(seen.node)).length;
  const all = counted(nodes.length, 'node');

  // Only Kubernetes knows which nodes are ready.
  const answering = nodes.filter(({ reached }) => reached.kind !== 'unreachable').length;
  const count = kubernetes.kind === 'read' ? `${ready} of ${all} ready` : `${answering} of ${all} reachable`;
  if (run?.isBringUp === true) return { word: 'coming up', tone: 'warning', count };
  if (nodes.every(({ reached }) => reached.kind === 'maintenance'))
    return { word: 'not installed', tone: 'warning', count };
  if (nodes.every(({ reached }) => reached.kind !== 'secure')) return { word: 'unreachable', tone: 'bad', count };

  const open = worstOpenItem({ results, causes });
  if (open !== undefined) return { word: open.word, tone: open.severity === 'error' ? 'bad' : 'warning', count };

  if (isNotPermitted(whyFactUnread(kubernetes))) return { word: 'Kubernetes not checked', tone: 'warning', count };

  // A member of the cluster that is away has failed a check, so any other absent node is yet to be installed.
  const isRecovering = causes.some(({ rule }) => rule === 'api-restarted');
  if (isRecovering || nodes.some((node) => node.reached.kind === 'secure' && !isReady(node)))
    return { word: 'not ready', tone: 'warning', count };

  return { word: 'healthy', tone: 'good', count };
}

/** A cell contains `-` if its column does not apply to the node. */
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

export function nodeRows(input: HealthViewInput, nodes: readonly NodeObservation[]): readonly NodeRow[] {
  const planes = new Set(controlPlanes(input.cluster).map(({ name }) => name));
  return nodes.map((seen) => {
    const { node, reached, facts } = seen;
    const isUp = reached.kind === 'secure';
    const away = !isUp && isMember(input.observation, node) ? 'member, down' : '-';

    return {
      node,
      role: planes.has(node) ? 'control plane' : 'worker',
      ...stateOf(input, seen),
      marks: isUp ? marksOf(input, seen) : [],
      talos: isUp ? cell(facts.talos, (tag) => tag) : (valueOf(facts.talos) ?? '-'),
      kubernetes: (isUp ? valueOf(facts.kubernetesNode)?.kubelet : undefined) ?? '-',
      etcd: isUp && planes.has(node) ? etcdCell(seen, input.observation) : away,
      address: 'address' in reached ? reached.address : '-',
      disk: isUp ? diskCell(seen) : '-',
    };
  });
}

/** True if any etcd member lists the node as a member. */
function isMember({ nodes }: Observation, name: string): boolean {
  return nodes.some(({ facts }) => {
    const etcd = valueOf(facts.etcd);
    return etcd?.kind === 'member' && etcd.members.some(({ hostname }) => hostname === name);
  });
}

function isReady({ reached, facts }: NodeObservation): boolean {
  return reached.kind === 'secure' && valueOf(facts.kubernetesNode)?.ready === true;
}

/** The STATE column of an unreachable node, keyed by the rule that diagnosed it. */
const STATES: Readonly<Record<string, string>> = { 'powered-off': 'powered off', 'vm-missing': 'no VM' };

function stateOf(
  { conditions, causes, run }: HealthViewInput,
  { node, reached, facts }: NodeObservation,
): Pick<NodeRow, 'state' | 'tone'> {
  if (reached.kind === 'maintenance') return { state: 'maintenance', tone: 'warning' };

  const isExpected =
    run?.isBringUp !== true && !conditions.some(({ name, state }) => name === 'talos-api' && state === 'succeeded');
  if (reached.kind !== 'secure')
    return {
      state: causes.flatMap(({ rule, nodes }) => (nodes.includes(node) ? (STATES[rule] ?? []) : []))[0] ?? reached.kind,
      tone: isExpected ? 'bad' : 'warning',
    };

  const stage = cell(facts.stage, (value) => value.stage);
  const found = valueOf(facts.kubernetesNode);
  if (stage !== 'running' || found === undefined) return { state: stage, tone: 'warning' };
  if (found === null) return { state: 'not registered', tone: 'warning' };
  if (found.ready) return { state: 'ready', tone: 'good' };

  return found.waitsForCni ? { state: 'waits for a CNI', tone: 'warning' } : { state: 'NotReady', tone: 'bad' };
}

/** The VIP may come from a patch. */
export function vipOf(cluster: Cluster): string | undefined {
  return withEffectiveNetwork(cluster).network.vip;
}

function marksOf({ cluster }: HealthViewInput, { facts }: NodeObservation): NodeRow['marks'] {
  const isCordoned = valueOf(facts.kubernetesNode)?.schedulable === false;
  const vip = vipOf(cluster);
  const hasVip = valueOf(facts.addresses)?.some((address) => address.split('/')[0] === vip) === true;
  return [...(isCordoned ? (['cordoned'] as const) : []), ...(hasVip ? (['VIP'] as const) : [])];
}

function etcdCell(node: NodeObservation, { nodes }: Observation): string {
  return cell(node.facts.etcd, (etcd) => {
    if (etcd.kind === 'none') return 'none';
    if (etcd.kind === 'silent') {
      if (etcd.isLeaderless !== true) return 'silent';
      return nodes.some(({ facts }) => provesQuorum(valueOf(facts.etcd))) ? 'cut off' : 'no quorum';
    }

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
