import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { readApplied, writeApplied } from './applied-settings.ts';

test('the record survives a round trip, whichever settings the nodes share', async () => {
  const marks = fc.uniqueArray(fc.constantFrom('00000001', '00000002', 'aaaaaaaa', 'bbbbbbbb', 'cccccccc'));
  const nodes = fc.dictionary(fc.constantFrom('cp-1', 'cp-2', 'w-1'), marks);
  const settings = nodes.map((given) => new Map(Object.entries(given).map(([node, own]) => [node, new Set(own)])));
  const lists = { applied: settings, found: settings, unconfirmed: settings.filter(({ size }) => size > 0) };
  await fc.assert(
    fc.property(fc.record(lists, { requiredKeys: ['applied', 'found'] }), (record) => {
      expect(readApplied(writeApplied(record))).toEqual(record);
    }),
  );
});
