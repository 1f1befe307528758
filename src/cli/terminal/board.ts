/** Renders the progress board: one row per node, with its activity and elapsed time. Long messages are wrapped, not truncated. */
import { renderDuration, roughDuration } from '../../base/duration.ts';
import type { Colours } from './colours.ts';
import { nodeNames } from '../../base/node-names.ts';
import { mergeSimilarRows, boardRows, RANKS, type BoardRow } from '../../app/views/run-rows.ts';
import type { Progress } from '../../app/views/progress.ts';
import { breakWords } from './rows.ts';
import { safeText } from './safe-text.ts';

export interface View {
  /** The current time on the run's clock, in epoch milliseconds. */
  readonly now: number;
  readonly columns: number;
  readonly rows: number;
  readonly colours: Colours;
}

/** The width of the elapsed time column: `59 min 59 s` plus the gap before it. */
const CLOCK_WIDTH = 13;
/** The minimum text width. Below it, elapsed times are hidden. */
const MIN_TEXT_WIDTH = 20;

/** The result always fits the terminal, since a line that wraps or scrolls would survive the next redraw. */
export function renderBoard(progress: Progress, view: View): readonly string[] {
  if (progress.beganAt === undefined) return [];

  const room = Math.max(1, view.rows - 2);
  const footer = view.colours.dim(renderTally(progress, view.now).slice(0, view.columns - 1));
  const rows = boardRows(progress, view.now).map((row) => ({ ...row, text: rowText(row, progress) }));
  const each = layOut(rows, view).flat();
  if (each.length <= room) return [...each, footer];

  const ranked = mergeSimilarRows(rows).toSorted((left, right) => RANKS[left.state] - RANKS[right.state]);
  const blocks = layOut(ranked, view);
  if (blocks.flat().length <= room) return [...blocks.flat(), footer];

  let count = 1;
  while (blocks.slice(0, count + 1).flat().length < room) count += 1;
  const hidden = ranked.slice(count).flatMap(({ names }) => names).length;
  const shown = blocks.slice(0, count).flat();

  return [...[...shown, ...(hidden === 0 ? [] : [view.colours.dim(`… and ${hidden} more`)])].slice(0, room), footer];
}

/** The reason of a failure is printed above the board, and a wait has ended with its run. */
function rowText({ state, text }: BoardRow, { isOver }: Progress): string {
  if (state === 'failed') return 'failed';

  return state === 'working' && isOver ? 'stopped' : text;
}

/** `9/18 steps, 2 min 05 s of about 10 minutes` */
function renderTally({ stepsDone, stepsAll, beganAt, estimateMs, isOver }: Progress, now: number): string {
  const ms = Math.max(0, now - (beganAt ?? now));
  const expected = isOver || stepsDone >= stepsAll || ms > estimateMs ? '' : ` of about ${roughDuration(estimateMs)}`;
  return `${stepsDone}/${Math.max(stepsDone, stepsAll)} steps, ${renderDuration(ms)}${expected}`;
}

/** Lays out each board row as one or more terminal lines. */
function layOut(rows: readonly BoardRow[], { columns, colours }: View): readonly (readonly string[])[] {
  const marks = {
    working: colours.cyan('●'),
    waiting: colours.dim('○'),
    done: colours.green('✓'),
    unproven: colours.yellow('!'),
    failed: colours.red('✗'),
    blocked: colours.yellow('–'),
  };
  const labels = rows.map(({ names }) => nodeNames(names));
  const nameWidth = Math.min(Math.max(0, ...labels.map(({ length }) => length)), Math.floor(columns / 3));

  // Reserve 5 columns: the status mark, two gaps, and the last column, at which terminals wrap.
  const left = columns - nameWidth - 5;
  const hasClocks = left - CLOCK_WIDTH >= MIN_TEXT_WIDTH;
  const room = hasClocks ? left - CLOCK_WIDTH : left;

  return rows.map(({ state, text, ms }, index) => {
    const names = wrapToWidth(labels[index] ?? '', nameWidth);
    const texts = wrapToWidth(text, room);
    const clock = hasClocks && ms !== undefined ? colours.dim(renderDuration(ms).padStart(CLOCK_WIDTH)) : '';

    return Array.from({ length: Math.max(names.length, texts.length) }, (_, line) => {
      const cells = `${(names[line] ?? '').padEnd(nameWidth)}  ${(texts[line] ?? '').padEnd(room)}`;
      return (line === 0 ? `${marks[state]} ${cells}${clock}` : `  ${cells}`).trimEnd();
    });
  });
}

/** Wraps text to the width, splitting long words if necessary. */
function wrapToWidth(text: string, room: number): readonly string[] {
  const piece = new RegExp(`.{1,${Math.max(1, room)}}`, 'gu');
  return breakWords(safeText(text, false), room).flatMap((line) => line.match(piece) ?? []);
}
