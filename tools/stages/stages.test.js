import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { expect, test } from 'vitest';
import { inSelectedOrder, isSelected, runsWhileTimeLasts } from '../../test/support/selection.ts';
import { root } from '../install.js';
import { chooseStages } from './sequence.js';
import { STAGES } from './stages.js';
import { stagesOfUnitTest } from './unit-parts.ts';

const output = (command, args, env = {}) =>
  execFileSync(command, args, { cwd: root, encoding: 'utf8', env: { PATH: process.env.PATH, ...env } });

/** Asks Vitest which files it would run. */
function filesOf(projects, env) {
  const args = ['node_modules/vitest/vitest.mjs', 'list', '--filesOnly', '--json'];
  const listed = output(process.execPath, [...args, ...projects.map((name) => `--project=${name}`)], env);
  return JSON.parse(listed).map(({ file }) => relative(root, file));
}

test.each([
  ['--all', {}, []],
  ['--ci', { ICHOR_UNIT_PART: 'unit', ICHOR_SELECTION: '0' }, [{ ICHOR_UNIT_PART: 'newcomer' }]],
])('`npm test -- %s` has every test file of the repository', (option, env, newcomers) => {
  const projects = chooseStages(STAGES, [option]).chosen.flatMap((stage) => stage.projects ?? []);
  const run = new Set([
    ...filesOf(projects, { ...env, ICHOR_SCENARIOS: '{}' }),
    ...newcomers.flatMap((one) => filesOf(['quick'], one)),
  ]);

  const all = output('git', ['ls-files', '*.test.*', '*.spec.*']).trim().split('\n');

  expect(all.length).toBeGreaterThan(500);
  expect(all.filter((file) => !run.has(file))).toEqual([]);
});

test.each([
  ["import { parse } from 'yaml';", ['newcomer']],
  ["import fc from 'fast-check';", ['unit']],
  ["import { sampled } from '../../test/support/runs.ts';", ['unit']],
  ["import fc from 'fast-check';\nimport { createServer } from 'node:tls';", ['unit', 'newcomer']],
  ["import { needs } from '../test/support/needs.ts';", ['unit', 'newcomer']],
])('CI runs a unit test with %j in %j', (source, stages) => {
  expect(stagesOfUnitTest(source)).toEqual(stages);
});

test('a selection has one variant of each row, and six selections have all of them', () => {
  const variantsOf = (row, selection) =>
    [0, 1, 2, 3, 4, 5].filter((variant) => isSelected({ row, variant, variants: 6 }, selection));

  for (const row of [0, 1, 7, 31]) {
    expect(variantsOf(row, 'f704b8bb00')).toHaveLength(1);
    expect(['0', '1', '2', '3', '4', '5'].flatMap((one) => variantsOf(row, one)).toSorted()).toEqual([
      0, 1, 2, 3, 4, 5,
    ]);
    expect(variantsOf(row, '')).toHaveLength(6);
  }
});

test.each([
  ['test/contract/restore.test.ts', true],
  ['test/e2e/guides.test.ts', true],
  ['test/talos/simulated.test.ts', true],
  ['test/contract/mistaken-worker.test.ts', false],
  ['test/contract/earlier-examples.test.ts', false],
  ['test/conformance/render.test.ts', false],
  ['test/real/helm.test.ts', false],
  ['test/talos/requested.test.ts', false],
  ['src/spec/merge.test.ts', false],
])('the time limit holds for %s: %s', (file, isLimited) => {
  expect(runsWhileTimeLasts(join(root, file))).toBe(isLimited);
});

test('every item comes first in some selection', () => {
  const items = ['a', 'b', 'c', 'd'];
  const firsts = Array.from({ length: 40 }, (_, selection) => inSelectedOrder(items, String, String(selection))[0]);

  expect(new Set(firsts)).toEqual(new Set(items));
});

test('after the time limit a suite on the simulator is named and not run, and the others run', ({ onTestFinished }) => {
  const folder = mkdtempSync(join(tmpdir(), 'ichor-late-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const files = ['test/contract/restore.test.ts', 'tools/stages/sequence.test.js'];

  const env = { ICHOR_UNTIL: '0', ICHOR_LATE: join(folder, 'late'), NO_COLOR: '1' };
  const printed = output(process.execPath, ['node_modules/vitest/vitest.mjs', 'run', ...files], env);

  expect(printed).toMatch(/Test Files +1 passed \| 1 skipped/);
  expect(readFileSync(env.ICHOR_LATE, 'utf8')).toBe('not started\ttest/contract/restore.test.ts\n');
});
