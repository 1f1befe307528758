import { readdirSync } from 'node:fs';
import { expect, test } from 'vitest';
import { seen, stepOf } from '../../../../test/support/step-table.ts';
import type { StepDefinition } from './step-kind.ts';

const files = readdirSync(new URL('.', import.meta.url)).filter((name) => !name.endsWith('.test.ts'));
const modules: object[] = await Promise.all(files.map((name) => import(`./${name}`)));
const kinds: StepDefinition[] = modules.flatMap(Object.values).filter((value) => value.among !== undefined);

test('there are kinds, and no two have the same name', () => {
  expect(kinds.length).toBeGreaterThan(40);
  expect(new Set(kinds.map(({ kind }) => kind)).size).toBe(kinds.length);
});

test.each(kinds)('$kind is not done while nothing is known of the cluster', (kind) => {
  expect(kind.judge(stepOf(kind, { part: 'kubelet' }), seen()).kind).not.toBe('done');
});
