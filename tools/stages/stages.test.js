import { execFileSync } from 'node:child_process';
import { relative } from 'node:path';
import { expect, test } from 'vitest';
import { isSelected } from '../../test/support/selection.ts';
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

const ofCi = (selection) => ({ ICHOR_UNIT_PART: 'unit', ICHOR_SELECTION: selection });

test.each([
  ['--all', 'in one run', [{}], []],
  ['--ci', 'in an even and an odd selection', [ofCi('0'), ofCi('1')], [{ ICHOR_UNIT_PART: 'newcomer' }]],
])('`npm test -- %s` runs every test file of the repository %s', (option, _, runs, newcomers) => {
  const projects = chooseStages(STAGES, [option]).chosen.flatMap((stage) => stage.projects ?? []);
  const run = new Set([
    ...runs.flatMap((env) => filesOf(projects, { ...env, ICHOR_SCENARIOS: '{}' })),
    ...newcomers.flatMap((env) => filesOf(['quick'], env)),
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
