import { expect, test } from 'vitest';
import { seen, stepOf } from '../../../../test/support/step-table.ts';
import { SUBJECTS } from '../../subjects.ts';

const kinds = Object.values(SUBJECTS).flat();

test('step kinds are registered, and their names are unique', () => {
  expect(kinds.length).toBeGreaterThan(40);
  expect(new Set(kinds.map(({ kind }) => kind)).size).toBe(kinds.length);
});

test.each(kinds)('$kind is not done while nothing is known of the cluster', (kind) => {
  expect(kind.judge(stepOf(kind, { part: 'kubelet' }), seen()).kind).not.toBe('done');
});
