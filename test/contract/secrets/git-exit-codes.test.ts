/** The exit code of the checks of Git: what in the history still opens the cluster, and what a repository can accept. */
import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { systemRandom } from '../../../src/base/system.ts';
import { generateIdentity } from '../../../src/secrets/age.ts';
import { generateBundle, parseBundle, renderBundle } from '../../../src/secrets/bundle.ts';
import { talosIdentity } from '../../../src/secrets/client-identity.ts';
import { createKubeconfig, renderKubeconfig } from '../../../src/secrets/kubeconfig.ts';
import { createTalosContext, renderTalosconfig } from '../../../src/secrets/talosconfig.ts';
import type { SecretsBundle } from '../../../src/talos/secrets-bundle.ts';
import { SOUND } from '../../support/cluster-file.ts';
import { GitRepository } from '../../support/git-repository.ts';
import { GUIDE_CLUSTERS } from '../../support/guide-clusters.ts';
import { operatorShell } from '../../support/operator-shell.ts';
import { secretsProject, type SecretsProject } from '../../support/secrets-project.ts';

const own = await generateIdentity();
const live = { now: new Date(), random: systemRandom };
const bundle = parseBundle(readFileSync('test/fixtures/secrets/d-contract-1.14.yaml', 'utf8'));
const other = await generateBundle({ ...live, talos: 'v1.14.1', serviceAccountKey: 'ecdsa-p256' });
const TALOSCONFIG = renderTalosconfig('home', await createTalosContext(bundle, live));
const KUBECONFIG = renderKubeconfig(
  await createKubeconfig(bundle, { ...live, clusterName: 'home', endpoint: 'https://10.0.4.100:6443' }),
);
const WITHOUT_KEY = { env: { SOPS_AGE_KEY: '' } };

async function writeBundle({ clone, ichor }: SecretsProject, content: SecretsBundle): Promise<void> {
  clone.write({ 'secrets.sops.yaml': renderBundle(content) });
  await ichor(`secrets encrypt secrets.sops.yaml --age ${own.recipient}`);
  clone.commit();
}

async function repository(): Promise<SecretsProject> {
  const project = secretsProject(own.identity, { 'cluster.yaml': `${SOUND}secrets: secrets.sops.yaml\n` });
  await writeBundle(project, bundle);

  return project;
}

async function withDeletedFile(content: string | Uint8Array): Promise<SecretsProject> {
  const project = await repository();
  project.clone.commit({ leaked: content });
  project.clone.git('rm', 'leaked');
  project.clone.commit();

  return project;
}

describe('the history', () => {
  test.each([
    ['an admin talosconfig', TALOSCONFIG, 'os', 'talos-ca'],
    ['one in UTF-16', Buffer.from(`\uFEFF${TALOSCONFIG}`, 'utf16le'), 'os', 'talos-ca'],
    ['one in a large file', `${' '.repeat(4 * 2 ** 20 - 500)}${TALOSCONFIG}${' '.repeat(2 ** 20)}`, 'os', 'talos-ca'],
    ['an admin kubeconfig', KUBECONFIG, 'k8s', 'kubernetes-ca'],
    ['one in JSON', JSON.stringify(parse(KUBECONFIG)), 'k8s', 'kubernetes-ca'],
    ['the key of a CA', bundle.certs.etcd.key, 'etcd', 'etcd-ca'],
  ] as const)(
    '%s is an error until its CA is rotated, and a warning without the age key',
    async (_, text, ca, name) => {
      const project = await withDeletedFile(text);
      const warning = /^warning: Git's history has keys .*a private key \(committed as leaked\)/;

      for (const what of ['--git', 'secrets.sops.yaml'])
        expect(await project.ichor(`secrets check ${what}`, { code: 1 })).toContain(`\`ichor rotate ${name}\``);
      expect(await project.ichor('secrets check --git', WITHOUT_KEY)).toMatch(warning);

      await writeBundle(project, { ...bundle, certs: { ...bundle.certs, [ca]: other.certs[ca] } });

      expect(await project.ichor('secrets check --git')).toMatch(warning);
    },
  );

  test('the command in the hint ends the error', { timeout: 120_000 }, async () => {
    const { ichor, folder } = await operatorShell(GUIDE_CLUSTERS['one-node'], { PATH: process.env['PATH'] ?? '' });
    const clone = new GitRepository(folder);
    await ichor('secrets generate');
    await ichor('apply --yes');
    clone.commit({ '.gitignore': '/home/\n/secrets.yaml\n', talosconfig: await ichor('talosconfig --print') });
    clone.git('rm', 'talosconfig');
    clone.commit();

    expect(await ichor('secrets check --git', 1)).toContain('`ichor rotate talos-ca`');

    await ichor('rotate talos-ca --yes --confirm interrupt:talos-ca,overwrite:secrets');

    expect(await ichor('secrets check --git')).toContain('1 warning');
  });

  test('a talosconfig stays an error when another CA is rotated, and its key is not printed', async () => {
    const project = await withDeletedFile(TALOSCONFIG);
    await writeBundle(project, { ...bundle, certs: { ...bundle.certs, k8s: other.certs.k8s } });

    const said = await project.ichor('secrets check --git -o json', { code: 1 });

    expect(JSON.parse(said)).toMatchObject({ ok: false, findings: [{ severity: 'error', rule: 'secret-in-history' }] });
    expect(said).not.toContain('LS0t');
  });

  test.each([
    ['a reader', { roles: ['os:reader'] }, 'without the admin role that still gives access'],
    [
      'an admin, expired',
      { roles: ['os:admin'], now: new Date(Date.now() - 7_200_000), ttlMs: 60_000 },
      'keys or tokens',
    ],
  ])('the certificate and key of %s are a warning', async (_, options, words) => {
    const { certPem, keyPem } = await talosIdentity(bundle, { ...live, ...options });
    const project = await withDeletedFile(JSON.stringify({ certPem, keyPem }));

    expect(await project.ichor('secrets check --git')).toContain(words);
  });

  test("an admin's certificate without its key is no finding", async () => {
    const project = await withDeletedFile(TALOSCONFIG.replace(/^ +key: .*\n/m, ''));

    expect(await project.ichor('secrets check --git')).toContain('no problems found');
  });

  test('`secrets encrypt` succeeds although the CA keys were committed, and warns', async () => {
    const project = secretsProject(own.identity, { 'secrets.yaml': renderBundle(bundle) });
    project.clone.commit();

    const said = await project.ichor(`secrets encrypt secrets.yaml --age ${own.recipient}`);

    expect(said).toContain("warning: Git's history has these secrets");
  });
});

describe.each(['--git', '--staged'])('an accepted path, with %s', (flag) => {
  const PATH = 'templates/secret.sops.yaml';
  const ATTRIBUTES = { '.gitattributes': 'templates/** ichor-accept\n' };
  const secretWith = (value: string): string => `kind: Secret\nmetadata: { name: a }\nstringData: { a: "${value}" }\n`;

  test('passes without a cluster file, from any folder, once the attribute is staged', async () => {
    const { clone, ichor } = secretsProject('', { [PATH]: secretWith('@@TOKEN@@'), 'talos/a.txt': '' });
    clone.git('add', '.');
    clone.write(ATTRIBUTES);

    expect(await ichor(`secrets check ${flag}`, { code: 1 })).toContain('`PATH ichor-accept` to .gitattributes');

    clone.git('add', '.');

    expect(await ichor(`secrets check ${flag}`, { cwd: 'talos' })).toContain(`Accepted by .gitattributes: ../${PATH}.`);
  });

  test.each([
    ['another path', 'apps/secret.yaml', secretWith('@@TOKEN@@')],
    ['a private key', PATH, secretWith(other.certs.os.key)],
    ['a secret of the bundle', PATH, secretWith(bundle.cluster.secret)],
    ['a secret of another SOPS file', PATH, secretWith('Canary12345678')],
  ])('does not cover %s', async (_, path, text) => {
    const { clone, ichor } = await repository();
    await ichor('secrets set app.sops.yaml password', { stdin: 'Canary12345678' });
    clone.commit(ATTRIBUTES);
    clone.write({ [path]: text });
    clone.git('add', '.');

    expect(await ichor(`secrets check ${flag}`, { code: 1 })).toContain(`${path} holds `);
  });
});

test("a template with Jinja's other delimiters needs no acceptance", async () => {
  const template = 'kind: Secret\nstringData:\n  token: "#{ cloudflare_token }#"\n';
  const { clone, ichor } = secretsProject('', { 'secret.sops.yaml.j2': template });
  clone.commit();

  expect(await ichor('secrets check --git')).toContain('no problems found');
});
