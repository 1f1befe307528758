/** Fits help into the width of a terminal: usage, text and the tables of flags and commands, each at its own indentation. */
import { textWidth } from './safe-text.ts';

/** A fixed width, so that help is identical on every terminal. */
const COLUMNS = 80;

const DESCRIPTION_INDENT = ' '.repeat(6);

export function fitHelp(help: string): string {
  const lines: string[] = [];
  let paragraph = '';
  const endParagraph = (): void => {
    if (paragraph !== '') lines.push(...wrapWords('', paragraph.split(' '), 0));
    paragraph = '';
  };

  for (const line of help.split('\n')) {
    // Reflow paragraphs, since the source breaks them at a greater width.
    if (/^[^\s]/.test(line) && !/^\S*[A-Z]{4,}\S*$/.test(line)) {
      paragraph = paragraph === '' ? line : `${paragraph} ${line}`;
      if (/[.:)]$/.test(line)) endParagraph();
      continue;
    }

    endParagraph();
    lines.push(...fitLine(line));
  }

  endParagraph();
  return lines.join('\n');
}

function fitLine(line: string): readonly string[] {
  const row = /^(\s+(?:-\w {2})?\S+(?: \S+)*?)( {2,})(\S.*)$/u.exec(line);
  if (row !== null) {
    const [, name = '', gap = '', what = ''] = row;
    const column = textWidth(`${name}${gap}`);
    // If the name is too long, put the description on the next line.
    if (column > COLUMNS / 2 && textWidth(line) > COLUMNS)
      return [name, ...wrapWords(DESCRIPTION_INDENT, what.split(/ +/), DESCRIPTION_INDENT.length)];
    return wrapWords(`${name}${gap}`, what.split(/ +/), column);
  }

  if (textWidth(line) <= COLUMNS) return [line];

  const indent = line.length - line.trimStart().length;
  return wrapWords(' '.repeat(indent), line.match(/\[[^\]]*\]\S*|[^\s[]\S*/g) ?? [], indent + 4);
}

/** Wraps the words after `start`, indenting continuation lines to column `hang`. */
function wrapWords(start: string, words: readonly string[], hang: number): readonly string[] {
  const lines: string[] = [];
  let line = start;
  let isEmpty = true;

  for (const word of words) {
    if (!isEmpty && textWidth(line) + 1 + textWidth(word) > COLUMNS) {
      lines.push(line);
      // Reduce the indent if a single word, such as a list of flag values, would not fit on the line.
      [line, isEmpty] = [' '.repeat(Math.max(0, Math.min(hang, COLUMNS - textWidth(word)))), true];
    }

    line += isEmpty ? word : ` ${word}`;
    isEmpty = false;
  }

  return [...lines, line];
}
