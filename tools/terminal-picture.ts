/** Draws what a program has written to a terminal as an SVG picture. A terminal emulator interprets the escape sequences. */
import xterm, { type IBufferCell, type IBufferLine } from '@xterm/headless';

export const COLUMNS = 80;

/** Neighbouring characters of one style. */
interface Span {
  readonly column: number;
  readonly text: string;
  /** SVG attributes. */
  readonly style: string;
}

export type Row = readonly Span[];

const PALETTE = ['#6e7681', '#ff7b72', '#56d364', '#e3b341', '#79c0ff', '#d2a8ff', '#56d4dd', '#e6edf3'];
const CELL = { width: 8.4, height: 20 };
const MARGIN = 18;
const TITLE_HEIGHT = 34;

/** Every line of the terminal after `output`, including those that have scrolled away. */
export async function screenAfter(output: string): Promise<readonly Row[]> {
  const terminal = new xterm.Terminal({ cols: COLUMNS, rows: 24, allowProposedApi: true });
  await new Promise<void>((resolve) => terminal.write(output, resolve));
  const { active } = terminal.buffer;
  const rows = Array.from({ length: active.length }, (_, index) => spansOf(active.getLine(index)));
  terminal.dispose();
  return rows.slice(0, rows.findLastIndex((row) => row.length > 0) + 1);
}

export function textOf(row: Row): string {
  return row.map(({ text }) => text).join(' ');
}

/** Each span has its own position and length, so that columns line up in any font. */
export function renderPicture(title: string, rows: readonly Row[]): string {
  const width = COLUMNS * CELL.width + 2 * MARGIN;
  const height = TITLE_HEIGHT + rows.length * CELL.height + MARGIN;
  const texts = rows.flatMap((row, index) =>
    row.map(({ column, text, style }) => {
      const x = (MARGIN + column * CELL.width).toFixed(1);
      const length = (text.length * CELL.width).toFixed(1);
      return `<text x="${x}" y="${TITLE_HEIGHT + (index + 1) * CELL.height}" textLength="${length}"${style}>${escaped(text)}</text>`;
    }),
  );

  return `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}" font-family="Menlo, Consolas, DejaVu Sans Mono, monospace" font-size="14" fill="#e6edf3">
<rect width="${width}" height="${height}" rx="8" fill="#161b22"/>
<text x="${width / 2}" y="21" text-anchor="middle" font-size="12" fill="#8b949e">${escaped(title)}</text>
${texts.join('\n')}
</svg>
`;
}

/** A span ends at a change of style, and at two spaces, which SVG would draw as one. */
function spansOf(line: IBufferLine | undefined): Row {
  const spans: Span[] = [];
  for (let column = 0; column < COLUMNS; column++) {
    const cell = line?.getCell(column);
    const text = cell?.getChars().trim() ?? '';
    if (cell === undefined || text === '') continue;

    const style = styleOf(cell);
    const last = spans.at(-1);
    const gap = last === undefined ? Infinity : column - last.column - last.text.length;

    if (last?.style === style && gap < 2)
      spans[spans.length - 1] = { ...last, text: last.text + ' '.repeat(gap) + text };
    else spans.push({ column, text, style });
  }

  return spans;
}

function styleOf(cell: IBufferCell): string {
  return [
    cell.isFgPalette() ? ` fill="${PALETTE[cell.getFgColor() % PALETTE.length]}"` : '',
    cell.isBold() === 0 ? '' : ' font-weight="bold"',
    cell.isDim() === 0 ? '' : ' opacity="0.65"',
  ].join('');
}

function escaped(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');
}
