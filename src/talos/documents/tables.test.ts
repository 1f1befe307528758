import { expect, test } from 'vitest';
import { isBeyondTables, NEWEST, releaseWithTables, TALOS_MINORS } from '../../catalog/versions.ts';
import { documentTable, shapeOf } from './tables.ts';

test('every minor knows the legacy document and its own kinds', () => {
  const counts = TALOS_MINORS.map((minor) => documentTable(minor).kinds.size);

  expect(counts).toEqual([18, 37, 45, 90, 107]);
  for (const minor of TALOS_MINORS) expect(documentTable(minor).kinds.get('v1alpha1')?.root).toBe('v1alpha1.Config');
});

test('fields are in output order, with inlined fields expanded in place', () => {
  const table = documentTable('1.14');
  const keys = table.types.get('block.UserVolumeConfigV1Alpha1')?.fields.map((field) => field.key);

  expect(keys).toEqual([
    'apiVersion',
    'kind',
    'name',
    'volumeType',
    'provisioning',
    'filesystem',
    'encryption',
    'mount',
    'trim',
    'scrub',
  ]);
});

test('a type is followed through pointers, and merge rules and enumerations are kept', () => {
  const table = documentTable('1.13');
  const rule = table.types.get('network.RuleConfigV1Alpha1');
  const bond = table.types.get('network.BondConfigV1Alpha1')?.fields.find((field) => field.key === 'bondMode');

  expect(rule?.fields.find((field) => field.key === 'ingress')?.replace).toBe(true);
  expect(bond === undefined ? [] : shapeOf(table, bond.type)?.values).toContain('802.3ad');
  expect(table.types.get('v1alpha1.Unstructured')?.rest).toEqual({ kind: 'any' });
});

test('every type that a field names is in the table', () => {
  for (const minor of TALOS_MINORS) {
    const table = documentTable(minor);
    const names = new Set([...table.kinds.values()].map(({ root }) => root));

    for (const name of names) {
      const shape = table.types.get(name);
      expect(shape, name).toBeDefined();
      const types = [...(shape?.fields ?? []).map(({ type }) => type), shape?.element ?? [], shape?.rest ?? []].flat();
      for (const inner of types.flatMap(named)) names.add(inner);
    }
  }
});

test.each([
  ['v1.11.0', '1.11', false],
  ['v1.12', '1.12', false],
  ['v1.13.9', '1.13', false],
  ['v1.13.10', '1.13', true],
  ['1.14.1', '1.14', false],
  ['v1.14.10', '1.14', true],
  ['v1.15.0-alpha.0', '1.15', false],
  ['v2.0.0', NEWEST.minor, true],
])('%s uses the tables of %s (newer than the tables: %s)', (talos, minor, isBeyond) => {
  expect([releaseWithTables(talos).minor, isBeyondTables(talos)]).toEqual([minor, isBeyond]);
});

test.each(['v1.10.9', 'main'])('%s has no tables', (talos) => {
  expect(() => releaseWithTables(talos)).toThrow('is not a Talos version that Ichor writes configs for');
  expect(isBeyondTables(talos)).toBe(false);
});

function named(type: unknown): string[] {
  return [...JSON.stringify(type).matchAll(/"kind":"named","name":"([^"]+)"/g)].map((match) => match[1] ?? '');
}
