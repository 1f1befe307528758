/** Plain tables: columns as wide as their widest cell, no borders, so that they can be read and cut with other tools. */
import { textWidth } from './safe-text.ts';
import { wrapText } from './wrap.ts';

export function renderTable(header: readonly string[], rows: readonly (readonly string[])[]): string {
  const all = [header, ...rows];
  const widths = header.map((_, column) => Math.max(...all.map((row) => textWidth(row[column] ?? ''))));

  return all
    .map((row) =>
      row
        .map((cell, column) => pad(cell, widths[column] ?? 0))
        .join('   ')
        .trimEnd(),
    )
    .join('\n');
}

/** Longer cells are wrapped, since a single long cell would push the last columns of every row off the screen. */
const MAX_CELL_WIDTH = 100;
const MIN_WRAPPED_WIDTH = 60;

/** Like `renderTable`, but wraps long cells within their column. The terminal wraps the last column. */
export function renderProseTable(header: readonly string[], rows: readonly (readonly string[])[]): string {
  const widths = header.map((_, column) =>
    Math.max(
      MIN_WRAPPED_WIDTH,
      ...rows.map((row) => textWidth(row[column] ?? '')).filter((width) => width <= MAX_CELL_WIDTH),
    ),
  );
  const lines = rows.flatMap((row) => {
    const cells = row.map((cell, column) =>
      wrapText(cell, column === row.length - 1 ? undefined : widths[column]).split('\n'),
    );
    const height = Math.max(...cells.map(({ length }) => length));
    return Array.from({ length: height }, (_, line) => cells.map((cell) => cell[line] ?? ''));
  });

  return renderTable(header, lines);
}

function pad(cell: string, to: number): string {
  return cell + ' '.repeat(Math.max(0, to - textWidth(cell)));
}
