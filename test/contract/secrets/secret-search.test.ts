/** What `secrets check` and `secrets encrypt` search, what they find there, and what they must not call a leak. */
import { execFileSync } from 'node:child_process';
import { createPublicKey } from 'node:crypto';
import { chmodSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { generateIdentity } from '../../../src/secrets/age.ts';
import { parseBundle } from '../../../src/secrets/bundle.ts';
import { SOUND } from '../../support/cluster-file.ts';
import { secretsProject, type SecretsProject } from '../../support/secrets-project.ts';

const own = await generateIdentity();
const BUNDLE = readFileSync('test/fixtures/secrets/d-contract-1.14.yaml', 'utf8');
const CONFIG = readFileSync('test/fixtures/secrets/config/1.14-d-controlplane.yaml', 'utf8');
const { certs, trustdinfo, cluster } = parseBundle(BUNDLE);
const CANARY = 'Canary12345678';
const secret = (entries: string): string => `apiVersion: v1\nkind: Secret\nmetadata:\n  name: db\n${entries}\n`;

/** The repository that `init` writes, with its Git token. */
async function initialised(more = ''): Promise<SecretsProject> {
  const project = secretsProject(own.identity, {
    'cluster.yaml': `${SOUND}secrets: secrets.sops.yaml\n${more}`,
    'secrets.sops.yaml': BUNDLE,
  });
  await project.ichor(`secrets encrypt secrets.sops.yaml --age ${own.recipient}`);
  await project.ichor('init --repo https://git.example/me/ops --token-file -', { stdin: 'q7x2-k9v4-token' });
  project.clone.commit();

  return project;
}

function commitAndDelete({ clone }: SecretsProject, content: string | Uint8Array): void {
  clone.commit({ 'old notes.txt': content });
  clone.git('rm', 'old notes.txt');
  clone.commit();
}

test.each(['--git', '--staged'])(
  "%s reads all of Git's index from any folder, and its hint works there",
  async (flag) => {
    const { ichor, clone } = await initialised();
    clone.write({
      'talos/a.txt': '',
      'kubernetes/db.yaml': secret('stringData: { a: hunter2 }'),
      'a.png': Uint8Array.of(137, 80, 78, 71, 0, 0),
    });
    clone.git('add', '.');
    clone.write({ 'kubernetes/db.yaml': 'removed: on the disk', 'untracked.yaml': BUNDLE });

    const said = await ichor(`secrets check ${flag}`, { cwd: 'talos', code: 1 });

    expect(said).toContain('ichor secrets encrypt ../kubernetes/db.yaml');
    expect(said).toMatch(/Searched \d+ \w+ files in the repository for secrets, and skipped 1 /);
    expect(said).not.toContain('untracked.yaml');
  },
);

test.each([
  ['a machine config', CONFIG, 'ichor rotate all'],
  ['a machine config in base64', btoa(`#${CONFIG}`), 'ichor rotate all'],
  ['a machine config in UTF-16', Buffer.from(`\uFEFF${CONFIG}`, 'utf16le'), 'ichor rotate all'],
  ['an indented PEM key', atob(certs.etcd.key).replaceAll('\n', '\r\n    '), 'clear: etcd-ca ('],
  ['a key in JSON', JSON.stringify(atob(certs.os.key)), 'clear: talos-ca ('],
  ['a large binary file', `${'\0'.repeat(9_000_000)}${trustdinfo.token}`, 'clear: trustd-token ('],
  [
    'the Git token in a URL',
    'git clone https://me:q7x2-k9v4-token@git.example',
    'flux.sops.yaml in the clear: token (',
  ],
])('%s is found after its deletion', async (_, content, named) => {
  const project = await initialised();
  commitAndDelete(project, content);

  for (const what of ['secrets.sops.yaml', '--git']) {
    const said = await project.ichor(`secrets check ${what}`, { code: /-ca|rotate all/.test(named) ? 1 : 0 });

    expect(said).toContain(named);
    expect(said).toContain('committed as old notes.txt');
    expect(said.match(/secret-in-history/g)).toHaveLength(1);
  }
});

test('the age key of this computer is searched for too', async () => {
  const project = await initialised();
  commitAndDelete(project, own.identity);

  expect(await project.ichor('secrets check --git')).toContain(`in the clear: the age key of ${own.recipient}`);
});

test('public halves, host names and ordinary words are no leak', async () => {
  const project = await initialised();
  const values =
    '{ host: db.prod.example, port: "5432", TLS_SECRET: wildcard-example-tls, password: postgres, ZONE_ID: 023e105f4ecef8ad9ca31a8372d0c353 }';
  project.clone.write({ 'kubernetes/db.yaml': secret(`stringData: ${values}`) });
  await project.ichor('secrets encrypt kubernetes/db.yaml');
  const halves = [certs.k8s, certs.k8sserviceaccount].map(({ key }) =>
    createPublicKey(atob(key)).export({ type: 'spki', format: 'pem' }),
  );
  commitAndDelete(project, [...halves, certs.os.crt, atob(certs.k8s.crt), cluster.id, values].join('\n'));

  expect(await project.ichor('secrets check --git')).toMatch(
    /Searched the history .* for 18 secrets \(from .*\nno problems found/,
  );

  commitAndDelete(project, readFileSync('test/fixtures/secrets/b-contract-1.14.yaml'));

  expect(await project.ichor('secrets check --git')).not.toContain('has these secrets of');
});

test('a reference is searched for on any branch, no value reaches Git, and the hook asks for no history', async () => {
  const { ichor, clone, read } = await initialised('variables: { DB_PASS: { env: A }, B: { exec: [touch, ran] } }\n');
  clone.git('checkout', '-b', 'side');
  clone.commit({ 'run.sh': `login ${CANARY}` });
  clone.git('checkout', 'main');
  const git = execFileSync('which', ['git'], { encoding: 'utf8' }).trim();
  const bin = join(clone.folder, '../bin');
  clone.write({ '../bin/git': `#!/bin/sh\necho "$*" >>${bin}/calls\nexec ${git} "$@"\n` });
  chmodSync(join(bin, 'git'), 0o755);
  const env = { A: CANARY, PATH: `${bin}:${process.env['PATH']}` };

  expect(await ichor('secrets check --staged', { env })).toContain(
    'The Git history was not searched.\nno problems found',
  );
  expect(read('../bin/calls')).not.toMatch(/rev-list| log /);

  const said = await ichor('secrets check --git', { env });

  expect(said).toContain('{ env: A } (committed as run.sh)');
  expect(said).toContain('Ichor cannot read { exec: [touch, …] }');
  expect(clone.git('status', '--porcelain')).toBe('');
  expect(read('../bin/calls').match(/cat-file/g)).toHaveLength(3);
  for (const value of [CANARY, trustdinfo.token]) expect(said + read('../bin/calls')).not.toContain(value);
});

test.each([
  ['--depth=1', 'the clone is shallow'],
  ['--filter=blob:none', 'the clone lacks 1 object'],
])('a clone with %s is not called clean', async (option, why) => {
  const project = await initialised();
  commitAndDelete(project, CONFIG);
  project.clone.git('config', 'uploadpack.allowFilter', 'true');
  project.clone.git('clone', option, `file://${project.clone.folder}`, '../part');

  expect(await project.ichor('secrets check --git', { cwd: '../part' })).toContain(why);
});

test('without a key, the check passes and says what it could not search for', async () => {
  const { ichor } = await initialised();

  const { searched } = JSON.parse(await ichor('secrets check --git -o json', { env: { SOPS_AGE_KEY: '' } }));

  expect(searched.history).toMatchObject({ secrets: 0, sources: [] });
  expect(searched.unread).toEqual(['secrets.sops.yaml', 'flux.sops.yaml', 'kubernetes/apps/hello/secret.sops.yaml']);
});

test.each([
  [`stringData: { password: ${CANARY} }`, 'stringData.password'],
  ['stringData: { a: hunter2 }', 'stringData.a'],
  [`data: { a: ${btoa('hunter2\n')} }`, 'data.a'],
  ['stringData:\n  a: |\n    one line\n    and another', 'stringData.a'],
])('a Secret with %j that was committed, renamed and encrypted has its key named', async (entries, key) => {
  const { ichor, clone } = await initialised();
  clone.commit({ 'kubernetes/a.yaml': secret(entries) });
  clone.git('mv', 'kubernetes/a.yaml', 'kubernetes/a.sops.yaml');

  expect(await ichor('secrets encrypt kubernetes/a.sops.yaml')).toContain(`${key} (committed as kubernetes/a.yaml)`);
});

test.each([
  [`password: ${CANARY}`, 1],
  ['password: generated by the operator', 0],
  ['token: https://git.example/v2/tokens', 0],
])('the readable comment %j is named, and the hook exits with %i until it is deleted', async (comment, code) => {
  const { ichor, clone, read } = await initialised();
  const file = 'kubernetes/a.sops.yaml';
  clone.write({ [file]: `# ${comment}\n${secret('stringData: { a: hunter2 }')}` });

  const said = await ichor(`secrets encrypt ${file}`);
  clone.git('add', '.');

  expect(said).toContain('the comment on line 1');
  expect(said + (await ichor('secrets check --staged', { code }))).not.toContain(CANARY);
  clone.commit({ [file]: read(file).replace(/.*\n/, '') });
  expect(await ichor('secrets check --git')).not.toMatch(/error|did not search/);
});
