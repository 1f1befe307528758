import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { createGitServer } from '../../../test/support/git-server.ts';
import { fetchRepository, readCheckout } from './repository.ts';
import { hasPrograms } from '../../../test/support/needs.ts';
import { gitToolOutput } from '../../base/git.ts';
import { runProgram } from '../../base/program.ts';

const folder = mkdtempSync(join(tmpdir(), 'ichor-test-git-'));
afterAll(() => rmSync(folder, { recursive: true }));

const temporary = join(folder, 'tmp');
mkdirSync(temporary);
const env = { ...process.env, HOME: folder, GIT_CONFIG_NOSYSTEM: '1' };

function git(...args: readonly string[]): string {
  const own = ['-c', 'user.name=t', '-c', 'user.email=t@example.org', '-c', 'init.defaultBranch=main'];
  return execFileSync('git', [...own, '-C', join(folder, 'ops'), ...args], { env, encoding: 'utf8' });
}

mkdirSync(join(folder, 'ops/apps'), { recursive: true });
git('init', '--quiet');
writeFileSync(join(folder, 'ops/apps/cilium.yaml'), 'version: 1\n');
writeFileSync(join(folder, 'ops/readme.md'), '');
symlinkSync('/etc/passwd', join(folder, 'ops/apps/link.yaml'));
git('add', '.');
git('commit', '--quiet', '--message', 'first');
git('tag', 'first');
writeFileSync(join(folder, 'ops/apps/cilium.yaml'), 'version: 2\n');
git('commit', '--quiet', '--all', '--message', 'second');
writeFileSync(join(folder, 'ops/apps/cilium.yaml'), 'version: 3\n');

const repo = `file://${folder}/ops`;
const signal = new AbortController().signal;

test('git fetches the committed content of a branch, a tag and the default branch', async () => {
  const read = async (revision: string): Promise<string | undefined> =>
    (await fetchRepository({ repo, revision, env }, signal)).get('apps/cilium.yaml');

  expect([await read('main'), await read('HEAD'), await read('first')]).toEqual([
    'version: 2\n',
    'version: 2\n',
    'version: 1\n',
  ]);
});

test('a checkout includes Chart.lock, which pins the version of a wrapped chart', async () => {
  mkdirSync(join(folder, 'chart'));
  for (const name of ['Chart.lock', 'flake.lock']) writeFileSync(join(folder, 'chart', name), 'dependencies: []\n');

  expect([...(await readCheckout(join(folder, 'chart'))).keys()]).toEqual(['Chart.lock']);
});

test('a checkout is read with its uncommitted changes, and symlinks are skipped', async () => {
  const files = await readCheckout(join(folder, 'ops'));
  expect([...files]).toEqual([['apps/cilium.yaml', 'version: 3\n']]);
  await expect(readCheckout(join(folder, 'none'))).rejects.toThrow(/the checkout .*none cannot be read/);
});

test("a failed fetch is reported with git's error message", async () => {
  await expect(fetchRepository({ repo, revision: 'missing', env }, signal)).rejects.toThrow(
    /git could not fetch file:.*\(missing\): fatal: .*missing/,
  );
});

async function serve(password: string): Promise<{ readonly port: number; close(): void }> {
  const server = createGitServer(folder, () => `home:${password}`);
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const address = server.address();
  return { port: typeof address === 'object' ? (address?.port ?? 0) : 0, close: () => server.close() };
}

test('the password is passed to git, and a wrong password never appears in the error', async () => {
  const server = await serve('s3cret');
  const order = { repo: `http://127.0.0.1:${server.port}/ops/.git`, revision: 'main', env, username: 'home' };

  try {
    const files = await fetchRepository({ ...order, password: 's3cret' }, signal);
    expect(files.get('apps/cilium.yaml')).toBe('version: 2\n');
    const refused = await fetchRepository({ ...order, password: 'wrong-one' }, signal).catch(String);
    expect(refused).toMatch(/git could not fetch http.*Authentication failed/);
    expect(refused).not.toContain('wrong-one');

    const inAddress = { ...order, repo: order.repo.replace('//', '//home:wrong-one@') };
    expect(await fetchRepository(inAddress, signal).catch(String)).not.toContain('wrong-one');
  } finally {
    server.close();
  }
});

test("in an isolated fetch, the user's own login does not hide a wrong password", async () => {
  const server = await serve('s3cret');
  const home = join(folder, 'home');
  mkdirSync(home);
  writeFileSync(join(home, '.gitconfig'), `[http]\nextraHeader = Authorization: Basic ${btoa('home:s3cret')}\n`);
  const order = {
    repo: `http://127.0.0.1:${server.port}/ops/.git`,
    revision: 'main',
    env: { PATH: process.env['PATH'], HOME: home },
    username: 'home',
    password: 'wrong-one',
  };

  try {
    expect((await fetchRepository(order, signal)).has('apps/cilium.yaml')).toBe(true);
    await expect(fetchRepository({ ...order, isIsolated: true }, signal)).rejects.toThrow('Authentication failed');
    const files = await fetchRepository({ ...order, isIsolated: true, password: 's3cret' }, signal);
    expect(files.has('apps/cilium.yaml')).toBe(true);
  } finally {
    server.close();
  }
});

/** A fake ssh. Logs its arguments and the keys that the agent offers, then serves the repository. */
const SSH = `#!/bin/sh
{ echo "$@"; ssh-add -L; } > "${folder}/ssh.log"
for last; do :; done
eval "$last"
`;

test.runIf(hasPrograms('ssh-keygen', 'ssh-agent', 'ssh-add'))(
  'an SSH key is supplied by a temporary agent, and is never written to disk',
  async () => {
    execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-C', 'ops', '-f', join(folder, 'key')]);
    writeFileSync(join(folder, 'ssh'), SSH, { mode: 0o755 });
    const sshKey = readFileSync(join(folder, 'key'), 'utf8');
    const order = {
      repo: `ssh://git@git.example${folder}/ops`,
      revision: 'main',
      sshKey,
      knownHosts: 'git.example ssh-ed25519 AAAA',
      env: { ...env, GIT_SSH_COMMAND: join(folder, 'ssh'), TMPDIR: temporary },
    };
    const files = await fetchRepository(order, signal);
    const log = readFileSync(join(folder, 'ssh.log'), 'utf8');

    expect(files.get('apps/cilium.yaml')).toBe('version: 2\n');
    expect(log).toContain(readFileSync(join(folder, 'key.pub'), 'utf8').trim());
    expect(log).toMatch(/BatchMode=yes.*UserKnownHostsFile=.*StrictHostKeyChecking=yes/);
    expect(readdirSync(temporary)).toEqual([]);
  },
);

test.each([
  ['Host key verification failed.\r\n', 'Host key verification failed.'],
  ['git@git.example: Permission denied (publickey).\r\n', 'git@git.example: Permission denied (publickey).'],
  ['Load key "k": bad permissions\r\nPermission denied.\r\n', 'Load key "k": bad permissions Permission denied.'],
  ['remote: ====\nremote:\nremote: No such project.\nremote:\nremote: ====\n', 'remote: No such project.'],
  ['', 'fatal: Could not read from remote repository.'],
])('when ssh fails with %j, the error names the cause', async (said, cause) => {
  const ssh = { SAID: said, GIT_SSH_COMMAND: 'printf %s "$SAID" >&2; false', GIT_SSH_VARIANT: 'ssh' };
  const order = { repo: 'ssh://git@git.example/ops', revision: 'main', env: { ...env, ...ssh } };

  await expect(fetchRepository(order, signal)).rejects.toThrow(`(main): ${cause}`);
});

test("a 403 comes with the server's reason", async () => {
  const input = 'remote: No access.\nfatal: The requested URL returned error: 403\n';

  const result = await runProgram('sh', ['-c', 'cat >&2; exit 128'], { env, input });

  expect(() => gitToolOutput('git', result)).toThrow('error: 403 (remote: No access.)');
});
