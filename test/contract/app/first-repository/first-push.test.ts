/** Runs the Git commands that `ichor init --repo` prints, and looks at what the server has then. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { parseBundle } from '../../../../src/secrets/bundle.ts';
import { secretValuesOf } from '../../../../src/secrets/redact.ts';
import { CommandFolder, runInProcess } from '../../../support/cli-in-process.ts';
import { fileOf } from '../../../support/cluster-shape.ts';
import { generateIdentity } from '../../../../src/secrets/age.ts';

const URL = 'https://git.example/me/ops';
const CANARY = 'q7x2-k9v4-canary';
const BUNDLE = readFileSync('test/fixtures/secrets/d-contract-1.14.yaml', 'utf8');
const FILES = {
  'cluster.yaml': `${fileOf({ controlPlanes: 1 })}extends: base.yaml
patches: ["@patches/a b.yaml", "@-A.yaml"]
variables: { A: { sops: "keys.sops.yaml#a" } }
bootstrap: { releases: [{ name: own, namespace: default, chart: ./own }] }
gates: { ready: { command: [./ready.sh] } }
`,
  'base.yaml': 'scheduling: true\n',
  'patches/a b.yaml': 'machine: { env: { API_TOKEN: "${A}" } }\n',
  '-A.yaml': 'machine: { sysctls: { fs.file-max: "1000" } }\n',
  'own/Chart.yaml': 'name: own\nversion: 1.0.0\n',
  'ready.sh': '#!/bin/sh\n',
  'secrets.yaml': BUNDLE,
  'notes.txt': CANARY,
};
const INIT = 'git init -b main';
const ORIGIN = `${INIT} && git remote add origin ${URL}`;
const PRIVATE = `${INIT} && git remote add origin https://git.example/me/private`;
const commit = (file: string): string => `git add ${file} && git commit -m old`;

/** Git reaches a bare repository in place of the server, and may use no network. */
async function published(script: string, files: Readonly<Record<string, string>> = {}) {
  const home = new CommandFolder();
  onTestFinished(() => home.remove());
  const config = `[user]\nname = Test\nemail = test@example.org\n[url "${home.path('server')}"]\ninsteadOf = ${URL}\n`;

  for (const [name, text] of Object.entries({ ...FILES, ...files, '../.gitconfig': config })) {
    mkdirSync(dirname(home.path('ops', name)), { recursive: true });
    writeFileSync(home.path('ops', name), text, { mode: 0o700 });
  }

  const env = {
    HOME: home.path(),
    PATH: process.env['PATH'] ?? '',
    GIT_CONFIG_NOSYSTEM: '1',
    GIT_ALLOW_PROTOCOL: 'file',
  };
  const sh = (lines: string): string =>
    execFileSync('sh', ['-ec', lines], { cwd: home.path('ops'), env, encoding: 'utf8', stdio: 'pipe' });
  const ichor = async (words: string, folder = 'ops') => {
    const result = await runInProcess(words.split(' '), home.path(folder), env, { readStdin: async () => CANARY });
    expect(result.code, result.stdout + result.stderr).toBe(0);
    return result;
  };
  sh(`git init --bare -b main ../server; echo 'a: ${CANARY}' >keys.sops.yaml; ${script}`);
  await ichor(`secrets encrypt keys.sops.yaml --age ${(await generateIdentity()).recipient}`);

  const { stdout, stderr } = await ichor(`init --repo ${URL} --token-file -`);
  // A rule for an existing .sops.yaml is printed before the commands.
  sh(stdout.slice(stdout.search(/^ *git /m)));

  const objects = sh('git -C ../server cat-file --batch-all-objects --batch');
  const secrets = [CANARY, 'AGE-SECRET-KEY', ...secretValuesOf(parseBundle(BUNDLE))];
  expect(secrets.filter((secret) => (objects + stderr).includes(secret))).toEqual([]);
  return { sh, ichor, objects, said: stderr.replaceAll(/\s+/g, ' ') };
}

test.each([
  ['a folder without Git', 'true'],
  ['a clone with staged secrets', `${INIT} && git add secrets.yaml notes.txt`],
  ['a clone of the repository with a commit', `${ORIGIN} && ${commit('base.yaml')}`],
  ['a folder within a private repository', `cd .. && ${PRIVATE} && cp ops/notes.txt . && ${commit('notes.txt')}`],
])('from %s, the server gets no secret, and a new clone passes `check`', async (_, script) => {
  const { sh, ichor, said } = await published(script);

  sh(`git clone ${URL} ../new; ls ../new/keys.sops.yaml ../new/own/Chart.yaml`);

  expect((await ichor('check', 'new')).stdout).toBe((await ichor('check')).stdout);
  expect(said).toMatch(/do not commit secrets\.yaml, because it has .* in the clear/);
});

test.each([
  ['a clone of another repository', `${PRIVATE} && ${commit('secrets.yaml')}`, 'would publish its whole history'],
  ['a repository without a remote', `${INIT} && ${commit('notes.txt')}`, 'would publish its whole history'],
  [
    'a repository with the bundle and no remote',
    `${INIT} && ${commit('secrets.yaml')}`,
    'in the clear, in secrets.yaml',
  ],
  ['an empty clone of another repository', PRIVATE, 'is another repository'],
  [
    'a clone whose unpushed history has the bundle',
    `${ORIGIN} && ${commit('secrets.yaml')} && git rm --cached secrets.yaml && git commit -m gone`,
    'in the clear, in secrets.yaml',
  ],
])('from %s, nothing is pushed', async (_, script, reason) => {
  const { objects, said, sh } = await published(script);

  expect(objects).toBe('');
  expect(said).toContain(reason);
  expect(sh('git remote')).toMatch(/^(origin\n)?$/);
});

test('a patch that has a password, or that Git ignores, is left out and named', async () => {
  const login = `machine: { registries: { config: { r.example: { auth: { username: me, password: ${CANARY} } } } } }`;

  const { said } = await published(INIT, { '-A.yaml': login, '.gitignore': 'patches/' });

  expect(said).toMatch(/do not commit -A\.yaml, because it has \S+password in the clear/);
  expect(said).toContain('do not commit patches/a b.yaml, because Git ignores it');
});

test('an untracked .sops.yaml is published', async () => {
  const { sh } = await published(INIT, {
    '.sops.yaml': `creation_rules: [{ age: ${(await generateIdentity()).recipient} }]\n`,
  });

  expect(sh('git -C ../server ls-tree --name-only main').split('\n')).toContain('.sops.yaml');
});
