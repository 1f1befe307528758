/** Lays out rows of label, text and note in columns. Long text wraps within its column. */
import { textWidth } from './safe-text.ts';

export interface Row {
  /** The label includes its indentation and mark. */
  readonly label: string;
  readonly text: string;
  readonly note?: string;
}

const GAP = 2;
const MIN_TEXT_WIDTH = 24;
/** The width used to align labels if the output is not a terminal. */
const DEFAULT_COLUMNS = 80;
/** Without a terminal, a longer text does not move the column of the notes, and has its note below. */
const MAX_NOTED_WIDTH = 120;

/** `columns` is the terminal width. If it is undefined, lines are not wrapped. */
export function renderRows(rows: readonly Row[], columns: number | undefined): readonly string[] {
  const width = columns ?? DEFAULT_COLUMNS;
  const widest = (texts: readonly string[]): number => Math.max(0, ...texts.map(textWidth));
  const indent = widest(rows.map(({ label }) => label).filter((label) => textWidth(label) <= width * 0.4)) + GAP;
  const noteWidth = widest(rows.map(({ note = '' }) => note));
  const noted = rows.flatMap(({ text, note }) => (note === undefined ? [] : text));
  const noteAt =
    columns === undefined
      ? indent + widest(noted.filter((text) => textWidth(text) <= MAX_NOTED_WIDTH)) + GAP
      : Math.min(indent + widest(noted) + GAP, Math.max(indent + MIN_TEXT_WIDTH, columns - noteWidth));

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

/** Places the note beside the first line of text, or on its own line if that text reaches into its column. */
function withNote(
  lines: readonly string[],
  index: number,
  { note, noteAt, columns = Infinity }: Note,
): readonly string[] {
  const beside = pad(`${lines[index]}${' '.repeat(GAP)}`, noteAt) + note;
  if (textWidth(beside) <= Math.min(columns, noteAt + textWidth(note))) return lines.with(index, beside);
  return [...lines, ' '.repeat(Math.max(0, Math.min(noteAt, columns - textWidth(note)))) + note];
}

function breakLabel(label: string, columns: number | undefined): readonly string[] {
  const indent = /^ */.exec(label)?.[0] ?? '';
  const lines = breakWords(label, (columns ?? Infinity) - indent.length - GAP);
  return lines.map((line, index) => `${indent}${index === 0 ? '' : '  '}${line}`);
}

/** Wraps text between words. An overlong word stays whole on its own line, so that paths and commands can be copied. */
export function breakWords(text: string, room: number): readonly string[] {
  const lines: string[] = [];
  for (const [word] of text.matchAll(
    /(?:`[^`\n]{0,60}`|(?<=[:,] )[+-] (?=\S)|\d (?=[GT]i?B\b)| -> (?=\S{1,12}(?: |$))|\S)+/g,
  )) {
    const last = lines.at(-1);
    if (last !== undefined && textWidth(`${last} ${word}`) <= room) lines[lines.length - 1] = `${last} ${word}`;
    else lines.push(word);
  }

  return lines;
}

function pad(text: string, width: number): string {
  return text + ' '.repeat(Math.max(0, width - textWidth(text)));
}
