/** Computes a value on first use and caches it, even if it is a promise that rejects. */
export function once<T extends object>(make: () => T): () => T {
  let made: T | undefined;
  return () => (made ??= make());
}

/** Like `once`, with one value per key. */
export function onceFor<K, T>(made: Map<K, Promise<T>>, key: K, make: () => Promise<T>): Promise<T> {
  const known = made.get(key);
  if (known !== undefined) return known;
  const value = make();
  made.set(key, value);
  return value;
}

/** Caches one value per key, and keeps the `limit` newest. Values are shared, so callers must not modify them. */
export function createMemo<T>(limit: number): (key: string, make: () => T) => T {
  const known = new Map<string, { readonly value: T }>();
  return (key, make) => {
    const kept = known.get(key);
    if (kept !== undefined) return kept.value;
    const value = make();
    if (known.size >= limit) known.delete(known.keys().next().value ?? '');
    known.set(key, { value });
    return value;
  };
}

/** Memoises a function by object identity, in a WeakMap. */
export function memoizeByObject<Key extends object, Value>(compute: (key: Key) => Value): (key: Key) => Value {
  const known = new WeakMap<Key, { readonly value: Value }>();
  return (key) => {
    const found = known.get(key) ?? { value: compute(key) };
    known.set(key, found);
    return found.value;
  };
}
