/** CI runs one selection of a large table. The commit's hash chooses it, so that successive commits try all rows. */

/** `ICHOR_SELECTION` is a commit's hash, or a small number. Without it, every variant is selected. */
export function isSelected(
  { row, variant, variants }: Readonly<Record<'row' | 'variant' | 'variants', number>>,
  selection: string = process.env['ICHOR_SELECTION'] ?? '',
): boolean {
  return selection === '' || (Number.parseInt(selection.slice(0, 8), 16) + row) % variants === variant;
}

/** Every second one, for long lists on the simulator. An even and an odd selection together have all. */
export function selectedHalf<Item>(items: readonly Item[], selection?: string): readonly Item[] {
  return items.filter((_, row) => isSelected({ row, variant: 0, variants: 2 }, selection));
}
