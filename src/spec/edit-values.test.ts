import { expect, test } from 'vitest';
import { editValues } from './edit-values.ts';
import { SOUND, loadSound } from '../../test/support/cluster-file.ts';

test.each([
  ['true # yes', '{ version: 1.2.3 } # yes'],
  ['{}', '{ version: 1.2.3 }'],
  ['{ values: { a: b } }', '{ version: 1.2.3, values: { a: b } }'],
  ['# why\n      # mine\n      values: {}', '# why\n      version: 1.2.3\n      # mine\n      values: {}'],
  ["{ version: '1.0.0' }", "{ version: '1.2.3' }"],
  ['{ version: &v 1.0.0 }', '{ version: &v 1.2.3 }'],
])('a version is written into %j', async (before, after) => {
  const fileWith = (install: string): string => `${SOUND}features:\n  longhorn:\n    install: ${install}\n`;
  const keys = before.includes('version') ? [] : ['version'];
  const cluster = await loadSound(fileWith(before));
  const where = cluster.originOf(['features', 'longhorn', 'install', ...(keys.length === 0 ? ['version'] : [])])?.where;

  expect(where && editValues(fileWith(before), [{ where, keys, value: '1.2.3' }])).toBe(fileWith(after));
});
