import { isDeepStrictEqual } from 'node:util';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { configValues, isEmpty, isSameValue, withoutEmpty } from './config-values.ts';

test('documents are returned in order with any separator style, and empty documents are skipped', () => {
  expect(configValues('version: v1alpha1\n---\n---\nkind: A\n--- # text\nkind: B\n')).toEqual([
    { version: 'v1alpha1' },
    { kind: 'A' },
    { kind: 'B' },
  ]);
  expect(configValues('')).toEqual([]);
});

test('`---` inside a block scalar does not separate documents', () => {
  expect(configValues('text: |\n  ---\n  end\n')).toEqual([{ text: '---\nend\n' }]);
});

test('a document that several configs share is parsed once, and invalid YAML returns undefined', () => {
  const [first] = configValues('kind: Shared\n---\nkind: One\n') ?? [];
  const [second] = configValues('kind: Shared\n---\nkind: Other\n') ?? [];

  expect(second).toBe(first);
  expect(configValues('kind: Shared\n---\nkind: [\n')).toBeUndefined();
});

test('comparison ignores empty values and key order', async () => {
  const value = fc.jsonValue({ maxDepth: 3 });
  await fc.assert(
    fc.property(value, value, (one, other) => {
      expect(isEmpty(one)).toBe(withoutEmpty(one) === undefined);
      expect(isSameValue(one, structuredClone(one))).toBe(true);
      expect(isSameValue({ a: one, b: null }, { c: [], a: one })).toBe(true);
      const isEqual = isDeepStrictEqual(withoutEmpty(one), withoutEmpty(other));
      expect(isSameValue(one, other)).toBe(isEqual);
    }),
  );
  expect(isSameValue({ a: [{ b: null }] }, { a: [{ b: null }] })).toBe(true);
  expect(isSameValue({ a: [{}] }, { a: [null] })).toBe(false);
});
