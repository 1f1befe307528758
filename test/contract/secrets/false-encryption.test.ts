/** A file with a `sops` block whose secrets are readable: who notices it, and what must be rotated. */
import { readFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { systemRandom } from '../../../src/base/system.ts';
import { generateIdentity } from '../../../src/secrets/age.ts';
import { encryptSops } from '../../../src/secrets/sops/file.ts';
import { CommandFolder, runInProcess } from '../../support/cli-in-process.ts';
import { SOUND } from '../../support/cluster-file.ts';
import { GitRepository } from '../../support/git-repository.ts';

const own = await generateIdentity();
const other = await generateIdentity();
const BUNDLE = readFileSync('test/fixtures/secrets/d-contract-1.14.yaml', 'utf8');
const FLUX = '^(data|stringData)$';
const SECRET = 'kind: Secret\nmetadata:\n  name: db\nstringData:\n  a: hunter2\n';

function encrypted(value: string, plain = BUNDLE): Promise<string> {
  const context = { file: 'a', now: new Date(0), random: systemRandom };
  return encryptSops(plain, { recipients: [own.recipient], rule: { key: 'encrypted_regex', value } }, context);
}

function project(files: Readonly<Record<string, string>>) {
  const folder = new CommandFolder();
  onTestFinished(() => folder.remove());
  const clone = new GitRepository(folder.path());
  clone.write({ 'cluster.yaml': `${SOUND}secrets: secrets.yaml\n`, ...files });
  const env = { PATH: process.env['PATH'] ?? '', HOME: folder.path(), SOPS_AGE_KEY: own.identity };
  const ichor = async (words: string, code = 0, cwd = ''): Promise<string> => {
    const result = await runInProcess(words.split(' '), folder.path(cwd), env, { readStdin: async () => 'hunter2' });
    expect(result.code, result.stdout + result.stderr).toBe(code);
    return (result.stdout + result.stderr).replaceAll(/\s+/g, ' ');
  };

  return { clone, ichor, read: (name: string) => readFileSync(folder.path(name), 'utf8') };
}

test('a falsely encrypted bundle opens with a warning, until it is repaired', async () => {
  const { ichor } = project({ 'secrets.yaml': await encrypted(FLUX) });
  const readers = ['check', 'secrets check secrets.yaml', 'talosconfig --print'];

  for (const words of readers) expect(await ichor(words)).toMatch(/looks encrypted, but .*ichor secrets encrypt/);
  expect(await ichor('init --repo https://git.example/me/ops --public')).not.toMatch(
    /git add ((?!git ).)*secrets\.yaml/,
  );
  expect(await ichor('secrets encrypt secrets.yaml')).not.toMatch(/warning|notice/);

  for (const words of readers) expect(await ichor(words)).not.toContain('in the clear');
  expect(await ichor('secrets decrypt secrets.yaml')).toBe(BUNDLE.replaceAll(/\s+/g, ' '));
});

test.each([
  [FLUX, 'Run `ichor rotate all`.', 1],
  ['^(key|secrets|secret)$', 'Run `ichor rotate trustd-token`.', 0],
])('a bundle that was committed under the rule %s, and renamed, gets the advice: %s', async (rule, advice, code) => {
  const { ichor, clone } = project({});
  clone.commit({ 'old/bundle.yaml': await encrypted(rule) });
  clone.git('mv', 'old/bundle.yaml', 'secrets.yaml');

  expect(await ichor('secrets encrypt secrets.yaml')).toContain(advice);
  clone.commit();
  expect(await ichor('secrets check secrets.yaml', code)).toContain(advice);

  const rotated = readFileSync('test/fixtures/secrets/a-contract-1.11.yaml', 'utf8');
  clone.commit({ 'secrets.yaml': await encrypted('key|secret|token', rotated) });
  expect(await ichor('secrets check secrets.yaml')).toMatch(/None is a current secret of secrets.yaml.* 1 warning/);
});

test('the hook rejects a readable Secret from any folder, and its hint keeps the name readable', async () => {
  const { ichor, clone, read } = project({
    'db/plain.yaml': SECRET,
    'db/missed.yaml': await encrypted('^data$', SECRET),
    '.sops.yaml': `creation_rules: [{ age: ${own.recipient}, encrypted_regex: "${FLUX}" }]`,
  });
  clone.git('add', '.');

  await ichor('secrets check --staged', 1, 'db');
  const said = await ichor('secrets check --staged', 1);
  for (const [words] of said.matchAll(/secrets encrypt \S+/g)) await ichor(words);
  clone.git('add', '.');

  expect(said).not.toContain('hunter2');
  expect(await ichor('secrets check --staged')).toContain('no problems found');
  expect(read('db/missed.yaml')).toMatch(/name: db\nstringData:\n +a: ENC/);
});

test.each([
  'secrets generate --talos-version v1.6.0',
  'secrets encrypt plain.yaml',
  'secrets encrypt plain.txt',
  'secrets set new.yaml a',
  'secrets recipients a.yaml',
  'secrets rotate a.yaml --age KEY',
  'init --repo https://git.example/me/ops --public',
])('`%s` warns only if no key on this computer opens the result', async (words) => {
  for (const { recipient } of [own, other]) {
    const rules = `creation_rules: [{ age: ${recipient} }]`;
    const { ichor } = project({
      '.sops.yaml': rules,
      'plain.yaml': SECRET,
      'plain.txt': 'a',
      'a.yaml': await encrypted(FLUX, SECRET),
    });

    const said = await ichor(words.replace('KEY', recipient));

    expect(said.includes('warning: no key on this computer opens')).toBe(recipient === other.recipient);
  }
});

test.each([
  ['^name$', SECRET.replace('db', 'hidden-canary')],
  ['^spec$', `${SECRET}spec:\n  a: hidden-canary\n`],
  ['^a_unencrypted$', 'a_unencrypted: hidden-canary\npassword: hunter2\n'],
])('the repair of a file under the rule %s makes no encrypted value readable', async (rule, plain) => {
  const { ichor, read } = project({ 'a.yaml': await encrypted(rule, plain) });

  await ichor('secrets encrypt a.yaml');

  expect(read('a.yaml')).not.toMatch(/hidden-canary|hunter2/);
  expect(await ichor('secrets decrypt a.yaml')).toBe(plain.replaceAll(/\s+/g, ' '));
});
