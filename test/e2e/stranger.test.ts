import { spawnSync } from 'node:child_process';
import { readdirSync, writeFileSync, existsSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { PROGRAM, Sandbox } from '../support/cli.ts';
import { homeCluster } from '../support/home-cluster.ts';
import { canMakeTerminal, needs } from '../support/needs.ts';

describe('a stranger at the command line', () => {
  const sandbox = new Sandbox();
  const shell = (command: string, env: Readonly<Record<string, string>> = {}) =>
    spawnSync('bash', ['-c', `ichor() { ${process.execPath} ${PROGRAM} "$@"; }; ${command}`], {
      cwd: sandbox.folder,
      env: { ...sandbox.env, ...env },
      encoding: 'utf8',
    });

  beforeAll(() => {
    writeFileSync(sandbox.path('cluster.yaml'), homeCluster());
    const wrong = homeCluster().replaceAll('role: controlplane', 'role: controlplan');
    writeFileSync(sandbox.path('wrong.yaml'), wrong);
  });
  afterAll(() => sandbox.remove());

  it('says the same for `help plan` as for `plan --help`', async () => {
    const help = await sandbox.run(['help', 'plan']);
    const flag = await sandbox.run(['plan', '--help']);

    expect(help).toEqual(flag);
    expect(help.stdout).toContain('ichor plan');
    expect((await sandbox.run(['help'])).stdout).toEqual((await sandbox.run(['--help'])).stdout);
  });

  it('a reader that goes away changes no exit code and is no error', () => {
    const reading = shell('ichor check wrong.yaml | head -1; echo "${PIPESTATUS[0]}"');
    const listing = shell('ichor explain extensions | head -1; echo "${PIPESTATUS[0]}"');
    const both = shell('ichor check wrong.yaml 2>&1 | true; echo "${PIPESTATUS[0]}"');

    expect([reading.stdout.split('\n').at(-2), reading.stderr]).toEqual(['1', '']);
    expect([listing.stdout.split('\n').at(-2), listing.stderr]).toEqual(['0', '']);
    expect([both.stdout, both.stderr]).toEqual(['1\n', '']);
  });

  it('a rehearsal whose reader goes away stops and leaves nothing behind', () => {
    const before = readdirSync(sandbox.folder);

    const result = shell('ichor rehearse --output json 2>/dev/null | head -2 >/dev/null; echo "${PIPESTATUS[0]}"');

    expect(result.stdout).toBe('130\n');
    expect(readdirSync(sandbox.folder)).toEqual(before);
  });

  it.runIf(needs(existsSync('/dev/full'), 'needs /dev/full, which Linux has'))(
    'a file that cannot be written is named, and why',
    () => {
      const result = shell('ichor init --print > /dev/full');

      expect(result.status).toBe(1);
      expect(result.stderr).toContain('no space');
      expect(result.stderr).not.toContain('a defect');
    },
  );

  it.runIf(canMakeTerminal())('writes colours for a terminal only, and never with NO_COLOR', () => {
    const onTerminal = (env: Readonly<Record<string, string>>) =>
      spawnSync('script', ['-qec', `${process.execPath} ${PROGRAM} check wrong.yaml`, '/dev/null'], {
        cwd: sandbox.folder,
        env: { ...sandbox.env, TERM: 'xterm', SHELL: '/bin/sh', ...env },
        encoding: 'utf8',
      }).stdout;

    expect(onTerminal({})).toContain('\u001b[');
    expect(onTerminal({ NO_COLOR: '1' })).not.toContain('\u001b[');
    expect(onTerminal({ TERM: 'dumb' })).not.toContain('\u001b[');
    expect(shell('ichor check wrong.yaml').stdout).not.toContain('\u001b[');
  });
});
