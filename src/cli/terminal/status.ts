/** The state of a cluster: one line for the whole, a table of its nodes, and a line for each cause of trouble. */
import type { StatusLine } from '../../app/status-lines.ts';
import type { Condition } from '../../health/condition.ts';
import { bothUnits } from '../../images/disks/disk.ts';
import { etcdAlarms } from '../../lifecycle/facts/node-state.ts';
import {
  valueOf,
  type Fact,
  type NodeObservation,
  type Observation,
  type ObservedVolume,
} from '../../lifecycle/facts/observation.ts';
import type { Cluster } from '../../spec/model.ts';
import type { Colours } from '../output.ts';
import { nodesOf, renderCondition, renderConditions } from './conditions.ts';
import { textWidth } from './safe-text.ts';
import { causeLines, isMemberDown, renderStatusLine } from './status-causes.ts';
import { renderTable } from './table.ts';
import { wrapText } from './wrap.ts';

export interface StatusView {
  readonly cluster: Cluster;
  /** Of all nodes: the exit code is about all of them, too. */
  readonly observation: Observation;
  readonly conditions: readonly Condition[];
  readonly colours: Colours;
  readonly lines?: readonly StatusLine[];
  /** The nodes of the tables; default: all. */
  readonly selected?: ReadonlySet<string>;
  /** Undefined where the output is no terminal. */
  readonly columns?: number | undefined;
  /** Every condition, and below it what it was judged by. */
  readonly hasEvidence?: boolean;
}

const HEADER = ['NODE', 'ROLE', 'STATE', 'TALOS', 'KUBERNETES', 'ETCD', 'ADDRESS', 'DISK'];
/** A narrow terminal loses the others. */
const LEAST_COLUMNS = 6;

export function renderStatus(view: StatusView): string {
  const { observation, colours, selected, columns } = view;
  const nodes = observation.nodes.filter(({ node }) => selected?.has(node) !== false);
  const parts = [
    renderHeadline(view),
    renderNodes(view, nodes),
    renderVolumes(nodes, colours) ?? [],
    renderCauses(view),
  ];
  return wrapText(parts.flat().join('\n\n'), columns);
}

function renderHeadline({
  cluster,
  observation: { nodes, kubernetes },
  conditions,
  lines = [],
  colours,
}: StatusView): string {
  const ready = nodes.filter(isReady).length;
  const all = `${nodes.length} ${nodes.length === 1 ? 'node' : 'nodes'}`;
  // Only Kubernetes knows which nodes are ready.
  const answering = nodes.filter(({ reached }) => reached.kind !== 'unreachable').length;
  const count = kubernetes.kind === 'read' ? `${ready} of ${all} ready` : `${answering} of ${all} reachable`;
  const hasFailed = conditions.some(({ state }) => state === 'failed');
  const word = (): string => {
    if (nodes.every(({ reached }) => reached.kind === 'maintenance')) return colours.yellow('not installed');
    if (nodes.every(({ reached }) => reached.kind !== 'secure')) return colours.red('unreachable');
    if (hasFailed || lines.some(({ severity }) => severity === 'problem')) return colours.red('degraded');
    return ready < nodes.length ? colours.yellow('not ready') : colours.green('healthy');
  };
  return `${colours.bold(cluster.name)}: ${word()}, ${count}`;
}

function isReady({ reached, facts }: NodeObservation): boolean {
  return reached.kind === 'secure' && valueOf(facts.kubernetesNode)?.ready === true;
}

function renderNodes(view: StatusView, nodes: readonly NodeObservation[]): string {
  const { cluster, observation, columns = Infinity } = view;
  const rows = nodes.map((node) => {
    const { reached, facts } = node;
    const isPlane = cluster.nodes.some(({ name, role }) => name === node.node && role === 'controlplane');
    const isUp = reached.kind === 'secure';
    const away = isMemberDown(observation, node.node) ? 'member, down' : '-';
    return [
      node.node,
      isPlane ? 'control plane' : 'worker',
      stateCell(view, node),
      isUp ? cell(facts.talos, (tag) => tag) : (valueOf(facts.talos) ?? '-'),
      (isUp ? valueOf(facts.kubernetesNode)?.kubelet : undefined) ?? '-',
      isUp && isPlane ? etcdCell(node) : away,
      'address' in reached ? reached.address : '-',
      isUp ? diskCell(node) : '-',
    ];
  });
  const tableOf = (count: number): string =>
    renderTable(
      HEADER.slice(0, count),
      rows.map((row) => row.slice(0, count)),
    );
  const fits = (table: string): boolean => table.split('\n').every((line) => textWidth(line) <= columns);
  return [HEADER.length, HEADER.length - 1].map(tableOf).find(fits) ?? tableOf(LEAST_COLUMNS);
}

function stateCell({ cluster, colours, lines = [] }: StatusView, { node, reached, facts }: NodeObservation): string {
  if (reached.kind === 'maintenance') return colours.yellow('maintenance');
  if (reached.kind !== 'secure')
    return colours.red(lines.find((line) => line.node === node && line.state !== undefined)?.state ?? reached.kind);
  const stage = cell(facts.stage, (value) => value.stage);
  const found = valueOf(facts.kubernetesNode);
  const state = (): string => {
    if (stage !== 'running' || found === undefined) return colours.yellow(stage);
    if (found === null) return colours.yellow('not registered');
    if (found.ready) return colours.green('ready');
    return found.waitsForCni ? colours.yellow('waits for a CNI') : colours.red('NotReady');
  };
  const hasVip = valueOf(facts.addresses)?.some((address) => address.split('/')[0] === cluster.network.vip) === true;
  return [state(), ...(found?.schedulable === false ? ['cordoned'] : []), ...(hasVip ? ['VIP'] : [])].join(', ');
}

function renderCauses({ observation, conditions, colours, lines = [], selected, hasEvidence }: StatusView): string {
  const others = lines.filter(
    ({ node, state }) => state === undefined && (node === undefined || selected?.has(node) !== false),
  );
  const causes = [...causeLines(observation, lines), ...others].map((line) => renderStatusLine(line, colours));
  if (hasEvidence === true) {
    const all = conditions.flatMap((condition) => [
      renderCondition(condition, colours),
      ...renderEvidence(condition.evidence, observation.nodes.length).map((line) => colours.dim(`    ${line}`)),
    ]);
    return [...causes, ...all].join('\n');
  }
  const away = new Set(observation.nodes.flatMap(({ node, reached }) => (reached.kind === 'secure' ? [] : node)));
  const isExplained = (one: Condition): boolean =>
    one.name === 'talos-api' && one.state === 'failed' && nodesOf(one).every((node) => away.has(node));
  return [
    ...causes,
    ...renderConditions(
      conditions.filter((one) => !isExplained(one)),
      colours,
    ),
  ].join('\n');
}

/** `node: what was seen`; what was seen on several nodes alike is one line. */
export function renderEvidence(evidence: readonly string[], nodeCount: number): readonly string[] {
  const places = new Map<string, string[]>();
  for (const line of evidence) {
    const [, place = '', text = ''] = /^([^\s:]+): (.*)$/s.exec(line) ?? ['', '', line];
    places.set(text, [...(places.get(text) ?? []), place]);
  }
  return [...places].map(([text, names]) => {
    const named = names.filter((name) => name !== '');
    if (named.length === 0) return text;
    return `${named.length > 1 && named.length === nodeCount ? 'all nodes' : named.join(', ')}: ${text}`;
  });
}

/** Talos' own are left out, but for EPHEMERAL beside others. Undefined where no node has any. */
function renderVolumes(nodes: readonly NodeObservation[], colours: Colours): string | undefined {
  const rows = nodes.flatMap((node) => {
    const volumes = node.facts.volumes.kind === 'read' ? node.facts.volumes.value : [];
    const own = volumes.filter(({ id }) => /^[ursex]-/.test(id));
    const ephemeral = own.length === 0 ? [] : volumes.filter(({ id }) => id === 'EPHEMERAL');
    return [...ephemeral, ...own].map((volume) => [
      node.node,
      volume.id,
      volume.phase === 'ready' ? colours.green(volume.phase) : colours.red(phaseText(volume)),
      volume.sizeBytes === undefined ? '-' : bothUnits(BigInt(volume.sizeBytes)),
      volume.location ?? '-',
      volume.mountedAt ?? volume.error ?? '-',
    ]);
  });
  return rows.length === 0 ? undefined : renderTable(['NODE', 'VOLUME', 'PHASE', 'SIZE', 'DEVICE', 'MOUNTED AT'], rows);
}

/** Its partition is there, and the config that the node runs does not name it: the cluster file may. */
function phaseText({ phase }: ObservedVolume): string {
  return phase === 'undeclared' ? 'not in config' : phase;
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
