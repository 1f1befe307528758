/** The board of a run: a row for each node, also for those that wait, with what it does and since when. No reason is cut off. */
import { renderDuration, roughDuration } from '../../base/duration.ts';
import { outcomeOf } from '../../lifecycle/steps/step-kind.ts';
import type { Colours } from '../output.ts';
import { conditionText } from './conditions.ts';
import { groupBy, nodeNames } from './node-names.ts';
import { CLUSTER_ROW, type Progress, type StepProgress } from './progress.ts';
import { breakWords } from './rows.ts';
import { safeText } from './safe-text.ts';

export interface BoardRow {
  readonly names: readonly string[];
  readonly state: StepProgress['state'];
  readonly text: string;
  /** From the first step of the node on, through all its steps and waits. */
  readonly ms?: number | undefined;
}

export interface View {
  /** By the run's clock, milliseconds since the epoch. */
  readonly now: number;
  readonly columns: number;
  readonly rows: number;
  readonly colours: Colours;
}

/** Which rows stay where the terminal is too low for all. */
const RANKS = { failed: 0, working: 1, blocked: 2, waiting: 3, done: 4 } as const;
/** `59 min 59 s` and the gap before it. */
const CLOCK_WIDTH = 13;
/** With less room for the text, the clocks are left out. */
const LEAST_TEXT = 20;

/** Fewer lines than `rows`, each shorter than `columns`: one that wraps or scrolls away would be left behind by the next redraw. */
export function renderBoard(progress: Progress, view: View): readonly string[] {
  if (progress.beganAt === undefined) return [];
  const room = Math.max(1, view.rows - 2);
  const footer = view.colours.dim(renderTally(progress, view.now).slice(0, view.columns - 1));
  const rows = boardRows(progress, view.now);
  const each = layOut(rows, view).flat();
  if (each.length <= room) return [...each, footer];
  const ranked = alike(rows).toSorted((left, right) => RANKS[left.state] - RANKS[right.state]);
  const blocks = layOut(ranked, view);
  if (blocks.flat().length <= room) return [...blocks.flat(), footer];
  let count = 1;
  while (blocks.slice(0, count + 1).flat().length < room) count += 1;
  const hidden = ranked.slice(count).flatMap(({ names }) => names).length;
  const shown = blocks.slice(0, count).flat();
  return [...[...shown, ...(hidden === 0 ? [] : [view.colours.dim(`… and ${hidden} more`)])].slice(0, room), footer];
}

/** `9/18 steps, 2 min 05 s of about 10 minutes` */
function renderTally({ stepsDone, stepsAll, beganAt, estimateMs, isOver }: Progress, now: number): string {
  const ms = Math.max(0, now - (beganAt ?? now));
  const expected = isOver || stepsDone >= stepsAll || ms > estimateMs ? '' : ` of about ${roughDuration(estimateMs)}`;
  return `${stepsDone}/${Math.max(stepsDone, stepsAll)} steps, ${renderDuration(ms)}${expected}`;
}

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
  const unmet = progress.isOver ? undefined : [...progress.troubles.values()].find(({ state }) => state === 'failed');
  return unmet === undefined
    ? rows
    : [...rows, { names: ['health'], state: 'working', text: `waiting for ${conditionText(unmet)}` }];
}

/** Rows that say the same but for the node's name become one, with the longest of their clocks. */
export function alike(rows: readonly BoardRow[]): readonly BoardRow[] {
  const general = ({ names: [name = ''], text }: BoardRow): string =>
    text
      .split(' ')
      .map((word) => (word.replace(/[,:;]$/, '') === name ? word.replace(name, 'NODE') : word))
      .join(' ');
  return [...groupBy(rows, (row) => `${row.state} ${general(row)}`).values()].map((group) => {
    const [first] = group;
    if (group.length === 1) return first;
    const times = group.flatMap(({ ms }) => ms ?? []);
    const ms = times.length === 0 ? undefined : Math.max(...times);
    const text = general(first).replaceAll('Node NODE', 'each Node').replaceAll('NODE', 'each');
    return { names: group.flatMap(({ names }) => names), state: first.state, text, ms };
  });
}

function rowOf(progress: Progress, steps: readonly StepProgress[]): Pick<BoardRow, 'state' | 'text'> {
  const [current] = steps.toSorted(
    (left, right) => RANKS[left.state] - RANKS[right.state] || (right.until ?? 0) - (left.until ?? 0),
  );
  if (current === undefined || current.state === 'done') {
    // The evidence of its last step may be out of date by now: a Node that waited for its CNI.
    const did = new Set(steps.flatMap(({ step }) => (step === undefined ? [] : outcomeOf(step).does)));
    return { state: 'done', text: did.size === 0 ? 'done' : `done: ${[...did].join(', ')}` };
  }
  if (current.state !== 'waiting') return current;
  if (progress.isOver) return { state: 'blocked', text: current.text || 'not run' };
  return { state: 'waiting', text: current.text || waitText(progress, current) };
}

function waitText({ steps }: Progress, { step }: StepProgress): string {
  const ahead = (step?.waitsFor ?? []).flatMap((id) => steps.get(id) ?? []).filter(({ state }) => state !== 'done');
  const isAtWork = (name: string): boolean =>
    [...steps.values()].some(({ row, state }) => row === name && state === 'working');
  const nodes = [...new Set(ahead.map(({ row }) => row))].filter((name) => name !== CLUSTER_ROW && isAtWork(name));
  if (nodes.length > 0) return `waiting for ${nodeNames(nodes)}`;
  return `waiting for ${ahead.find(({ row }) => row === CLUSTER_ROW)?.step?.waitingFor ?? 'its turn'}`;
}

/** The lines of each row. */
function layOut(rows: readonly BoardRow[], { columns, colours }: View): readonly (readonly string[])[] {
  const marks = {
    working: colours.cyan('●'),
    waiting: colours.dim('○'),
    done: colours.green('✓'),
    failed: colours.red('✗'),
    blocked: colours.yellow('–'),
  };
  const labels = rows.map(({ names }) => nodeNames(names));
  const nameWidth = Math.min(Math.max(0, ...labels.map(({ length }) => length)), Math.floor(columns / 3));
  // The mark, two gaps, and a column that stays free: terminals wrap at the last one.
  const left = columns - nameWidth - 5;
  const hasClocks = left - CLOCK_WIDTH >= LEAST_TEXT;
  const room = hasClocks ? left - CLOCK_WIDTH : left;
  return rows.map(({ state, text, ms }, index) => {
    const [names, texts] = [fitted(labels[index] ?? '', nameWidth), fitted(text, room)];
    const clock = hasClocks && ms !== undefined ? colours.dim(renderDuration(ms).padStart(CLOCK_WIDTH)) : '';
    return Array.from({ length: Math.max(names.length, texts.length) }, (_, line) => {
      const cells = `${(names[line] ?? '').padEnd(nameWidth)}  ${(texts[line] ?? '').padEnd(room)}`;
      return (line === 0 ? `${marks[state]} ${cells}${clock}` : `  ${cells}`).trimEnd();
    });
  });
}

/** Here even a word is broken if it has to be. */
function fitted(text: string, room: number): readonly string[] {
  const piece = new RegExp(`.{1,${Math.max(1, room)}}`, 'gu');
  return breakWords(safeText(text, false), room).flatMap((line) => line.match(piece) ?? []);
}
