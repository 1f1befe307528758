/** The built program with a file for an age plugin that asks for a PIN. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { expect, test } from 'vitest';
import { keyring, PLUGIN } from '../support/keyring.ts';
import { canMakeTerminal, hasPrograms } from '../support/needs.ts';
import { real } from '../support/real.ts';

const sops = real('sops') ?? '';

test.skipIf(sops === '' || !hasPrograms('gpg'))('without sops, the program names it and exits', () => {
  const { shell, env } = keyring(sops);
  shell(`echo 'a: canary' >a.yaml && sops encrypt --in-place --age ${PLUGIN.recipient} a.yaml`);
  const words = [process.env['ICHOR_E2E_CLI'] ?? '', 'secrets', 'decrypt', 'a.yaml'];
  const options = {
    cwd: env.GNUPGHOME,
    env: { ...env, PATH: '/nonexistent' },
    timeout: 60_000,
    killSignal: 'SIGKILL',
  } as const;

  const { status, stderr } = spawnSync(process.execPath, words, options);

  expect(stderr.toString().replaceAll(/\s+/g, ' ')).toContain('sops is not installed');
  expect(status).toBe(1);
});

test.skipIf(sops === '' || !canMakeTerminal() || !hasPrograms('gpg')).each([
  ['123456', 0, 'a: canary'],
  ['654321', 1, 'wrong PIN'],
])('the PIN %s is asked for once, and ends with the exit code %i', async (pin, code, shown) => {
  const { shell, env } = keyring(sops);
  shell(`echo 'a: canary' >a.yaml && sops encrypt --in-place --age ${PLUGIN.recipient} a.yaml`);
  const command = `${process.execPath} ${process.env['ICHOR_E2E_CLI']} secrets decrypt a.yaml`;
  const child = spawn('script', ['-qec', command, '/dev/null'], {
    cwd: env.GNUPGHOME,
    env: { ...env, SOPS_AGE_KEY: PLUGIN.identity, SOFT_PIN: '123456' },
    timeout: 60_000,
  });
  let screen = '';
  child.stdout.setEncoding('utf8').on('data', (text: string) => {
    if (!screen.includes('PIN of the key') && (screen + text).includes('PIN of the key')) child.stdin.write(`${pin}\n`);
    screen += text;
  });

  expect((await once(child, 'close'))[0], screen).toBe(code);
  expect(screen.match(/PIN of the key/g)).toHaveLength(1);
  expect(screen.replaceAll(/\s+/g, ' ')).toContain(shown);
});
