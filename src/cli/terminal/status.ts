/** Formats `ichor status`: a headline, a node table and one line per problem. */
import { healthOf, nodeRows, type HealthViewInput, type Tone } from '../../app/views/health.ts';
import { quorumLine } from '../../health/lost-quorum.ts';
import type { NodeObservation } from '../../observe/facts/observation.ts';
import type { Colours } from './colours.ts';
import { renderCauseLines, renderCondition, renderConditions } from './conditions.ts';
import { textWidth } from './safe-text.ts';
import { renderTable } from './table.ts';
import { renderVolumes, type VolumeView } from './volume-table.ts';
import { wrapText } from './wrap.ts';
import { worstOpenItem } from '../../health/open-item.ts';
import { whyHealthUnknown, failedReadsOf } from '../../health/overall.ts';
import { capitalised } from '../../base/capitalised.ts';
import { visibleText } from '../../base/visible-text.ts';
import { withMore } from '../../health/combined-verdict.ts';

export interface StatusView extends HealthViewInput, VolumeView {
  /** The nodes to list in the tables. Default: all. */
  readonly selected?: ReadonlySet<string>;
  /** Undefined if the output is not a terminal. */
  readonly columns?: number;
  /** If true, lists every condition with its evidence. */
  readonly hasEvidence?: boolean;
}

const HEADER = ['NODE', 'ROLE', 'STATE', 'TALOS', 'KUBERNETES', 'ETCD', 'ADDRESS', 'DISK'];
/** The number of table columns that even a narrow terminal shows. */
const MIN_COLUMNS = 6;
/** The number of checks and rules that are listed for a failed read. */
const MAX_NAMED = 5;

export function renderStatus(view: StatusView): string {
  const { observation, selected, columns } = view;
  const nodes = observation.nodes.filter(({ node }) => selected?.has(node) !== false);
  const next = worstOpenItem(view)?.next;
  const parts = [
    renderHeadline(view),
    renderNodes(view, nodes),
    renderVolumes(nodes, view) ?? [],
    renderCauses(view),
    next === undefined ? [] : `Next: ${next}`,
  ];

  return wrapText(parts.flat().join('\n\n'), columns);
}

function renderHeadline(view: StatusView): string {
  const { word, tone, count } = healthOf(view);
  return `${view.colours.bold(view.cluster.name)}: ${paint(word, tone, view.colours)}, ${quorumLine(view.causes) ?? count}`;
}

function paint(text: string, tone: Tone, colours: Colours): string {
  return { good: colours.green, warning: colours.yellow, bad: colours.red }[tone](text);
}

function renderNodes(view: StatusView, nodes: readonly NodeObservation[]): string {
  const { colours, columns = Infinity } = view;
  const rows = nodeRows(view, nodes).map(
    ({ node, role, state, tone, marks, talos, kubernetes, etcd, address, disk }) => [
      node,
      role,
      [paint(state, tone, colours), ...marks].join(', '),
      talos,
      kubernetes,
      etcd,
      address,
      disk,
    ],
  );
  const tableOf = (count: number): string =>
    renderTable(
      HEADER.slice(0, count),
      rows.map((row) => row.slice(0, count)),
    );
  const fits = (table: string): boolean => table.split('\n').every((line) => textWidth(line) <= columns);

  return [HEADER.length, HEADER.length - 1].map(tableOf).find(fits) ?? tableOf(MIN_COLUMNS);
}

function renderCauses(view: StatusView): string {
  const { observation, conditions, colours, selected, hasEvidence } = view;
  // Show errors even for unselected nodes, since they explain the headline.
  const causes = view.causes.filter(
    ({ severity, nodes }) =>
      severity === 'error' || nodes.length === 0 || nodes.some((node) => selected?.has(node) !== false),
  );
  if (hasEvidence === true) {
    const all = conditions.flatMap((condition) => [
      renderCondition(condition, colours),
      ...renderEvidence(condition.evidence, observation.nodes.length).map((line) => colours.dim(`    ${line}`)),
    ]);
    return [...renderFailedReads(view), ...renderCauseLines(causes, colours), ...all].join('\n');
  }

  const judged = conditions.filter(({ isUnread }) => isUnread !== true);

  return [...renderFailedReads(view), ...renderConditions(judged, colours, causes)].join('\n');
}

/** Shows each failed request once, with the checks and rules that it has kept from running. */
function renderFailedReads({ results, colours }: StatusView): readonly string[] {
  const reads = failedReadsOf(results);
  const why = whyHealthUnknown(results);
  if (reads.length === 0 && why !== undefined) return [`${colours.yellow('?')} ${visibleText(capitalised(why))}`];

  return reads.flatMap(({ text, notChecked, isAdvisory }) => [
    `${isAdvisory ? colours.dim('-') : colours.yellow('?')} ${visibleText(capitalised(text))}`,
    colours.dim(
      `    Not checked: ${withMore(notChecked.slice(0, MAX_NAMED).join(', '), Math.max(notChecked.length - MAX_NAMED + 1, 1))}`,
    ),
  ]);
}

/** Merges `node: text` lines that have the same text. */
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
