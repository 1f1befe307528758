/** Rows of a label, a text and a note, in columns. A long text goes on below, within its column: nothing is cut off. */
import { textWidth } from './safe-text.ts';

export interface Row {
  /** With its indentation and mark. */
  readonly label: string;
  readonly text: string;
  readonly note?: string | undefined;
}

const GAP = 2;
const LEAST_TEXT = 24;
/** Where no terminal sets a limit, notes are lined up as on one of this width. */
const USUAL_COLUMNS = 80;

/** Without `columns` no line is broken. */
export function renderRows(rows: readonly Row[], columns: number | undefined): readonly string[] {
  const width = columns ?? USUAL_COLUMNS;
  const widest = (texts: readonly string[]): number => Math.max(0, ...texts.map(textWidth));
  const indent = widest(rows.map(({ label }) => label).filter((label) => textWidth(label) <= width * 0.4)) + GAP;
  const noteWidth = widest(rows.map(({ note = '' }) => note));
  const noted = rows.flatMap(({ text, note }) => (note === undefined ? [] : text));
  const noteAt = Math.min(indent + widest(noted) + GAP, Math.max(indent + LEAST_TEXT, width - noteWidth));
  return rows.flatMap(({ label, text, note }) => {
    const room =
      columns === undefined ? Infinity : (note === undefined ? columns : Math.min(columns, noteAt - GAP)) - indent;
    const [first = '', ...rest] = breakWords(text, room);
    const isBeside = textWidth(label) + GAP <= indent;
    const lines = [
      ...(isBeside ? [] : breakLabel(label, columns)),
      pad(isBeside ? label : '', indent) + first,
      ...rest.map((line) => ' '.repeat(indent) + line),
    ];
    return (
      note === undefined ? lines : withNote(lines, lines.length - rest.length - 1, { note, noteAt, columns })
    ).map((line) => line.trimEnd());
  });
}

interface Note {
  readonly note: string;
  readonly noteAt: number;
  readonly columns: number | undefined;
}

/** Beside the first line of the text, or else on a line of its own. */
function withNote(
  lines: readonly string[],
  index: number,
  { note, noteAt, columns = Infinity }: Note,
): readonly string[] {
  const beside = pad(`${lines[index]}${' '.repeat(GAP)}`, noteAt) + note;
  if (textWidth(beside) <= columns) return lines.with(index, beside);
  return [...lines, ' '.repeat(Math.max(0, Math.min(noteAt, columns - textWidth(note)))) + note];
}

function breakLabel(label: string, columns: number | undefined): readonly string[] {
  const indent = /^ */.exec(label)?.[0] ?? '';
  const lines = breakWords(label, (columns ?? Infinity) - indent.length - GAP);
  return lines.map((line, index) => `${indent}${index === 0 ? '' : '  '}${line}`);
}

/** A word that is longer than the room gets a line of its own and stays whole, since people copy paths and commands. */
export function breakWords(text: string, room: number): readonly string[] {
  const lines: string[] = [];
  for (const [word] of text.matchAll(/(?:`[^`\n]{0,60}`|\d (?=[GT]i?B\b)| -> (?=\S{1,12}(?: |$))|\S)+/g)) {
    const last = lines.at(-1);
    if (last !== undefined && textWidth(`${last} ${word}`) <= room) lines[lines.length - 1] = `${last} ${word}`;
    else lines.push(word);
  }
  return lines;
}

function pad(text: string, width: number): string {
  return text + ' '.repeat(Math.max(0, width - textWidth(text)));
}
