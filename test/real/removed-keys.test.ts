/** A removed key, with every earlier version of the files, opens no value that was written after its removal. The real sops is the witness. */
import { execFileSync, spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import * as fc from 'fast-check';
import { describe, expect, onTestFinished, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { systemRandom } from '../../src/base/system.ts';
import { decryptAge, generateIdentity } from '../../src/secrets/age.ts';
import { parseBundle } from '../../src/secrets/bundle.ts';
import { rewriteBundle } from '../../src/secrets/rewrite-bundle.ts';
import { additionalDataFor, decryptText } from '../../src/secrets/sops/cipher.ts';
import { writtenObjects } from '../../src/secrets/written-values.ts';
import { real } from '../support/real.ts';
import { secretsProject, type SecretsProject } from '../support/secrets-project.ts';

type Person = Awaited<ReturnType<typeof generateIdentity>>;

const program = real('sops');
const own = await generateIdentity();
const kim = await generateIdentity();
const lee = await generateIdentity();
const FILES = {
  'bundle.yaml': readFileSync('test/fixtures/secrets/d-contract-1.14.yaml', 'utf8'),
  'app.yaml': 'kind: Secret\nstringData:\n  # a note\n  a: first\n',
};
const keysOf = (people: readonly Person[]): readonly string[] => [own, ...people].map(({ recipient }) => recipient);
const rules = (people: readonly Person[], more = {}) => ({
  '.sops.yaml': stringify({ creation_rules: [{ age: keysOf(people).join(), ...more }] }),
});

const step = fc.record({
  file: fc.constantFrom('bundle.yaml', 'app.yaml'),
  action: fc.constantFrom('write', 'write', 'write', 'rule', 'recipients', 'rotate', 'keep-data-key'),
  people: fc.subarray([kim, lee]),
});
type Step = typeof step extends fc.Arbitrary<infer One> ? One : never;

interface Version {
  readonly file: string;
  readonly text: string;
  readonly people: readonly Person[];
  /** The value that this version has added. */
  readonly written?: string;
}

/** Nobody returns to a file, since that would show them its values by right. */
async function play(project: SecretsProject, steps: readonly Step[]): Promise<readonly Version[]> {
  const { ichor, clone, read } = project;
  clone.write({ ...FILES, ...rules([kim, lee]) });
  const versions: Version[] = [];

  for (const file of Object.keys(FILES)) {
    await ichor(`secrets encrypt ${file}`);
    versions.push({ file, text: read(file), people: [kim, lee] });
  }

  for (const [index, { file, action, people: wanted }] of steps.entries()) {
    const before = versions.findLast((one) => one.file === file)?.people ?? [];
    const people = action === 'write' ? before : before.filter((one) => wanted.includes(one));
    const written = `canary.${String(index).padStart(16, '0')}`;

    if (action === 'write') await write(project, file, written);
    else if (action === 'keep-data-key') clone.write({ [file]: withoutOthers(read(file), people) });
    else if (action === 'rule') {
      clone.write(rules(people));
      await ichor(`secrets recipients ${file}`);
    } else await ichor(`secrets ${action} ${file} --age ${keysOf(people).join(' --age ')}`);

    versions.push({ file, text: read(file), people, ...(action === 'write' && { written }) });
  }

  return versions;
}

/** The bundle is written as by `ichor rotate`. */
async function write({ ichor, clone }: SecretsProject, file: string, token: string): Promise<unknown> {
  if (file === 'app.yaml')
    return ichor(`secrets set ${file} stringData.k${Number(token.at(-1)) % 2}`, { stdin: token });

  const before = parseBundle(await ichor(`secrets decrypt ${file}`));
  const target = { path: join(clone.folder, file), now: new Date(), random: systemRandom };

  return rewriteBundle({ ...target, identities: async () => ({ keys: [own.identity], looked: [] }) }, before, {
    ...before,
    trustdinfo: { token },
  });
}

/** A removal as `sops updatekeys` and Ichor 0.6.0 make it. */
function withoutOthers(text: string, people: readonly Person[]): string {
  return text.replaceAll(/ +- enc:[^]*?recipient: (\w+)\n/g, (entry, key: string) =>
    keysOf(people).includes(key) ? entry : '',
  );
}

/** Tries each data key that the person can unwrap on each value of each version. */
async function readableBy({ identity }: Person, versions: readonly Version[]): Promise<ReadonlySet<string>> {
  const wrapped = new Set(
    versions.flatMap(({ text }): string[] => parse(text).sops.age.map(({ enc }: { enc: string }) => enc)),
  );
  const keys = (await Promise.all([...wrapped].map((enc) => decryptAge(Buffer.from(enc), [identity])))).filter(
    (key) => key !== undefined,
  );
  const values = versions.flatMap(({ text }) => writtenObjects(text)).flatMap((object) => object.values);

  return new Set(
    keys.flatMap((key) =>
      values.map(({ text, path }) => decryptText(text, key, additionalDataFor(path))?.text ?? text),
    ),
  );
}

test('after any sequence of commands, a value opens for exactly those who were recipients when it was written', async () => {
  const project = secretsProject(own.identity, {});
  const property = fc.property(fc.array(step, { minLength: 4, maxLength: 8 }), async (steps) => {
    const versions = await play(project, steps);
    for (const person of [kim, lee]) {
      const readable = await readableBy(person, versions);
      for (const { written, people } of versions)
        if (written) expect(readable.has(written)).toBe(people.includes(person));
    }
  });
  await fc.assert(property, { numRuns: 20, seed: 1, endOnFailure: true });
}, 120_000);

describe.skipIf(program === undefined)('the real sops', () => {
  function shell({ clone }: SecretsProject, line: string, identity = own.identity): string {
    const env = {
      PATH: `${dirname(program ?? '')}:${process.env['PATH']}`,
      HOME: clone.folder,
      SOPS_AGE_KEY: identity,
    };
    return execFileSync('sh', ['-c', line], { cwd: clone.folder, env, encoding: 'utf8', stdio: 'pipe', input: 'y\n' });
  }

  /** What Kim reads of `later` with the wrapped keys of `earlier`. */
  function grafted(project: SecretsProject, earlier: string, later: string): string {
    const file = parse(later);
    project.clone.write({
      'both.json': JSON.stringify({ ...file, sops: { ...file.sops, age: parse(earlier).sops.age } }),
    });
    return shell(project, 'sops decrypt --ignore-mac both.json || true', kim.identity);
  }

  test.each(['rule', 'recipients', 'rotate', 'keep-data-key'] as const)(
    'opens no later value after a removal by %s',
    async (removal) => {
      const project = secretsProject(own.identity, {});
      for (const file of ['bundle.yaml', 'app.yaml'] as const) {
        const steps = (['write', removal, 'write'] as const).map((action) => ({ file, action, people: [lee] }));
        const [earlier = '', removed = '', later = ''] = (await play(project, steps)).slice(2).map(({ text }) => text);

        expect(grafted(project, earlier, removed).includes('canary')).toBe(removal === 'keep-data-key');
        expect(grafted(project, earlier, later)).toBe('');
        expect(shell(project, `sops decrypt ${file}`, lee.identity)).toContain('canary.0000000000000002');
      }
    },
  );

  test.each([
    ['a.json', '{"a": "canary", "b": [1, true, null, ""]}', {}],
    ['a.yaml', '# head\na: |\n  canary\n  two\nb:\n  # item\n  - 1.5\n  - ""\n', { mac_only_encrypted: true }],
    ['a.yaml', 'b: open\n# sops:enc\na: canary\n', { encrypted_comment_regex: 'sops:enc' }],
    ['a.yaml', 'a: canary\n---\nb: c\n', {}],
    ['a.env', 'A=canary\n', {}],
  ])('reads the same from its own %s with %j once the advised removal is done', async (file, plain, more) => {
    const project = secretsProject(own.identity, { [file]: plain, ...rules([kim], more) });
    const before = shell(project, `sops encrypt --in-place ${file} && sops decrypt ${file}`);
    expect(await project.ichor('secrets check .sops.yaml')).toContain('no problems found');

    project.clone.write(rules([], more));

    const [, isOurs, command = ''] = /run `(ichor )?(.*?)`/.exec(await project.ichor('secrets check .sops.yaml')) ?? [];
    if (isOurs) await project.ichor(command);
    else shell(project, command);

    expect(shell(project, `sops decrypt ${file}`)).toBe(before);
    expect(project.read(file)).not.toContain(kim.recipient);
  });

  test.skipIf(spawnSync('gpg', ['--version']).status !== 0)(
    'adds a PGP key and renews its data key, as Ichor advises',
    async () => {
      const project = secretsProject(own.identity, {});
      const { ichor, clone, read } = project;
      const follow = (said: string): string => shell(project, /`(sops .*?)`/.exec(said)?.[1] ?? 'false');
      onTestFinished(() => void shell(project, 'gpgconf --kill all'));
      const listed = shell(
        project,
        'gpg --batch --passphrase "" --quick-generate-key test future-default && gpg --list-keys --with-colons',
      );
      clone.write(rules([kim], { pgp: /^fpr:+(\w+)/m.exec(listed)?.[1] }));

      follow(await ichor('secrets set a.yaml a'));
      const earlier = read('a.yaml');
      const said = await ichor('secrets set a.yaml a', { stdin: 'canary' });

      expect(said).toMatch(/^a.yaml: a set.\nwarning: a.yaml keeps its data key/);
      expect(shell(project, 'sops decrypt a.yaml', lee.identity)).toContain('canary');
      follow(said);
      expect(grafted(project, earlier, read('a.yaml'))).toBe('');
      expect(await ichor(`secrets recipients a.yaml --age ${own.recipient}`, { code: 1 })).toContain('.sops.yaml');
    },
  );

  test("keeps a hardware key's entry through a removal, which then warns", async () => {
    const project = secretsProject(own.identity, rules([kim, lee]));
    const { ichor, clone, read } = project;
    await ichor('secrets set a.yaml a');
    const hardware = { ...lee, recipient: 'age1yubikey1qwerty' };
    clone.write({ 'a.yaml': read('a.yaml').replace(lee.recipient, hardware.recipient), ...rules([hardware]) });

    for (const words of ['recipients a.yaml', 'set a.yaml b'])
      expect(await ichor(`secrets ${words}`)).toContain('sops rotate --in-place a.yaml');

    clone.write({ 'a.yaml': read('a.yaml').replace(hardware.recipient, lee.recipient) });
    expect(shell(project, 'sops decrypt a.yaml', lee.identity)).toContain('b: Canary');
  });
});
