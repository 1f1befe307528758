import { execFileSync } from 'node:child_process';
import { relative } from 'node:path';
import { expect, test } from 'vitest';
import type { TestSpecification, Vitest } from 'vitest/node';
import { root } from '../install.js';
import { chooseStages } from './sequence.ts';
import { STAGES } from './stages.ts';
import { gateList } from '../../test/support/gate.ts';
import { real } from '../../test/support/real.ts';
import { LongestFirst } from '../test-order.ts';

const output = (command: string, args: readonly string[], env: NodeJS.ProcessEnv = {}): string =>
  execFileSync(command, args, { cwd: root, encoding: 'utf8', env: { PATH: process.env['PATH'], ...env } });

/** Asks Vitest which files it would run. */
function filesOf(projects: readonly string[], env: NodeJS.ProcessEnv): readonly string[] {
  const args = ['node_modules/vitest/vitest.mjs', 'list', '--filesOnly', '--json'];
  const listed = output(process.execPath, [...args, ...projects.map((name) => `--project=${name}`)], env);
  return JSON.parse(listed).map(({ file }: { file: string }) => relative(root, file));
}

const projectsOf = (option: string): readonly string[] =>
  chooseStages(STAGES, [option])?.chosen.flatMap((stage) => stage.projects ?? []) ?? [];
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

test.each([2, 6, 8])('%i shards have each test file once', async (count) => {
  const files = ALL.map((file) => ({ moduleId: `${root}/${file}` }) as TestSpecification);
  const shard = (_: unknown, index: number) =>
    new LongestFirst({ config: { root, shard: { index: index + 1, count } } } as Vitest).shard(files);

  const run = (await Promise.all(Array.from({ length: count }, shard))).flat();

  expect(run).toHaveLength(files.length);
  expect(new Set(run).size).toBe(files.length);
});
