import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { systemRandom } from '../base/system.ts';
import { encryptAge, generateIdentity } from './age.ts';
import { type Identities } from './identities.ts';
import { decryptFile, encryptFile, rotateFile, setFileValue, updateRecipients } from './encrypted-file.ts';
import { checkPlaintextSecrets } from './plaintext.ts';
import { dataKeyOf, encryptSops, openSops, readBack } from './sops/file.ts';

let folder: string;
let alice: { readonly identity: string; readonly recipient: string };
let bob: { readonly identity: string; readonly recipient: string };
const at = { now: new Date('2026-03-01'), random: systemRandom };

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'ichor-encrypted-'));
  [alice, bob] = await Promise.all([generateIdentity(), generateIdentity()]);
});

afterEach(() => rmSync(folder, { recursive: true, force: true }));

describe('file encryption', () => {
  test('a value that was added by hand is never adopted, and the advice is to set it', async () => {
    const path = file('a.yaml', 'kind: Secret\nstringData:\n  a: one\n');
    const options = { path, recipients: [alice.recipient], identities: keysOf(alice), ...at };
    await encryptFile(options);
    const sealed = readFileSync(path, 'utf8');
    const text = sealed.replace('stringData:\n', '$&  b: hunter2\n');
    const advice = { hint: expect.stringMatching(/Undo that edit.*ichor secrets set/) };
    file('a.yaml', text);

    expect(checkPlaintextSecrets([{ path, text }])).toMatchObject([advice]);
    await expect(encryptFile(options)).rejects.toMatchObject(advice);

    file('a.yaml', sealed);
    await setFileValue(options, ['stringData', 'b'], 'hunter2');
    expect(checkPlaintextSecrets([{ path, text: readFileSync(path, 'utf8') }])).toEqual([]);
  });

  test('rotation keeps the recipients, although .sops.yaml differs', async () => {
    const path = file('keys.yaml', 'a: 1\n');
    await encryptFile({ path, recipients: [alice.recipient], identities: keysOf(alice), ...at });
    file('.sops.yaml', `creation_rules: [{ age: ${bob.recipient} }]\n`);

    const rotated = await rotateFile({ path, identities: keysOf(alice), ...at });

    expect(rotated).toEqual({ recipients: [alice.recipient], removed: [] });
  });

  test.each([
    ['keys.yaml', 'a: 1 # note\nb: two\n', 'sops'],
    ['kubeconfig', 'any text\n', 'age'],
  ] as const)('%s is encrypted in place, rotated and decrypted', async (name, text, form) => {
    const path = file(name, text);

    const encrypted = await encryptFile({ path, recipients: [alice.recipient], identities: keysOf(alice), ...at });
    const first = readFileSync(path, 'utf8');
    await rotateFile({ path, recipients: [bob.recipient], identities: keysOf(alice), ...at });

    expect(encrypted).toMatchObject({ path, form, recipients: [alice.recipient] });
    expect(first).toMatch(/BEGIN AGE ENCRYPTED FILE/);
    expect(statSync(path).mode & 0o777).toBe(0o600);
    expect(new TextDecoder().decode(await decryptFile(path, keysOf(bob)))).toBe(text);
    await expect(decryptFile(path, keysOf(alice))).rejects.toMatchObject({ code: 'secret-unavailable' });
    await expect(
      encryptFile({ path, recipients: [alice.recipient], identities: keysOf(alice), ...at }),
    ).rejects.toThrow('already encrypted');
  });

  test.each([
    ['an end marker', 'a: one\n...\n'],
    ['an indented map', '  a: one\n'],
  ])('a file with %s would not open again, so it is left as it is, also if it is for others', async (_, text) => {
    const path = file('keys.yaml', text);

    await expect(encryptFile({ path, recipients: [bob.recipient], identities: keysOf(alice), ...at })).rejects.toThrow(
      'would not open again',
    );
    expect(readFileSync(path, 'utf8')).toBe(text);
  });

  test('a file with a comment above its start marker opens again', async () => {
    const text = '# A note.\n---\na: one\n';
    const path = file('keys.yaml', text);

    await encryptFile({ path, recipients: [alice.recipient], identities: keysOf(alice), ...at });

    expect(new TextDecoder().decode(await decryptFile(path, keysOf(alice)))).toBe(text);
  });

  test.each(['app.sops.env', '.env', 'app.sops.json'])(
    '%s is refused, but one that 0.7.0 wrote still works',
    async (name) => {
      const path = file(name, 'A=one\n');
      const options = { path, recipients: [alice.recipient], identities: keysOf(alice), ...at };

      await expect(encryptFile(options)).rejects.toMatchObject({ hint: expect.stringContaining('sops encrypt') });

      writeFileSync(path, await encryptAge('A=one\n', { recipients: [alice.recipient], armor: true }));
      await rotateFile(options);

      expect(new TextDecoder().decode(await decryptFile(path, keysOf(alice)))).toBe('A=one\n');
      expect(checkPlaintextSecrets([{ path, text: readFileSync(path, 'utf8') }])).toEqual([]);
    },
  );

  test('no YAML is encrypted under the name of another format', async () => {
    const encrypted = encryptSops('a: one\n', { recipients: [alice.recipient] }, { file: 'secrets.sops.json', ...at });

    await expect(encrypted).rejects.toMatchObject({ hint: expect.stringContaining('.sops.yaml') });
  });

  test('the read-back rejects bytes whose keys are not those that were tried', async () => {
    const recipients = [alice.recipient, bob.recipient];
    const text = await encryptSops('a: one\n', { recipients }, { file: 'a.yaml', ...at });
    const key = dataKeyOf(await openSops(text, 'a.yaml', await keysOf(alice)()));

    await expect(readBack(text, key, 'a.yaml')).resolves.toBe(text);
    await expect(readBack(text.replace(bob.recipient, 'null'), key, 'a.yaml')).rejects.toThrow('other keys');
  });

  test('binary content stays binary', async () => {
    const path = join(folder, 'sealing.key');
    const content = Uint8Array.of(0, 255, 254, 1);
    writeFileSync(path, content);

    await encryptFile({ path, recipients: [alice.recipient], identities: keysOf(alice), ...at });

    expect(await decryptFile(path, keysOf(alice))).toEqual(content);
  });

  test('recipients are updated from .sops.yaml, and the result shows whether they changed', async () => {
    const path = file('keys.yaml', 'a: 1\n');
    file('.sops.yaml', `creation_rules: [{ age: ${alice.recipient} }]\n`);
    await encryptFile({ path, identities: keysOf(alice), ...at });
    const options = { path, identities: keysOf(alice), ...at };

    expect(await updateRecipients(options)).toBeUndefined();
    file('.sops.yaml', `creation_rules: [{ age: "${alice.recipient}, ${bob.recipient}" }]\n`);
    expect(await updateRecipients(options)).toMatchObject({ removed: [] });

    expect(new TextDecoder().decode(await decryptFile(path, keysOf(bob)))).toBe('a: 1\n');
  });

  test('a single value can be set', async () => {
    const path = file('keys.yaml', '# head\na: 1\n');
    await encryptFile({ path, recipients: [alice.recipient], identities: keysOf(alice), ...at });

    await setFileValue({ path, identities: keysOf(alice), ...at }, ['b', 'c'], 'x');

    expect(new TextDecoder().decode(await decryptFile(path, keysOf(alice)))).toBe('# head\na: 1\nb:\n    c: x\n');
  });

  test('no value is lost when several commands set values concurrently', async () => {
    const path = file('keys.yaml', 'a: 1\n');
    await encryptFile({ path, recipients: [alice.recipient], identities: keysOf(alice), ...at });
    const keys = ['b', 'c', 'd', 'e'];

    await Promise.all(keys.map((key) => setFileValue({ path, identities: keysOf(alice), ...at }, [key], 'x')));

    const text = new TextDecoder().decode(await decryptFile(path, keysOf(alice)));
    expect(text.trim().split('\n').toSorted()).toEqual(['a: 1', 'b: x', 'c: x', 'd: x', 'e: x']);
    expect(readdirSync(folder)).toEqual(['keys.yaml']);
  });

  test('a file is left unchanged if there are no recipients', async () => {
    const path = file('keys.yaml', 'a: 1\n');

    await expect(encryptFile({ path, identities: keysOf(alice), ...at })).rejects.toMatchObject({
      code: 'secret-unavailable',
    });
    await expect(decryptFile(path, keysOf(alice))).rejects.toThrow('not encrypted');
    expect(readFileSync(path, 'utf8')).toBe('a: 1\n');
  });
});

function file(name: string, text: string): string {
  const path = join(folder, name);
  writeFileSync(path, text);
  return path;
}

function keysOf(person: { readonly identity: string }): () => Promise<Identities> {
  return async () => ({ keys: [person.identity], looked: [] });
}
