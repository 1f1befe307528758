/** The first `apply` on used machines, on a real terminal (script(1) gives one). */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { PROGRAM, Sandbox, startSimulator } from '../support/cli.ts';
import { homeCluster } from '../support/home-cluster.ts';
import { canMakeTerminal } from '../support/needs.ts';

it.runIf(canMakeTerminal())('one question covers three Windows disks, and the plan', async () => {
  const sandbox = new Sandbox();
  writeFileSync(sandbox.path('cluster.yaml'), homeCluster());
  const args = ['cp-1', 'cp-2', 'cp-3'].flatMap((node) => ['--holds', `${node}=windows`]);
  const simulator = await startSimulator(sandbox, 'cluster.yaml', { speed: 60, args });
  onTestFinished(async () => {
    await simulator.stop();
    sandbox.remove();
  });
  await sandbox.writeSecrets();

  /** Answers every question alike, and stops the run once it has begun. */
  async function apply(answer: string): Promise<{ screen: string; questions: readonly string[]; code: unknown }> {
    const command = `stty cols 100 rows 24; exec ${process.execPath} ${PROGRAM} apply --world ${simulator.world}`;
    const child = spawn('script', ['--quiet', '--return', '--command', command, '/dev/null'], {
      cwd: sandbox.folder,
      env: { ...sandbox.env, TERM: 'xterm', NO_COLOR: '1', SHELL: '/bin/sh' },
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    const questions: string[] = [];
    let screen = '';
    let isStopped = false;
    child.stdout.on('data', (part: Buffer) => {
      screen += part.toString();
      for (const question of (screen.match(/(?:Erase|Allow|Run) [^?\n]*\?(?= \[y\/N\])/g) ?? []).slice(
        questions.length,
      )) {
        questions.push(question);
        child.stdin.write(`${answer}\r`);
      }

      if (isStopped || !screen.includes('● ')) return;

      isStopped = true;
      child.stdin.write('\u0003');
    });
    const [code]: unknown[] = await once(child, 'close');

    return { screen, questions, code };
  }

  const questions = ['Erase the install disks of cp-1 cp-2 cp-3 and create the cluster?'];

  expect(await apply('n')).toMatchObject({ questions, code: 4 });
  expect((await simulator.inspect()).calls['cp-1 ApplyConfiguration']).toBeUndefined();

  const agreed = await apply('y');
  expect(agreed).toMatchObject({ questions, code: 130 });
  expect(agreed.screen).toMatch(/cp-1 cp-2 cp-3 +Windows/);
  expect(agreed.screen).not.toContain('--confirm');
});
