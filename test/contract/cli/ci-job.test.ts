/** No CI job that Ichor exports or documents applies an old commit. */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { afterAll, expect, test } from 'vitest';
import { pullRequestWorkflow } from '../../../src/app/outdated/renovate.ts';
import { CommandFolder } from '../../support/cli-in-process.ts';
import { GitRepository } from '../../support/git-repository.ts';

const folder = new CommandFolder();
afterAll(() => folder.remove());

test("the guide's job applies a shallow clone only while the server confirms that it is the tip", () => {
  const script = /^git fetch[^`]*/m.exec(readFileSync('docs/guide/ci.md', 'utf8'))?.[0] ?? '';
  const origin = new GitRepository(folder.path('origin'));
  origin.commit({ 'cluster.yaml': 'a' });
  const job = new GitRepository(folder.path('job'), '--depth=1', `file://${origin.folder}`);
  const options = { cwd: job.folder, env: { PATH: process.env['PATH'] }, encoding: 'utf8' } as const;
  const run = () => spawnSync('sh', ['-c', `ichor() { echo "$@"; }\n${script}`], options);

  expect(run()).toMatchObject({ status: 0, stdout: 'apply --yes\n' });
  job.git('remote', 'set-url', 'origin', folder.path('gone'));
  expect(run()).toMatchObject({ status: 128, stdout: '' });

  job.git('remote', 'set-url', 'origin', origin.folder);
  origin.commit({ 'cluster.yaml': 'b' });
  expect(run()).toMatchObject({ status: 1, stdout: '' });
});

test('the exported workflow only checks and plans', () => {
  const commands = JSON.stringify(pullRequestWorkflow(['cluster.yaml'])).match(/\bichor \w+/g);

  expect(commands).toEqual(['ichor check', 'ichor plan']);
});

test("GitHub evaluates no part of a file's name", () => {
  const workflow = JSON.stringify(pullRequestWorkflow(['${{ github.actor }}.yaml']));

  expect(workflow).not.toContain('${{ github.actor');
  expect(workflow).toContain("ichor check --file '${{ '${{' }} github.actor }}.yaml'");
});
