import { execFileSync } from 'node:child_process';
import { relative } from 'node:path';
import { expect, test } from 'vitest';
import { root } from '../install.js';
import { chooseStages } from './sequence.js';
import { STAGES } from './stages.js';
import { gateList } from '../../test/support/gate.ts';
import { real } from '../../test/support/real.ts';

const output = (command, args, env = {}) =>
  execFileSync(command, args, { cwd: root, encoding: 'utf8', env: { PATH: process.env.PATH, ...env } });

/** Asks Vitest which files it would run. */
function filesOf(projects, env) {
  const args = ['node_modules/vitest/vitest.mjs', 'list', '--filesOnly', '--json'];
  const listed = output(process.execPath, [...args, ...projects.map((name) => `--project=${name}`)], env);
  return JSON.parse(listed).map(({ file }) => relative(root, file));
}

const projectsOf = (option) => chooseStages(STAGES, [option]).chosen.flatMap((stage) => stage.projects ?? []);
const ALL = output('git', ['ls-files', '*.test.*', '*.spec.*']).trim().split('\n');

test('`npm test -- --all` has every test file of the repository', () => {
  const run = filesOf(projectsOf('--all'), { ICHOR_SCENARIOS: '{}' });

  expect(ALL.length).toBeGreaterThan(500);
  expect(ALL.filter((file) => !run.includes(file))).toEqual([]);
});

test('the gate has every unit and contract file, the guides, real Talos and each file of its list', () => {
  const run = filesOf(projectsOf('--ci'), { ICHOR_SCENARIOS: '{}', ICHOR_GATE: '1' });
  const wanted = [
    ...ALL.filter((file) => /^(src|tools|test\/contract|test\/conformance)\//.test(file)),
    'test/e2e/guides.test.ts',
    'test/talos/requested.test.ts',
    ...gateList('e2e'),
    ...gateList('real'),
  ];

  expect(wanted.filter((file) => !run.includes(file))).toEqual([]);
});

test('the gate uses no Go program that it does not build, even if it is there', () => {
  const env = { ICHOR_REAL_REFNODE: process.execPath, ICHOR_REAL_CONTAINERD: process.execPath };
  const gate = { env: { ...env, ICHOR_GATE: '1' } };

  expect(real('refnode', { env })).toBe(process.execPath);
  expect(real('refnode', gate)).toBeUndefined();
  expect(real('containerd', gate)).toBe(process.execPath);
});
