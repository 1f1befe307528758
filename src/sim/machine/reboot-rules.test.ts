/** Checks the planner's table of change effects against Talos' own rule (up to 1.13) for which changes need a reboot. */
import { expect, test } from 'vitest';
import { documentTable, shapeOf, type DocumentTable, type TypeRef } from '../../talos/documents/tables.ts';
import { needsReboot } from './reboot-rules.ts';
import { effectOf } from '../../talos/settings/table.ts';

const AT_ONCE = ['live', 'restart', 'network'];

function fields(table: DocumentTable, type: TypeRef | undefined): readonly { key: string; type: TypeRef }[] {
  return type === undefined ? [] : (shapeOf(table, type)?.fields ?? []);
}

function configWith(path: string): string {
  const text = path.split('.').reduceRight<unknown>((inner, key) => ({ [key]: inner }), 'x');
  return JSON.stringify({ ...(text as object), version: 'v1alpha1' });
}

test.each(['1.11', '1.12', '1.13'] as const)(
  'Talos %s needs no reboot for any change that the effects table lists as immediate',
  (minor) => {
    const table = documentTable(minor);
    const root = table.types.get(table.kinds.get('v1alpha1')?.root ?? '')?.fields ?? [];
    const machine = fields(table, root.find(({ key }) => key === 'machine')?.type);
    const features = fields(table, machine.find(({ key }) => key === 'features')?.type);
    const paths = [
      ...machine.filter(({ key }) => key !== 'features').map(({ key }) => `machine.${key}`),
      ...features.map(({ key }) => `machine.features.${key}`),
    ];

    const refused = paths.filter((path) => needsReboot('version: v1alpha1\n', configWith(path)));
    const promised = paths.filter((path) =>
      AT_ONCE.includes(effectOf({ document: 'v1alpha1', path, change: 'changed' }, minor).kind),
    );

    expect(refused.length).toBeGreaterThan(5);
    expect(promised.filter((path) => refused.includes(path))).toEqual([]);
  },
);
