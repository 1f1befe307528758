/** A fresh clone of a cluster's repository, with the built program. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { afterAll, describe, expect, it } from 'vitest';
import { generateIdentity } from '../../src/secrets/age.ts';
import { Sandbox, startSimulator } from '../support/cli.ts';
import { homeCluster } from '../support/home-cluster.ts';

describe('a fresh clone', () => {
  const sandbox = new Sandbox();
  afterAll(() => sandbox.remove());

  it('a clone and the age key are enough to plan; a plan that was made before the file was edited is refused, and the next one is rendered again', async () => {
    const { identity, recipient } = await generateIdentity();
    const key = { SOPS_AGE_KEY: identity };
    mkdirSync(sandbox.path('repo'));
    mkdirSync(sandbox.path('home'));
    const git = (folder: string, ...args: readonly string[]): void =>
      void execFileSync('git', ['-c', 'user.name=test', '-c', 'user.email=test@example.org', ...args], {
        cwd: sandbox.path(folder),
        stdio: 'ignore',
      });
    writeFileSync(
      sandbox.path('repo', 'cluster.yaml'),
      homeCluster({ controlPlanes: 1, secrets: 'secrets.sops.yaml' }),
    );
    await sandbox.run(['secrets', 'generate', '--age', recipient, '--to', 'repo/secrets.sops.yaml']);
    git('repo', 'init');
    git('repo', 'add', '.');
    git('repo', 'commit', '-m', 'cluster');
    git('.', 'clone', 'repo', 'clone');
    const simulator = await startSimulator(sandbox, 'clone/cluster.yaml', { speed: 60 });
    const withWorld = ['--file', 'clone/cluster.yaml', '--world', simulator.world];

    const plan = await sandbox.run(['plan', ...withWorld, '--out', 'plan.json'], key);
    writeFileSync(
      sandbox.path('clone', 'cluster.yaml'),
      homeCluster({
        controlPlanes: 1,
        secrets: 'secrets.sops.yaml',
        more: 'patches: [{ machine: { sysctls: { vm.swappiness: "10" } } }]\n',
      }),
    );
    const stale = await sandbox.run(['apply', ...withWorld, '--plan', 'plan.json'], key);
    const rendered = await sandbox.run(['render', '--file', 'clone/cluster.yaml'], key);
    const { calls } = await simulator.inspect();
    await simulator.stop();

    expect(plan.code, plan.stderr).toBe(2);
    expect(plan.stdout).toContain('cp-1');
    expect(stale.code).toBe(4);
    expect(stale.stderr).toContain('the file or the secrets have changed since');
    expect(rendered.stdout).toContain('vm.swappiness');
    expect(Object.keys(calls).filter((call) => /ApplyConfiguration|Bootstrap/.test(call))).toEqual([]);
  });
});
