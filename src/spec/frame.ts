/** Renders a code frame: the numbered lines around a position, with a caret under the column. */
import type { SourcePosition } from '../base/errors.ts';

const LINES_BEFORE = 2;
const LINES_AFTER = 1;
/** Longer lines (large flow maps, binary files) are cropped around the position. */
const MAX_COLUMNS = 160;

/** Stands for a character that no excerpt may show. Unicode assigns nothing to it. */
export const MASK = '\uFFFF';

/** Returns undefined if the position is outside the text. Values that start at a position in `secrets` are hidden. */
export function codeFrame(
  text: string,
  where: SourcePosition,
  secrets: readonly SourcePosition[] = [],
): string | undefined {
  const lines = maskSecrets(text.split(/\r?\n/), secrets);
  const marked = lines[where.line - 1];
  if (marked === undefined) return undefined;

  const column = shownColumn(marked, where.column);
  const from = column <= MAX_COLUMNS ? 0 : column - 1 - MAX_COLUMNS / 2;

  const first = Math.max(1, where.line - LINES_BEFORE);
  const last = Math.min(lines.length, where.line + LINES_AFTER);
  const width = String(last).length;
  const shown: string[] = [];

  for (let number = first; number <= last; number += 1) {
    shown.push(
      `${number === where.line ? '>' : ' '} ${String(number).padStart(width)} | ${cropLine(withoutMasks(lines[number - 1] ?? ''), from)}`.trimEnd(),
    );
    if (number === where.line)
      shown.push(`  ${' '.repeat(width)} | ${' '.repeat(column - 1 - from + (from > 0 ? 1 : 0))}^`);
  }

  return shown.join('\n');
}

function withoutMasks(line: string): string {
  return line.replaceAll(/\uFFFF+(?: +\uFFFF+)*/g, '(hidden)');
}

/** A position within a hidden part moves to its start. */
function shownColumn(line: string, column: number): number {
  const before = line.slice(0, column - 1).padEnd(column - 1);
  const start = line[column - 1] === MASK ? before.replace(/\uFFFF[\uFFFF ]*$/, '') : before;

  return withoutMasks(start).length + 1;
}

function cropLine(line: string, from: number): string {
  const shown = replaceControlCharacters(line.slice(from, from + MAX_COLUMNS));
  return `${from > 0 && line.length > from ? '…' : ''}${shown}${line.length > from + MAX_COLUMNS ? '…' : ''}`;
}

/** Control characters in a user's file must not reach the terminal. */
function replaceControlCharacters(text: string): string {
  // eslint-disable-next-line no-control-regex
  return text.replace(/[\u0000-\u0008\u000b-\u001f\u007f-\u009f]/g, '\ufffd');
}

/** Hides the rest of the line and any deeper-indented lines below it, because a secret may be a block scalar. */
function maskSecrets(lines: readonly string[], secrets: readonly SourcePosition[]): readonly string[] {
  const result = [...lines];
  for (const { line, column } of secrets) {
    const text = lines[line - 1];
    if (text === undefined) continue;

    const hasValueOnLine = text.slice(column - 1).trim() !== '';
    if (hasValueOnLine) result[line - 1] = `${(result[line - 1] ?? '').slice(0, column - 1)}${MASK}`;

    // The items of a list may have the same indentation as its key.
    const margin = indentOf(text);
    const isPart = (next: string): boolean =>
      indentOf(next) > margin || (!hasValueOnLine && next.startsWith('- ', margin) && indentOf(next) === margin);

    for (let below = line; below < lines.length && isPart(lines[below] ?? ''); below += 1)
      if (lines[below]?.trim() !== '') result[below] = `${' '.repeat(margin + 2)}${MASK}`;
  }

  return result;
}

function indentOf(line: string): number {
  return line.trim() === '' ? Number.POSITIVE_INFINITY : line.length - line.trimStart().length;
}
