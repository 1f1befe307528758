/**
 * Word-wraps text for the terminal. Continuation lines align with a table's last column, or are indented. Text in backticks is never split, so
 * that commands can be copied.
 */
import { textWidth } from './safe-text.ts';

/** Text is not wrapped on narrower terminals. */
const MIN_COLUMNS = 40;

export function wrapText(text: string, columns: number | undefined): string {
  if (columns === undefined || columns < MIN_COLUMNS) return text;
  return text
    .split('\n')
    .map((line) => (textWidth(line) <= columns ? line : wrapLine(line, columns)))
    .join('\n');
}

function wrapLine(line: string, columns: number): string {
  const indent = ' '.repeat(hangingIndent(line, columns));
  const lines: string[] = [];
  let current = '';

  for (const [word] of line.matchAll(/\s*(?:`[^`]*`|[^\s`])+/g)) {
    if (current.trim() !== '' && textWidth(current + word) > columns) {
      lines.push(current);
      current = indent + word.trimStart();
    } else current += word;
  }

  return [...lines, current].join('\n');
}

/** The indent for continuation lines. Three or more spaces are taken as the gap between table columns. */
function hangingIndent(line: string, columns: number): number {
  const start = textWidth(/^\s*/.exec(line)?.[0] ?? '');
  const last = [...line.matchAll(/\S {3,}(?=\S)/g)].at(-1);
  const column = last === undefined ? 0 : textWidth(line.slice(0, last.index + last[0].length));
  return column > 0 && column <= columns / 2 ? column : Math.min(start + 2, columns / 2);
}
