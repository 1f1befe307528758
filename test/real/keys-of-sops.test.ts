/** Files for keys that only the real sops can use: PGP with GnuPG, an SSH key, an age plugin, key groups, and stand-ins for Vault and AWS KMS. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { generateIdentity } from '../../src/secrets/age.ts';
import { parseBundle } from '../../src/secrets/bundle.ts';
import { secretValuesOf } from '../../src/secrets/redact.ts';
import { keysOfFile } from '../../src/secrets/sops/key-names.ts';
import { runInProcess } from '../support/cli-in-process.ts';
import { GUIDE_CLUSTERS } from '../support/guide-clusters.ts';
import { keyring, PLUGIN } from '../support/keyring.ts';
import { hasPrograms } from '../support/needs.ts';
import { operatorShell } from '../support/operator-shell.ts';
import { real } from '../support/real.ts';
import { secretsProject } from '../support/secrets-project.ts';

const sops = real('sops') ?? '';
/** Before 3.13, sops writes empty lists of a key group as null. */
const olderSops = real('sops-3.10') ?? '';
const PROGRAMS: Readonly<Record<string, string>> = { '3.10': olderSops, '3.13': sops };
const own = await generateIdentity();
const other = await generateIdentity();
const BUNDLE = readFileSync('test/fixtures/secrets/d-contract-1.14.yaml', 'utf8');
const CLUSTER = GUIDE_CLUSTERS['one-node'];
const rules = (rule: object) => ({ '.sops.yaml': stringify({ creation_rules: [rule] }) });
let service = '';
type Ring = ReturnType<typeof keyring>;

/** Each gives a rule, and what the environment needs to open its files. */
const KINDS: Record<string, (ring: Ring) => { rule: object; env?: Record<string, string> }> = {
  pgp: (ring) => ({ rule: { pgp: ring.newPgpKey('kim') } }),
  'pgp beside a foreign age key': (ring) => ({ rule: { pgp: ring.newPgpKey('kim'), age: other.recipient } }),
  plugin: () => ({ rule: { age: PLUGIN.recipient }, env: { SOPS_AGE_KEY: PLUGIN.identity } }),
  ssh: (ring) => ({
    rule: { age: ring.shell('ssh-keygen -q -t ed25519 -N "" -C "" -f id && cat id.pub').trim() },
    env: { SOPS_AGE_SSH_PRIVATE_KEY_FILE: join(ring.env.GNUPGHOME, 'id') },
  }),
  vault: () => ({
    rule: { hc_vault_transit_uri: `${service}/v1/home/transit/keys/talos` },
    env: { VAULT_TOKEN: 'any' },
  }),
  kms: () => ({
    rule: {
      key_groups: [{ kms: [{ arn: 'arn:aws:kms:eu-west-1:111122223333:key/talos', context: { site: 'home' } }] }],
    },
    env: {
      AWS_ENDPOINT_URL: service,
      AWS_ACCESS_KEY_ID: 'a',
      AWS_SECRET_ACCESS_KEY: 'b',
      AWS_EC2_METADATA_DISABLED: 'true',
    },
  }),
  'two of three key groups': (ring) => ({
    rule: {
      shamir_threshold: 2,
      key_groups: [{ pgp: [ring.newPgpKey('kim')] }, { age: [own.recipient] }, { age: [other.recipient] }],
    },
    env: { SOPS_AGE_KEY: own.identity },
  }),
};

function projectOf(kind: string, files: Readonly<Record<string, string>> = {}, version = '3.13') {
  const ring = keyring(PROGRAMS[version] ?? '');
  const { rule, env: more } = KINDS[kind]?.(ring) ?? { rule: {} };
  const env = { ...ring.env, SOPS_AGE_KEY: '', ...more };
  const project = secretsProject('', { ...rules(rule), ...files });

  return {
    ...project,
    ring,
    env,
    ichor: (words: string, call: Parameters<typeof project.ichor>[1] = {}) =>
      project.ichor(words, { ...call, env: { ...env, ...call.env } }),
    shell: (command: string) => ring.shell(command, env, project.clone.folder),
  };
}

describe.skipIf(sops === '' || olderSops === '' || !hasPrograms('gpg', 'ssh-keygen'))(
  'keys that only sops can use',
  () => {
    beforeAll(async () => {
      const child = spawn(process.execPath, ['test/support/key-service.js']);
      service = `http://127.0.0.1:${String(await once(child.stdout, 'data'))}`;
      return () => void child.kill();
    });

    const cases = Object.keys(PROGRAMS).flatMap((version) =>
      Object.keys(KINDS).map((kind) => [kind, version] as const),
    );

    test.each(cases)('%s: files pass between Ichor and sops %s, and keep their recipients', async (kind, version) => {
      const { ichor, shell, read, ring } = projectOf(kind, { 'a.yaml': '# note\nfirst: canary-one\n' }, version);
      shell('sops encrypt --in-place a.yaml');
      const before = read('a.yaml');
      const keys = keysOfFile(read('a.yaml'))?.keys.toSorted();

      expect(await ichor('secrets decrypt a.yaml')).toBe('# note\nfirst: canary-one\n');
      expect(ring.takeOpenings()).toBe(1);

      // The variables would give sops other recipients.
      const env = { SOPS_AGE_RECIPIENTS: own.recipient, SOPS_CONFIG: '/none' };
      expect(await ichor('secrets set a.yaml second', { stdin: 'canary-two', env })).toBe('a.yaml: second set.\n');

      // The old version, and the new one before it replaces that.
      expect(ring.takeOpenings()).toBe(2);
      expect(parse(read('a.yaml')).first).not.toBe(parse(before).first);
      expect(await ichor('secrets rotate a.yaml')).not.toContain('warning');
      expect(await ichor('secrets set b.yaml new', { stdin: 'canary-new' })).not.toContain('warning');

      expect(shell('sops decrypt a.yaml')).toBe('# note\nfirst: canary-one\nsecond: canary-two\n');
      expect(shell('sops decrypt b.yaml')).toBe('new: canary-new\n');
      expect(await ichor('secrets decrypt a.yaml')).toContain('second: canary-two');
      expect(await ichor('secrets decrypt b.yaml')).toBe('new: canary-new\n');
      expect(read('a.yaml') + read('b.yaml')).not.toMatch(/: null$/m);

      for (const file of ['a.yaml', 'b.yaml']) expect(keysOfFile(read(file))?.keys.toSorted()).toEqual(keys);
      expect(parse(read('a.yaml')).sops.shamir_threshold).toBe(parse(before).sops.shamir_threshold);
      expect(parse(read('a.yaml')).sops.kms?.[0].context).toEqual(kind === 'kms' ? { site: 'home' } : undefined);
      expect(ring.exposed()).not.toMatch(/canary|AGE-SECRET-KEY/);
    });

    test.each(Object.keys(PROGRAMS))(
      'a key group with null, as 0.7.0 wrote it, opens with sops %s',
      async (version) => {
        const { ichor, shell, read, clone } = projectOf(
          'two of three key groups',
          { 'a.yaml': 'a: canary\n' },
          version,
        );
        shell('sops encrypt --in-place a.yaml');
        const file = parse(read('a.yaml'));
        file.sops.key_groups = file.sops.key_groups.map((group: object) => ({ ...group, hc_vault: null }));
        clone.write({ 'a.yaml': stringify(file, { version: '1.1', lineWidth: 0 }) });

        expect(await ichor('secrets decrypt a.yaml')).toBe('a: canary\n');
        await ichor('secrets rotate a.yaml');

        expect(read('a.yaml')).not.toContain('hc_vault');
        expect(shell('sops decrypt a.yaml')).toBe('a: canary\n');
      },
    );

    test.each([
      ['app.sops.env', 'PASSWORD=canary\n'],
      ['app.sops.json', '{ "password": "canary" }\n'],
    ])('%s is left to sops, and the hook accepts what sops makes of it', async (file, text) => {
      const { ichor, shell, read, clone } = projectOf('pgp', { [file]: text });
      const command = `sops encrypt --in-place ${file}`;
      clone.git('add', '.');

      expect(await ichor('secrets check --staged', { code: 1 })).toContain(command);
      expect(await ichor(`secrets encrypt ${file} --age ${own.recipient}`, { code: 1 })).toContain('sops encrypt');
      expect(read(file)).toBe(text);

      shell(command);
      clone.git('add', '.');
      const encrypted = read(file);

      expect(await ichor('secrets check --staged')).toContain('no problems found');
      expect(await ichor(`secrets encrypt ${file} --age ${own.recipient}`, { code: 1 })).toContain('already encrypted');
      expect(await ichor(`secrets set ${file} a`, { code: 1 })).toContain('sops edit');
      expect(read(file)).toBe(encrypted);
    });

    test('a dotenv file of sops is named as such, and fails the hook if its rule leaves a password readable', async () => {
      const { ichor, shell, clone } = projectOf('pgp', { 'a.sops.env': 'TOKEN=canary\nDB_PASS=canary\nPORT=80\n' });
      shell('sops encrypt --encrypted-regex TOKEN --in-place a.sops.env');
      clone.git('add', '.');

      for (const command of ['decrypt', 'rotate', 'recipients'])
        expect(await ichor(`secrets ${command} a.sops.env`, { code: 1 })).toContain('dotenv');
      expect(await ichor('secrets check --staged', { code: 1 })).toMatch(/holds DB_PASS in the clear.*\n1 error/s);
    });

    test('a file moves from age to PGP and back by its rule', async () => {
      const { ichor, shell, read, clone } = projectOf('pgp');
      const withPgp = read('.sops.yaml');
      const env = { SOPS_AGE_KEY: own.identity };
      clone.write(rules({ age: own.recipient }));
      await ichor('secrets set a.yaml a', { env, stdin: 'canary' });
      clone.write({ '.sops.yaml': withPgp });

      expect(await ichor('secrets recipients a.yaml', { env })).toContain('with a new data key');
      expect(read('a.yaml')).not.toContain(own.recipient);
      expect(shell('sops decrypt a.yaml')).toBe('a: canary\n');
      expect(await ichor(`secrets rotate a.yaml --age ${own.recipient}`, { code: 1 })).toContain(
        '--age cannot specify',
      );

      clone.write(rules({ age: own.recipient }));
      await ichor('secrets recipients a.yaml', { env });
      expect(await ichor('secrets decrypt a.yaml', { env: { ...env, PATH: '' } })).toBe('a: canary\n');
    });

    test('a missing program or a refused key is named, and nothing changes', async () => {
      const { ichor, shell, read, clone, ring } = projectOf('pgp', { 'clear.yaml': 'a: canary\n' });
      await ichor('secrets set a.yaml a');
      const before = read('a.yaml');
      const fingerprint = parse(read('.sops.yaml')).creation_rules[0].pgp;
      const commands = ['decrypt a.yaml', 'set a.yaml b', 'rotate a.yaml', 'encrypt clear.yaml', 'generate'];

      for (const words of commands)
        expect(await ichor(`secrets ${words}`, { code: 1, env: { PATH: '' } })).toMatch(
          new RegExp(`pgp:${fingerprint}.* sops is not installed`, 's'),
        );

      // The public half stays, so sops still encrypts for it.
      shell(`gpg --batch --yes --delete-secret-keys ${fingerprint}`);
      for (const words of commands) {
        ring.takeOpenings();
        expect((await ichor(`secrets ${words}`, { code: 1 })).replaceAll(/\s+/g, ' ')).toContain('No secret key');
        expect(ring.takeOpenings()).toBe(1);
      }

      expect([read('a.yaml'), read('clear.yaml')]).toEqual([before, 'a: canary\n']);
      expect(existsSync(join(clone.folder, 'secrets.sops.yaml'))).toBe(false);
    });

    test('an own age key beside PGP needs no program, and the kept data key is named', async () => {
      const { ichor, shell, read, clone, ring } = projectOf('pgp');
      clone.write(rules({ ...parse(read('.sops.yaml')).creation_rules[0], age: own.recipient }));
      const env = { SOPS_AGE_KEY: own.identity };
      await ichor('secrets set a.yaml a', { env });
      expect(ring.takeOpenings()).toBe(0);

      const bare = { env: { ...env, PATH: '' }, stdin: 'canary' };
      expect(await ichor('secrets set a.yaml a', bare)).toMatch(/keeps its data key.*sops is not installed/s);
      expect(await ichor('secrets set b.yaml a', bare)).toMatch(/the listed pgp:\w+ cannot decrypt it/);
      expect(shell('sops decrypt a.yaml')).toBe('a: canary\n');
    });

    test('new files and a first repository inherit the keys of the bundle', async () => {
      const files = { 'cluster.yaml': CLUSTER, 'secrets.sops.yaml': BUNDLE };
      const { ichor, shell, read, ring } = projectOf('pgp', files);
      shell('sops encrypt --in-place secrets.sops.yaml && rm .sops.yaml');

      expect(await ichor('secrets set a.sops.yaml a', { stdin: 'canary' })).not.toContain('warning');
      expect(await ichor('init --repo https://git.example/me/ops --public')).not.toContain('warning');

      expect(shell('sops decrypt a.sops.yaml')).toBe('a: canary\n');
      const flux = parse(shell('sops decrypt flux.sops.yaml')).ageKey;
      const app = 'kubernetes/apps/hello/secret.sops.yaml';
      expect(await ichor(`secrets decrypt ${app}`, { env: { SOPS_AGE_KEY: flux, PATH: '' } })).toBe(
        await ichor(`secrets decrypt ${app}`),
      );
      expect(await ichor('secrets check .sops.yaml')).toContain('no problems found');
      expect(read('.sops.yaml')).not.toContain('age: \n');
      expect(ring.exposed()).not.toContain(flux);
    });

    test('the check of Git starts sops only for the files that a cluster file names', async () => {
      const files = { 'cluster.yaml': CLUSTER, 'secrets.sops.yaml': BUNDLE, 'team.sops.yaml': 'password: canary\n' };
      const { ichor, shell, clone, ring } = projectOf('vault', files);
      shell('sops encrypt --in-place secrets.sops.yaml && sops encrypt --in-place team.sops.yaml');
      clone.commit();

      const { searched } = JSON.parse(await ichor('secrets check --git -o json'));

      expect(searched).toMatchObject({ history: { sources: ['secrets.sops.yaml'] }, unread: ['team.sops.yaml'] });
      expect(ring.takeOpenings()).toBe(1);
    });

    test.each([false, true])('files from Git start sops only if commands are allowed: %s', async (allowsExec) => {
      const files = { 'cluster.yaml': CLUSTER, 'secrets.sops.yaml': BUNDLE };
      const { shell, clone, ring, env } = projectOf('pgp', files);
      shell('sops encrypt --in-place secrets.sops.yaml');

      const { code, stderr } = await runInProcess(['render'], clone.folder, env, {
        confinement: { allowsExec, paths: [] },
      });

      expect([code, ring.takeOpenings()], stderr).toEqual(allowsExec ? [0, 1] : [1, 0]);
      expect(stderr.includes('--allow-exec')).toBe(!allowsExec);
    });

    test('a cluster with a PGP bundle: bring-up, rotation, backup and restore', { timeout: 300_000 }, async () => {
      const ring = keyring(sops);
      const shell = await operatorShell(CLUSTER, ring.env);
      const { ichor, folder, edit } = shell;
      writeFileSync(join(folder, '.sops.yaml'), rules({ pgp: ring.newPgpKey('kim') })['.sops.yaml']);
      const bundle = () => parseBundle(ring.shell('sops decrypt secrets.sops.yaml', {}, folder), 'bundle');
      const rotate = 'rotate kubernetes-ca --yes --confirm interrupt:kubernetes-ca,overwrite:secrets';
      const stored = () =>
        readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((one) => /\.tar/.test(one));
      await ichor('secrets generate');
      const first = bundle();

      ring.takeOpenings();
      expect(await ichor('apply --yes')).toContain('backups cannot be encrypted');
      expect(ring.takeOpenings()).toBe(1);

      for (const words of [rotate, 'backup', 'rebuild --yes --confirm erase:home'])
        expect(await ichor(words, 4)).toContain('recipients: [age1');
      expect([bundle(), stored()]).toEqual([first, []]);

      await ichor('status');

      await edit('\nnodes:', `\nbackup: { recipients: [${own.recipient}] }\nnodes:`);
      writeFileSync(join(folder, 'home/.config/sops/age/keys.txt'), own.identity);
      ring.takeOpenings();
      expect(await ichor(rotate)).not.toContain('keeps its data key');
      expect(ring.takeOpenings()).toBe(2);
      expect(bundle().certs.k8s).not.toEqual(first.certs.k8s);

      const location = /\S+\.tar\.age/.exec(await ichor('backup'))?.[0];
      expect(ring.takeOpenings()).toBe(1);
      await ichor(`restore ${location} --yes --confirm overwrite:etcd,erase:cp-1`);
      expect(ring.takeOpenings()).toBe(1);

      await ichor('status');
      await ichor('plan');

      expect(stored().filter((one) => !one.endsWith('.age'))).toEqual([]);
      for (const secret of [first, bundle()].flatMap(secretValuesOf)) expect(ring.exposed()).not.toContain(secret);
    });
  },
);
