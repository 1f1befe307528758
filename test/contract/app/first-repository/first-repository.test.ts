/** `ichor init --repo`: what it writes, who can decrypt it, and what it leaves alone. */
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import type { Prompts } from '../../../../src/cli/onboarding/prompts.ts';
import { generateIdentity, recipientOf } from '../../../../src/secrets/age.ts';
import { decryptSops } from '../../../../src/secrets/sops/file.ts';
import { CommandFolder, runInProcess } from '../../../support/cli-in-process.ts';
import { fileOf } from '../../../support/cluster-shape.ts';
import { GitRepository } from '../../../support/git-repository.ts';
import { INIT, machine, site } from '../../../support/onboarding-site.ts';

const TOKEN = 'q7x2-k9v4-token';
const HTTPS = 'https://git.example/me/ops';
const EXISTING = `# my cluster\n${fileOf({ controlPlanes: 1 })}scheduling: true
# the end`;
const HOST_KEY = 'ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA';
const APP_SECRET = 'kubernetes/apps/hello/secret.sops.yaml';

/** The folder `ops` with these files, and a home beside it. */
function project(files: Readonly<Record<string, string>> = { 'cluster.yaml': EXISTING }) {
  const home = new CommandFolder();
  onTestFinished(() => home.remove());
  const path = (name = ''): string => home.path('ops', name);
  mkdirSync(path());

  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(path(name)), { recursive: true });
    writeFileSync(path(name), text, { mode: 0o755 });
  }

  const read = (name: string): string => readFileSync(path(name), 'utf8');
  const env = { HOME: home.path(), PATH: `${home.path('bin')}:${process.env['PATH']}` };

  return {
    path,
    read,
    ownKey: (): string => /^AGE-SECRET-KEY-\S+/m.exec(read('../.config/sops/age/keys.txt'))?.[0] ?? '',
    open: async (name: string, key: string) => parse(await decryptSops(read(name), name, { keys: [key], looked: [] })),
    contents: () =>
      readdirSync(path(), { recursive: true, withFileTypes: true })
        .filter((entry) => entry.isFile())
        .map(({ parentPath, name }) => readFileSync(join(parentPath, name), 'utf8')),
    async ichor(words: string, code = 0, prompts?: Prompts): Promise<string> {
      const parts = { prompts, readStdin: async () => `${TOKEN}\n` };
      const { stdout, stderr, ...result } = await runInProcess(words.split(' '), path(), env, parts);
      expect(result.code, stdout + stderr).toBe(code);
      return stdout + stderr;
    },
  };
}

test("Flux' key opens only the Secrets of applications, and no secret is printed or stored in the clear", async () => {
  const { ichor, open, ownKey, contents, read, path } = project({});

  const said = await ichor(`init --repo ${HTTPS} --token-file -`);
  await ichor('secrets generate --talos-version v1.6.0');
  writeFileSync(path('kubernetes/new.sops.yaml'), 'kind: Secret\nstringData:\n  a: added-later\n');
  await ichor('secrets encrypt kubernetes/new.sops.yaml');

  const { ageKey, token } = await open('flux.sops.yaml', ownKey());
  expect(token).toBe(TOKEN);

  for (const file of [APP_SECRET, 'kubernetes/new.sops.yaml']) {
    expect(await open(file, ageKey)).toEqual(await open(file, ownKey()));
    expect(parse(read(file)).kind).toBe('Secret');
  }

  for (const file of ['secrets.sops.yaml', 'flux.sops.yaml']) await expect(open(file, ageKey)).rejects.toThrow(file);
  expect([said, ...contents()].join()).not.toMatch(new RegExp(`${TOKEN}|AGE-SECRET-KEY|added-later`));
});

test.each(['\n', '\r\n'])('a cluster file with %j gets only `gitops`, and no new finding', async (newline) => {
  const text = EXISTING.replaceAll('\n', newline);
  const { ichor, read } = project({ 'cluster.yaml': text });
  const before = await ichor('check');

  await ichor(`init --repo ${HTTPS} --public`);

  expect(read('cluster.yaml').startsWith(`${text}${newline}${newline}gitops:${newline}`)).toBe(true);
  expect(parse(read('cluster.yaml')).gitops.flux).not.toHaveProperty('credentials');
  expect(await ichor('check')).toBe(before);
  expect(await ichor('export renovate')).not.toContain('fluxcd/flux2');
});

test('an SSH URL gets a deploy key, and the host keys that the server names', async () => {
  const scan = `#!/bin/sh\n[ "$*" = github.com ] && echo "# github.com:22 SSH-2.0" && echo "github.com ${HOST_KEY}"\n`;
  const { ichor, read, open, ownKey, contents } = project({ 'cluster.yaml': EXISTING, '../bin/ssh-keyscan': scan });

  expect(await ichor('init --repo ssh://git@git.example:2222/ops', 5)).toContain('does not answer');
  const said = await ichor('init --repo git@github.com:me/ops.git');

  expect(parse(read('cluster.yaml')).gitops.flux).toMatchObject({
    repo: 'ssh://git@github.com/me/ops.git',
    credentials: { knownHosts: `github.com ${HOST_KEY}\n` },
  });

  for (const text of [read('flux-deploy-key.pub'), 'ssh-ed25519 SHA256:', 'https://github.com/me/ops/settings/keys'])
    expect(said).toContain(text);
  expect((await open('flux.sops.yaml', ownKey())).sshKey).toContain('OPENSSH PRIVATE KEY');
  expect([said, ...contents()].join()).not.toContain('PRIVATE KEY');
});

const PUBLIC = `--repo ${HTTPS} --public`;

test.each<[string, Record<string, string>, number, string]>([
  [`--repo ${HTTPS}`, {}, 1, '--token-file'],
  [`--repo https://me:${TOKEN}@git.example/ops`, {}, 1, 'contains a password'],
  [`--repo https://ghp_${TOKEN}@github.com/me/ops`, {}, 1, 'contains a password'],
  [`--repo https://${TOKEN}@git.example/me/ops --token-file -`, {}, 1, 'contains a password'],
  [`--repo https://${'0a'.repeat(20)}@git.example/me/ops --token-file -`, {}, 1, 'contains a password'],
  ['--repo git@git.example:ops --known-hosts hosts', { hosts: `git.example ${HOST_KEY.slice(0, -8)}` }, 1, 'cut off'],
  [`--repo ${HTTPS} --token-file ${TOKEN}`, {}, 1, '--token-file'],
  ['--repo github.com/me/ops', {}, 1, 'not the URL'],
  ['--repo https://github.com/', {}, 1, 'specifies no repository'],
  ['--repo https://github.com/me/ops/tree/main --public', {}, 1, 'a page in the repository'],
  ['--repo https://git.example/a/b/ops/-/tree/main --public', {}, 1, 'a page in the repository'],
  ['--repo git@git.example:ops --public', {}, 1, 'deploy key'],
  ['--repo git@git.example:ops --known-hosts hosts', { hosts: `other ${HOST_KEY}` }, 1, 'no key of git.example'],
  [`--repo ${HTTPS} --token-file empty`, { empty: '\n' }, 1, 'not empty'],
  [`--repo ${HTTPS} --token-file big`, { big: 'a'.repeat(70_000) }, 1, 'larger than 64 KiB'],
  [`--repo ${HTTPS} --token-file two`, { two: `${TOKEN}\nuser: me` }, 1, 'several lines'],
  [`--repo ${HTTPS} --token-file .`, {}, 1, 'is a directory'],
  ['--public', {}, 1, 'need --repo'],
  [`${PUBLIC} --print`, {}, 1, '--print'],
  [`${PUBLIC} --load-balancer-range 10.0.4.200-10.0.4.210`, {}, 1, 'for a new cluster file'],
  [`${PUBLIC} --load-balancer-range 192.168.1.200-192.168.1.210 new.yaml`, {}, 1, 'needs Cilium'],
  [`${PUBLIC} --cni cilium --load-balancer-range 192.168.1.5-192.168.1.20 new.yaml`, {}, 1, 'address of the VIP'],
  [`${PUBLIC} --cni cilium --load-balancer-range 192.168.1.200-192.168.2.1 new.yaml`, {}, 1, 'outside the subnet'],
  [`${PUBLIC} --cni cilium --load-balancer-range 192.168.1.200-192.168.1.100 new.yaml`, {}, 1, 'comes before'],
  [`${PUBLIC} --age age1wrong`, {}, 1, 'age recipient'],
  [PUBLIC, { 'kubernetes/mine.yaml': '' }, 4, 'kubernetes already exists'],
  [PUBLIC, { 'flux.sops.yaml': '' }, 4, 'flux.sops.yaml already exists'],
  [PUBLIC, { 'cluster.yaml': `${EXISTING}\ngitops: { argocd: {} }` }, 4, 'already specifies a GitOps tool'],
  [PUBLIC, { 'cluster.yaml': JSON.stringify(parse(EXISTING)) }, 1, 'cannot add `gitops`'],
])('init %s is refused, and writes nothing (case %#)', async (flags, files, code, reason) => {
  const { ichor, contents } = project({ 'cluster.yaml': EXISTING, ...files });
  const before = contents();

  const said = await ichor(`init ${flags}`, code);

  expect(said).toContain(reason);
  expect(said).not.toContain(TOKEN);
  expect(contents()).toEqual(before);
});

test('a cluster in a subfolder of a clone uses its branch and remote, and leaves its own configs alone', async () => {
  const owner = 'age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p';
  const rules = `creation_rules:\n  - age: ${owner}\n`;
  const { ichor, read, path } = project({ 'a.b/cluster.yaml': EXISTING, '.sops.yaml': rules, '.renovaterc': '{}' });
  const clone = new GitRepository(path());
  clone.git('checkout', '-q', '-b', 'trunk');
  clone.git('remote', 'add', 'home', 'git@git.example:me/ops.git');

  const { repository } = JSON.parse(
    (await ichor(`init ${PUBLIC} -o json a.b/cluster.yaml`)).split('warning: no key')[0] ?? '',
  );

  expect(parse(read('a.b/cluster.yaml')).gitops.flux).toMatchObject({
    revision: 'trunk',
    path: 'a.b/kubernetes/flux',
    checkout: '..',
  });
  expect(parse(read('a.b/kubernetes/flux/apps.yaml')).spec.path).toBe('./a.b/kubernetes/apps');
  expect(parse(read('a.b/kubernetes/apps/kustomization.yaml')).resources).toEqual(['hello.yaml']);
  expect(parse(read('a.b/kubernetes/apps/hello.yaml')).spec.path).toBe('./a.b/kubernetes/apps/hello');
  expect(repository.commands).toEqual([
    'git -C a.b add cluster.yaml ../.sops.yaml flux.sops.yaml kubernetes',
    expect.anything(),
    'git -C a.b push -u home trunk',
  ]);
  expect(parse(repository.missingRule.rule)).toMatchObject([
    { path_regex: String.raw`^a\.b/kubernetes/`, age: expect.stringContaining(`${owner},age1`) },
  ]);
  expect(read('.sops.yaml')).toBe(rules);
  expect(['a.b/.sops.yaml', 'renovate.json'].filter((name) => existsSync(path(name)))).toEqual([]);
});

test('beside an existing .sops.yaml, Flux can open a new Secret', async () => {
  const { identity, recipient } = await generateIdentity();
  const rules = `creation_rules: [{ age: ${recipient} }]`;
  const { ichor, open, read, path } = project({ 'cluster.yaml': EXISTING, '.sops.yaml': rules });
  await ichor(`init ${PUBLIC}`);
  writeFileSync(path(APP_SECRET), 'kind: Secret\nstringData:\n  a: added-later\n');

  await ichor(`secrets encrypt ${APP_SECRET}`);

  const { ageKey } = await open('flux.sops.yaml', identity);
  expect((await open(APP_SECRET, ageKey)).stringData).toEqual({ a: 'added-later' });
  expect(parse(read(APP_SECRET)).kind).toBe('Secret');
});

test.each([
  ['git@git.example:ops.git', true],
  ['me@git.example:repos/ops.git', true],
  ['git@git.example:/srv/ops.git', false],
  ['git@git.example:me/ops.git', false],
])('%s is found in hashed known hosts, and may be below a home folder: %s', async (url, isBelowHome) => {
  const hosts = `|1|UeEkA/JOTn1YbDVZ94ZqOnkE9RI=|Nn1bi4Jg7uiMHhwuNTlGxD5zzqE= ${HOST_KEY}`;
  const { ichor } = project({ 'cluster.yaml': EXISTING, hosts });

  const said = await ichor(`init --repo ${url} --known-hosts hosts`);

  expect([said.includes(`add origin ${url}`), said.includes('Flux will fetch')]).toEqual([isBelowHome, isBelowHome]);
});

test('`check` names a deployed Secret that was encrypted by the rule for other files', async () => {
  const { ichor, read, path } = project();
  await ichor(`init ${PUBLIC}`);
  await ichor(`secrets decrypt ${APP_SECRET} --to other.yaml`);
  await ichor('secrets encrypt other.yaml');
  expect(await ichor('check')).not.toContain('`kind`');

  writeFileSync(path(APP_SECRET), read('other.yaml'));

  expect(await ichor('check')).toContain('the `kind` of this object is encrypted');
});

test.each([
  ['{ file: other.agekey }', 'git-secret-locked'],
  ['{ exec: [touch, ran] }', 'git-not-checked'],
  ['{ file: other.agekey, ephemeral: true }', 'git-not-checked'],
])("with Flux' key in %s, `check` reports %s, and runs no command", async (reference, rule) => {
  const { identity } = await generateIdentity();
  const { ichor, read, path } = project({ 'cluster.yaml': EXISTING, 'other.agekey': identity });
  await ichor(`init ${PUBLIC}`);
  writeFileSync(path('cluster.yaml'), read('cluster.yaml').replace(/ageKey: .*/, `ageKey: ${reference}`));

  const said = await ichor('check');

  expect(said).toContain(`[${rule}]`);
  expect([said.includes(identity), existsSync(path('ran'))]).toEqual([false, false]);
});

test('a repository that merely surrounds the folder is not the one to push', async () => {
  const { ichor, path } = project();
  new GitRepository(path('..')).git('commit', '-q', '--allow-empty', '-m', 'dotfiles');

  expect(await ichor(`init ${PUBLIC}`)).toContain('  git init -b main\n');
});

test('the printed commands commit nothing that is in the clear, and a token file in the folder is named', async () => {
  const { ichor } = project({ 'cluster.yaml': EXISTING, token: TOKEN, 'secrets.yaml': 'certs: {}', kubeconfig: '' });

  const said = await ichor(`init --repo ${HTTPS} --token-file token`);

  expect(said).toContain('  git add cluster.yaml .sops.yaml flux.sops.yaml kubernetes renovate.json\n');
  expect(said).toContain('token has the token in the clear');
});

test('a person gets Cilium with an address pool, is asked again after a mistake, and the cluster comes up', async () => {
  const { ichor, file, read } = await site(machine(51), machine(52));
  const answers = {
    'Git repository': ['nonsense', HTTPS],
    'load balancers': ['10.0.4.50-10.0.4.60', '10.0.4.200-10.0.4.210'],
  };
  const asked: string[] = [];
  const person: Prompts = {
    async text(question, proposal, options) {
      asked.push(question);
      if (options?.isSecret === true) return TOKEN;

      return (
        Object.entries(answers)
          .find(([words]) => question.includes(words))?.[1]
          .shift() ?? proposal
      );
    },
    async select(question, options) {
      const chosen = options.find(([label]) => !question.includes('CNI') || label.startsWith('Cilium'));
      if (chosen === undefined) throw new Error(`${question} has no such option`);
      return chosen[1];
    },
  };

  await ichor('init --discover --subnet 10.0.4.0/24', 0, person);

  expect(asked.join()).toMatch(/not the URL[^]*10\.0\.4\.51 is the address of/);
  expect(file().network).toMatchObject({
    kubeProxy: false,
    cni: { cilium: { version: expect.any(String), values: { l2announcements: { enabled: true } } } },
  });
  expect(
    parseAllDocuments(read('kubernetes/apps/load-balancers/addresses.yaml')).map((one) => one.toJS().spec),
  ).toEqual([{ blocks: [{ start: '10.0.4.200', stop: '10.0.4.210' }] }, { loadBalancerIPs: true }]);
  expect(parse(read('kubernetes/apps/hello/service.yaml')).spec.type).toBe('LoadBalancer');

  const key = /^AGE-SECRET-KEY-\S+/m.exec(read('home/.config/sops/age/keys.txt'))?.[0] ?? '';
  expect(read('secrets.sops.yaml').match(/age1\w+/g)).toEqual([await recipientOf(key)]);
  await ichor('check --strict');
  const run = await ichor('apply --yes');
  expect(run).toMatch(/install Cilium[^]*install Flux[^]*hello is not reachable yet/);
  expect(run).not.toMatch(/warning|update Cilium/);
  await ichor('plan');
}, 300_000);

test('a script with Cilium and without a range gets a NodePort, and host ports in the whole subnet', async () => {
  const { ichor, file, read } = await site(machine(51));

  await ichor(`${INIT} 1 --cni cilium ${PUBLIC}`);

  expect(file().network).toMatchObject({
    kubeProxy: false,
    cni: { cilium: { version: expect.any(String), values: { nodePort: { addresses: ['10.0.4.0/24'] } } } },
  });
  expect(parse(read('kubernetes/apps/hello/service.yaml')).spec.type).toBe('NodePort');
});
