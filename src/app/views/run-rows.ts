/** Builds the progress board: one row per node, with its activity and elapsed time. */
import { groupBy, nodeNames, replaceNodeName } from '../../base/node-names.ts';
import { outcomeOf, shownActions } from '../../lifecycle/core/index.ts';
import { conditionText } from './conditions.ts';
import { CLUSTER_ROW, type Progress, type StepProgress } from './progress.ts';

export interface BoardRow {
  readonly names: readonly string[];
  readonly state: StepProgress['state'];
  readonly text: string;
  /** Time since the node's first step, including waits. */
  readonly ms?: number;
}

/** Sort order of step states, most important first. */
export const RANKS = { failed: 0, working: 1, blocked: 2, waiting: 3, unproven: 4, done: 4 } as const;

export function boardRows(progress: Progress, now: number): readonly BoardRow[] {
  const rows = [...groupBy(progress.steps.values(), ({ row }) => row)]
    .toSorted(([left], [right]) => Number(left === CLUSTER_ROW) - Number(right === CLUSTER_ROW))
    .map(([name, steps]): BoardRow => {
      const row = rowOf(progress, steps);
      const starts = steps.flatMap(({ since }) => since ?? []);
      const isRunning = !progress.isOver && (row.state === 'working' || row.state === 'waiting');
      const end = isRunning ? now : Math.max(...steps.map(({ until = 0 }) => until));
      return { names: [name], ...row, ms: starts.length === 0 ? undefined : Math.max(0, end - Math.min(...starts)) };
    });
  if (passesAfterRevert(progress))
    rows.push({ names: [CLUSTER_ROW], state: 'done', text: 'the pod test passed after the revert' });

  const unmet = progress.isOver ? undefined : [...progress.troubles.values()].find(({ state }) => state === 'failed');

  return unmet === undefined
    ? rows
    : [...rows, { names: ['health'], state: 'working', text: `waiting for ${conditionText(unmet)}` }];
}

/** The cluster's own row shows only the failure that has led to the revert. */
function passesAfterRevert({ steps }: Progress): boolean {
  return [...steps].some(([id, { state }]) => id.startsWith('repeat/probe-pods/') && state === 'done');
}

/** Merges rows that differ only in the node name, keeping the longest elapsed time. */
export function mergeSimilarRows(rows: readonly BoardRow[]): readonly BoardRow[] {
  const general = ({ names: [name = ''], text }: BoardRow): string => replaceNodeName(text, name, 'NODE');
  return [...groupBy(rows, (row) => `${row.state} ${general(row)}`).values()].map((group) => {
    const [first] = group;
    if (group.length === 1) return first;
    const times = group.flatMap(({ ms }) => ms ?? []);
    const ms = times.length === 0 ? undefined : Math.max(...times);
    const text = aboutEachNode(general(first));
    return { names: group.flatMap(({ names }) => names), state: first.state, text, ms };
  });
}

/** The first `NODE` becomes "each node", and later ones "the node". A command keeps it as a placeholder. */
function aboutEachNode(text: string): string {
  let mentions = 0;
  return text.replaceAll(/`[^`]*`|(?:\b[Nn]ode )?(?:"NODE"|\bNODE\b)/g, (found) => {
    if (found.startsWith('`')) return found;
    mentions += 1;
    return `${mentions === 1 ? 'each' : 'the'} ${found.startsWith('Node ') ? 'Node' : 'node'}`;
  });
}

function rowOf(progress: Progress, steps: readonly StepProgress[]): Pick<BoardRow, 'state' | 'text'> {
  const [current] = steps.toSorted(
    (left, right) => RANKS[left.state] - RANKS[right.state] || (right.until ?? 0) - (left.until ?? 0),
  );
  if (current === undefined || current.state === 'done') return { state: 'done', text: doneText(steps) };
  if (current.state !== 'waiting') return current;
  if (progress.isOver) return { state: 'blocked', text: current.text || 'not run' };

  return { state: 'waiting', text: current.text || waitText(progress, current) };
}

/** The row's main result: its upgrade, or else the last thing that it achieved. The evidence of a mere wait may be stale, such as "waits for its CNI". */
function doneText(steps: readonly StepProgress[]): string {
  if (steps.some(({ isRevert }) => isRevert === true)) return 'the change was reverted';

  const shown = steps.filter(({ step, finished }) => {
    if (step === undefined) return false;
    return shownActions(step).length > 0 || (finished !== undefined && step.node !== undefined);
  });

  const upgrade = shown.findLast(({ step }) => step?.node !== undefined && outcomeOf(step).change === 'upgrade');

  return (upgrade ?? shown.at(-1))?.text || 'done';
}

function waitText({ steps }: Progress, { step }: StepProgress): string {
  const ahead = (step?.waitsFor ?? [])
    .flatMap((id) => steps.get(id) ?? [])
    .filter(({ state }) => RANKS[state] < RANKS.done);
  const isAtWork = (name: string): boolean =>
    [...steps.values()].some(({ row, state }) => row === name && state === 'working');
  const nodes = [...new Set(ahead.map(({ row }) => row))].filter((name) => name !== CLUSTER_ROW && isAtWork(name));
  if (nodes.length > 0) return `waiting for ${nodeNames(nodes)}`;

  return `waiting for ${ahead.find(({ row }) => row === CLUSTER_ROW)?.step?.waitingFor ?? 'its turn'}`;
}
