/**
 * Caches merges, because nodes of one class repeat most of them. Values are immutable, so a hit returns the same object, whose encoded form is
 * also cached.
 */
import type { FieldShape } from '../documents/tables.ts';
import type { SharedValues } from '../values/shared-values.ts';
import type { GoValue } from '../values/value.ts';

export class MergeMemo {
  readonly #shared: SharedValues;
  readonly #known = new Map<FieldShape, Map<GoValue, Map<GoValue, GoValue>>>();

  constructor(shared: SharedValues) {
    this.#shared = shared;
  }

  /** Returns the cached result, or calls `merge`, which must depend only on the field and the two values. */
  merged(field: FieldShape, left: GoValue, right: GoValue, merge: () => GoValue): GoValue {
    if (!isComposite(right) || !this.#shared.has(right) || !this.#shared.has(left)) return merge();

    const results = ensureInnerMap(ensureInnerMap(this.#known, field), right);
    const known = results.get(left);
    if (known !== undefined) return known;

    const result = merge();
    this.#shared.add(result);
    results.set(left, result);
    return result;
  }
}

function isComposite(value: GoValue): boolean {
  return typeof value === 'object' && value !== null;
}

function ensureInnerMap<Key, InnerKey, Value>(outer: Map<Key, Map<InnerKey, Value>>, key: Key): Map<InnerKey, Value> {
  let found = outer.get(key);
  if (found === undefined) {
    found = new Map();
    outer.set(key, found);
  }
  return found;
}
