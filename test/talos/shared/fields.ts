/** Reads fields of objects whose shape is not known. */

export function at(value: unknown, ...path: readonly (string | number)[]): unknown {
  let found = value;
  for (const key of path) found = typeof found === 'object' && found !== null ? Reflect.get(found, key) : undefined;
  return found;
}

export function listAt(value: unknown, ...path: readonly (string | number)[]): readonly unknown[] {
  const found = at(value, ...path);
  return Array.isArray(found) ? found : [];
}

export function isReady(nodeOrPod: unknown): boolean {
  return listAt(nodeOrPod, 'status', 'conditions').some(
    (entry) => at(entry, 'type') === 'Ready' && at(entry, 'status') === 'True',
  );
}
