import { expect, test } from 'vitest';
import { ExpiringMap } from './recent.ts';

test('the map drops expired entries, and evicts the oldest entry when full', () => {
  const recent = new ExpiringMap<number>(1_000, 2);
  recent.set('a', 1, 0);
  recent.set('b', 2, 10);
  recent.set('a', 3, 20);
  recent.set('c', 4, 30);

  expect(['a', 'b', 'c'].map((key) => recent.get(key, 40))).toEqual([3, undefined, 4]);
  expect(['a', 'c'].map((key) => recent.get(key, 1_020))).toEqual([undefined, 4]);
});
