/** CI cannot run everything. The commit's hash chooses what it runs, so that successive commits try all of it. */
import { createHash } from 'node:crypto';

/** `ICHOR_SELECTION` is a commit's hash, or a small number. Without it, every variant is selected. */
export function isSelected(
  { row, variant, variants }: Readonly<Record<'row' | 'variant' | 'variants', number>>,
  selection: string = process.env['ICHOR_SELECTION'] ?? '',
): boolean {
  return selection === '' || (Number.parseInt(selection.slice(0, 8), 16) + row) % variants === variant;
}

/** The suites on the simulator, which CI runs while it has time. The tables that select their own rows and the tests of earlier releases always run. */
export function runsWhileTimeLasts(file: string): boolean {
  return /(?:^|\/)test\/(?:contract\/(?!mistaken-|earlier-)|e2e\/|talos\/simulated\.)[^/]+$/.test(file);
}

/** Each selection begins with other items. Without a selection, the order stays. */
export function inSelectedOrder<Item>(
  items: readonly Item[],
  nameOf: (item: Item) => string,
  selection: string = process.env['ICHOR_SELECTION'] ?? '',
): readonly Item[] {
  if (selection === '') return items;
  const rank = (item: Item): string =>
    createHash('sha256')
      .update(`${selection} ${nameOf(item)}`)
      .digest('hex');
  return items.toSorted((one, other) => rank(one).localeCompare(rank(other), 'en'));
}
