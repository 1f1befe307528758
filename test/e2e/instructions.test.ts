/** `ichor export instructions` by the built program, in a repository as the operators have it: what it says is so, and nobody's text is lost. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Sandbox, type CliResult } from '../support/cli.ts';
import { homeCluster } from '../support/home-cluster.ts';

describe('ichor export instructions', () => {
  const sandbox = new Sandbox();
  const file = ['--file', 'iac/talos/cluster.yaml'];

  beforeAll(() => {
    mkdirSync(sandbox.path('.git'));
    mkdirSync(sandbox.path('iac', 'talos'), { recursive: true });
    writeFileSync(
      sandbox.path('iac', 'talos', 'cluster.yaml'),
      homeCluster({ more: 'image: { extensions: [iscsi-tools] }\n' }),
    );
  });

  afterAll(() => sandbox.remove());

  const write = (...args: readonly string[]): Promise<CliResult> =>
    sandbox.run(['export', 'instructions', ...file, ...args]);
  const read = (name: string): string => readFileSync(sandbox.path(name), 'utf8');

  it('says which paths it is about, what Talos is, what not to do, and what this cluster has', async () => {
    const { code, stdout, stderr } = await write();

    expect(code, stderr).toBe(0);
    for (const words of [
      'apply to `iac/talos/**`',
      'immutable and has no shell, no SSH',
      'only through the Talos API',
      'loaded at boot',
      'Never SSH',
      '`kubectl edit`',
      'requires an upgrade',
      '| cp-1, cp-2, cp-3 | control plane | iscsi-tools |',
    ])
      expect(stdout).toContain(words);
  });

  it('every command that it names is one', async () => {
    const { stdout } = await write();
    const commands = new Set(
      [...stdout.matchAll(/`ichor ([a-z ]+?)(?= --| \S+\.yaml|`)/g)].map(([, words = '']) => words),
    );

    expect([...commands].toSorted()).toEqual([
      'apply',
      'check',
      'export instructions',
      'logs',
      'plan',
      'rehearse',
      'render',
      'secrets check',
      'services',
      'status',
    ]);
    for (const command of commands)
      expect((await sandbox.run([...command.split(' '), '--help'])).stdout).toContain(`ichor ${command}`);
  });

  it.for([
    ['copilot', /^---\napplyTo: "iac\/talos\/\*\*"\n---\n/],
    ['cursor', /^---\ndescription: "Talos cluster home"\nglobs: iac\/talos\/\*\*\nalwaysApply: false\n---\n/],
  ] as const)('tells %s of the paths in its front matter', async ([reader, front]) => {
    expect((await write('--for', reader)).stdout).toMatch(front);
  });

  it('renews what it wrote, keeps what people wrote, and touches no file of theirs unless told to', async () => {
    writeFileSync(sandbox.path('AGENTS.md'), '# Ours\n');

    const refused = await write('--to', 'AGENTS.md');
    const untouched = read('AGENTS.md');
    await write('--to', 'AGENTS.md', '--append');
    writeFileSync(
      sandbox.path('AGENTS.md'),
      `${read('AGENTS.md').replace('Never SSH', 'Always SSH')}\nMore of ours.\n`,
    );
    const renewed = await write('--to', 'AGENTS.md');

    expect(refused.code).toBe(4);
    expect(untouched).toBe('# Ours\n');
    expect(renewed.code, renewed.stderr).toBe(0);
    expect(read('AGENTS.md')).toMatch(/^# Ours\n[^]*Never SSH[^]*\nMore of ours\.\n$/);
    expect(read('AGENTS.md').split('# Talos cluster')).toHaveLength(2);
  });
});
