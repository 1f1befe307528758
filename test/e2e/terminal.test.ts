/** What a person sees on a real terminal (script(1) gives one), and that Ctrl-C is safe there at every stage. */
import { spawn, spawnSync } from 'node:child_process';
import { readdirSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { PROGRAM, Sandbox, startSimulator, type Simulator } from '../support/cli.ts';
import { homeCluster } from '../support/home-cluster.ts';
import { canMakeTerminal } from '../support/needs.ts';

describe.runIf(canMakeTerminal())('on a terminal', () => {
  const sandbox = new Sandbox();
  let simulator: Simulator;

  beforeAll(async () => {
    writeFileSync(sandbox.path('cluster.yaml'), homeCluster({ controlPlanes: 1 }));
    simulator = await startSimulator(sandbox, 'cluster.yaml', { speed: 60 });
    await sandbox.writeSecrets();
  });
  afterAll(async () => {
    await simulator.stop();
    sandbox.remove();
  });

  /** Types Ctrl-C, or another key, as soon as the text is on the screen. */
  function onTerminal(
    words: string,
    columns: number,
    until: string,
    key = '\u0003',
  ): Promise<{ screen: string; code: number | null }> {
    const command = `stty cols ${columns} rows 24; exec ${process.execPath} ${PROGRAM} ${words} --world ${simulator.world}`;
    const child = spawn('script', ['--quiet', '--return', '--command', command, '/dev/null'], {
      cwd: sandbox.folder,
      env: { ...sandbox.env, TERM: 'xterm', NO_COLOR: '1', SHELL: '/bin/sh' },
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    let screen = '';
    let isTyped = false;
    child.stdout.on('data', (part: Buffer) => {
      screen += part.toString();
      if (isTyped || !screen.includes(until)) return;
      isTyped = true;
      child.stdin.write(key);
    });

    return new Promise((resolve) => child.once('close', (code) => resolve({ screen, code })));
  }

  it('apply asks, and Ctrl-C at the question changes nothing and says how to go on', async () => {
    const { screen, code } = await onTerminal('apply', 80, 'Run this plan? [y/N]');

    expect(code, screen).toBe(130);
    expect(screen).toContain('Run the same command again');
    expect((await simulator.inspect()).calls['cp-1 ApplyConfiguration']).toBeUndefined();
  });

  it('Ctrl-D at the question is no', async () => {
    const { screen, code } = await onTerminal('apply', 80, 'Run this plan? [y/N]', '\u0004');

    expect(code, screen).toBe(4);
    expect(screen).toContain('the plan was not approved');
  });

  it.each(['send its machine', 'to be installed', 'bootstrap etcd'])(
    'Ctrl-C while it says "%s" stops with 130, on a terminal of 60 columns whose lines never wrap',
    async (stage) => {
      const { screen, code } = await onTerminal('apply --yes', 60, stage);

      const drawn = screen
        .split(/\r?\n/)
        .map(plain)
        .filter((line) => line.startsWith('● '));
      expect(code, screen).toBe(130);
      expect(screen).toContain('Run the same command again');
      expect(drawn.filter((line) => line.length >= 60)).toEqual([]);
    },
  );

  it('status --watch redraws in place, and Ctrl-C ends it without an error', async () => {
    const { screen, code } = await onTerminal('status --watch --interval 1', 120, '\u001b[2J');

    // The cluster is still coming up: at this moment a condition fails (3), or its machine restarts and does not answer (5).
    expect([0, 3, 5], screen).toContain(code);
    expect(screen).toContain('NODE');
    expect(screen).not.toContain('stopped by the user');
  });

  it('nothing that was stopped is in the way: the same command goes on to the end', () => {
    const result = spawnSync(process.execPath, [PROGRAM, 'apply', '--yes', '--world', simulator.world], {
      cwd: sandbox.folder,
      env: sandbox.env,
      encoding: 'utf8',
    });

    expect(result.status, result.stderr).toBe(0);
    expect(result.stderr).toContain('home is up');
    expect(readdirSync(sandbox.folder).filter((name) => name.startsWith('.'))).toEqual([]);
  });

  it.each([
    ['y', 4],
    ['home', 0],
  ])("destroy asks only for the cluster's name: the answer %s ends with %i", async (answer, exit) => {
    const { screen, code } = await onTerminal('destroy', 80, "Type the cluster's name", `${answer}\r`);

    expect(code, screen).toBe(exit);
    expect(screen).not.toContain('[y/N]');
  });
});

function plain(line: string): string {
  // eslint-disable-next-line no-control-regex
  return line.replaceAll(/\u001b\[[0-9;?]*[A-Za-z]/g, '');
}
