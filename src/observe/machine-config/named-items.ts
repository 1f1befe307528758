/** Matches the items of two lists by name, for a reader. The ids of settings know a static pod only by its whole content. */
import { fieldsOf, isRecord, textField } from '../../base/record.ts';
import { isEmpty, isSameValue } from '../../talos/config-values.ts';
import { outermostList } from '../../talos/settings/setting.ts';
import { isPlainCommand, showValue, type Origin } from '../../talos/settings/shown.ts';
import type { ConfigDifference, Origins } from './diff.ts';

export interface ItemPart {
  /** The path below the item, with names for the items of inner lists: `spec.containers[main].args`. */
  readonly path: string;
  readonly change: ConfigDifference['change'];
  readonly from?: string;
  readonly to?: string;
}

interface ItemPlace {
  readonly document: string;
  readonly keys: readonly string[];
  readonly origins: Origins;
}

/** `helper`, or `kube-system/helper` for an object with a namespace. */
function itemName(item: unknown): string | undefined {
  const metadata = fieldsOf(fieldsOf(item)['metadata']);
  const name = textField(metadata, 'name') ?? textField(fieldsOf(item), 'name');
  const namespace = textField(metadata, 'namespace');

  return name === undefined || namespace === undefined ? name : `${namespace}/${name}`;
}

/** The item of the other list with this item's name, if each list has that name once. */
export function namesakeOf(item: unknown, own: readonly unknown[], other: readonly unknown[]): unknown {
  const name = itemName(item);
  const named = (list: readonly unknown[]): readonly unknown[] => list.filter((one) => itemName(one) === name);

  return name !== undefined && named(own).length === 1 && named(other).length === 1 ? named(other)[0] : undefined;
}

/** The `content` of a difference that removes an item or, with its new version, adds it. */
export function editedItem(place: ItemPlace, namesake: unknown, added: unknown): ConfigDifference['content'] {
  const item = itemName(namesake) ?? '';

  return added === undefined ? { item } : { item, parts: changedParts(place, namesake, added) };
}

/**
 * For display only: an item that goes, and comes again under its name, becomes one difference for each value that differs. Takes the differences
 * of one node. If that keeps the old item, the new one stays an addition.
 */
export function withItemsMatched<Difference extends ConfigDifference>(
  differences: readonly Difference[],
): readonly Difference[] {
  return differences.flatMap((one) => matchedItem(one, differences));
}

/** What one of these differences becomes. The removal of an edited item becomes nothing. */
export function matchedItem<Difference extends ConfigDifference>(
  one: Difference,
  differences: readonly Difference[],
): readonly Difference[] {
  const { item, parts = [] } = one.content ?? {};
  const isOtherHalf = ({ content, change }: Difference): boolean => content?.item === item && change !== one.change;
  if (item === undefined || !differences.some(isOtherHalf)) return [one];

  const list = outermostList(one).path;
  const hidden = { from: undefined, to: undefined, content: undefined };
  return parts.map((part) => ({ ...one, ...hidden, ...part, path: `${list}[${item}].${part.path}` }));
}

/** The values that differ between two versions of an item. */
function changedParts(place: ItemPlace, from: unknown, to: unknown, below = ''): readonly ItemPart[] {
  if (isSameValue(from, to)) return [];

  if (isRecord(from) && isRecord(to))
    return [...new Set([...Object.keys(from), ...Object.keys(to)])].flatMap((key) =>
      changedParts({ ...place, keys: [...place.keys, key] }, from[key], to[key], `${below}.${key}`),
    );

  const before = byName(from);
  const after = byName(to);
  const ofItems = [...new Set([...(before?.keys() ?? []), ...(after?.keys() ?? [])])].flatMap((name) =>
    before && after ? changedParts(place, before.get(name), after.get(name), `${below}[${name}]`) : [],
  );
  if (ofItems.length > 0) return ofItems;

  const path = below.slice(1);
  const shown = (value: unknown, origin: Origin): string =>
    showValue({ ...place, origin, isInPlainCommand: isPlainCommand(place, value) }, value, 'content');
  if (isEmpty(from)) return [{ path, change: 'added', to: shown(to, place.origins.to) }];
  if (isEmpty(to)) return [{ path, change: 'removed', from: shown(from, place.origins.from) }];

  return [{ path, change: 'changed', from: shown(from, place.origins.from), to: shown(to, place.origins.to) }];
}

/** Undefined unless the value is a list whose items all have different names. */
function byName(list: unknown): ReadonlyMap<string, unknown> | undefined {
  if (!Array.isArray(list)) return undefined;

  const items = new Map<string, unknown>(list.map((item) => [itemName(item) ?? '', item]));
  return items.has('') || items.size < list.length ? undefined : items;
}
