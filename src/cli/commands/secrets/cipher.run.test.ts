/** A cluster's first secret variable takes one command. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { Encrypter } from 'age-encryption';
import { expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import { checked } from '../../../../test/support/checked.ts';
import { CommandFolder, runInProcess, silentContext } from '../../../../test/support/cli-in-process.ts';
import { loadSound, SOUND } from '../../../../test/support/cluster-file.ts';
import { generateIdentity } from '../../../secrets/age.ts';
import { addonSources } from '../../../app/runs/addon-sources.ts';

/** A folder as `init --discover` leaves it: an encrypted bundle, and no `.sops.yaml`. */
async function initialised() {
  const folder = new CommandFolder();
  onTestFinished(() => folder.remove());
  const { identity, recipient } = await generateIdentity();
  const env = { HOME: folder.path(), SOPS_AGE_KEY: identity };
  const ichor = (line: string, stdin = '') =>
    runInProcess(line.split(' '), folder.path(), env, { readStdin: async () => stdin });
  writeFileSync(folder.path('cluster.yaml'), `${SOUND}secrets: bundle.sops.yaml\n`);
  writeFileSync(folder.path('bundle.sops.yaml'), 'a: b\n');
  await ichor(`secrets encrypt bundle.sops.yaml --age ${recipient}`);

  return { folder, ichor, recipient, env };
}

test.each(['hunter2-canary', '0123', 'first: line\n# second'])(
  '`secrets set` creates a missing file for the keys of the bundle, with the value %j',
  async (value) => {
    const { folder, ichor, recipient } = await initialised();

    const created = await ichor('secrets set vars.sops.yaml registry.token', value);
    const added = await ichor('secrets set vars.sops.yaml registry.user', 'anna');

    expect([created.code, added.code], created.stderr + added.stderr).toEqual([0, 0]);
    expect(created.stderr).toContain(recipient);
    expect(readFileSync(folder.path('vars.sops.yaml'), 'utf8')).toMatch(/^registry:\n +token: ENC\[/);
    expect(parse((await ichor('secrets decrypt vars.sops.yaml')).stdout)).toEqual({
      registry: { token: value, user: 'anna' },
    });
  },
);

test('`secrets encrypt` uses the keys of the bundle, unless there is a .sops.yaml', async () => {
  const { folder, ichor, recipient } = await initialised();
  const other = await generateIdentity();
  for (const name of ['one.yaml', 'two.yaml']) writeFileSync(folder.path(name), 'a: b\n');

  const one = await ichor('secrets encrypt one.yaml');
  writeFileSync(folder.path('.sops.yaml'), `creation_rules: [{ age: ${other.recipient} }]\n`);
  const two = await ichor('secrets encrypt two.yaml');

  expect(one.stderr).toContain(`encrypted (sops) for ${recipient}.`);
  expect(two.stderr).toContain(`encrypted (sops) for ${other.recipient}.`);
});

test('`secrets set` creates no file whose rule would leave the value in the clear', async () => {
  const { folder, ichor, recipient } = await initialised();
  writeFileSync(folder.path('.sops.yaml'), `creation_rules: [{ age: ${recipient}, encrypted_regex: ^data$ }]\n`);

  const { code, stderr } = await ichor('secrets set vars.sops.yaml token', 'hunter2');

  expect([code, stderr]).toEqual([4, expect.stringContaining('would leave token in the clear')]);
  expect(existsSync(folder.path('vars.sops.yaml'))).toBe(false);
});

test('`secrets decrypt` prints no binary file, but writes it unchanged', async () => {
  const { folder, ichor, recipient } = await initialised();
  const bytes = Buffer.from([0x1f, 0x8b, 0xff, 0x00, 0xfe]);
  const encrypter = new Encrypter();
  encrypter.addRecipient(recipient);
  writeFileSync(folder.path('data.age'), await encrypter.encrypt(bytes));

  const printed = await ichor('secrets decrypt data.age');
  const written = await ichor('secrets decrypt data.age --to data');

  expect(printed).toMatchObject({ code: 1, stdout: '', stderr: expect.stringContaining('--to FILE') });
  expect(written.code, written.stderr).toBe(0);
  expect(readFileSync(folder.path('data'))).toEqual(bytes);
});

test('the hint for a variable outside a patch says that only patches expand it', async () => {
  const findings = await checked('variables: { E: { env: E } }, annotations: { example.com/a: "${E}" }');

  expect(findings.find(({ rule }) => rule === 'unresolved-placeholder')).toMatchObject({
    message: expect.stringContaining('only patches expand variables'),
    hint: expect.stringContaining('`patches`'),
  });
});

test.each([
  ['canary \n', 'canary', /age1\w+\.\s*$/],
  ['canary ', 'canary ', /white space/],
  ['canary\nuser: me', 'refused', /warning: .*several lines/],
])('the Git token %j is stored as it is given, and Flux gets %j', async (value, sent, said) => {
  const { folder, ichor, env } = await initialised();
  const text = `${SOUND}secrets: bundle.sops.yaml
gitops: { flux: { repo: "https://git.example/ops", credentials: { username: git, password: { sops: "flux.sops.yaml#token" } } } }\n`;
  writeFileSync(folder.path('cluster.yaml'), text);

  const { stderr } = await ichor('secrets set flux.sops.yaml token', `${value}\n`);

  expect(stderr).toMatch(said);
  expect(parse((await ichor('secrets decrypt flux.sops.yaml')).stdout)).toEqual({ token: value });
  const sources = addonSources(silentContext(folder.path(), env).context, await loadSound(text));
  expect(await sources.secret({ kind: 'sops', path: 'flux.sops.yaml', key: 'token' }).catch(() => 'refused')).toBe(
    sent,
  );
});

test('`secrets set` refuses a value that is too large to be read again', async () => {
  const { folder, ichor } = await initialised();

  const result = await ichor('secrets set vars.sops.yaml token', 'a'.repeat(15_000_000));

  expect(result).toMatchObject({ code: 1, stderr: expect.stringContaining('larger than') });
  expect(existsSync(folder.path('vars.sops.yaml'))).toBe(false);
});
