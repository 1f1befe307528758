/** Bundles with each key type: what is generated, what a rotation chooses, and what the commands refuse. */
import { generateKeyPairSync, type KeyObject } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { systemRandom } from '../../../src/base/system.ts';
import { createAuthority } from '../../../src/pki/authority.ts';
import { algorithmOf, type KeyAlgorithm } from '../../../src/pki/key-types.ts';
import { generateKey, readPrivateKey } from '../../../src/pki/keys.ts';
import { checkBundle } from '../../../src/secrets/bundle-check.ts';
import { successorAlgorithm, type KeyName } from '../../../src/secrets/bundle-keys.ts';
import { decodePem, encodePair, encodePem, parseBundle, renderBundle } from '../../../src/secrets/bundle.ts';
import type { SecretsBundle } from '../../../src/talos/secrets-bundle.ts';
import { CommandFolder } from '../../support/cli-in-process.ts';
import { openSimulatedBackend } from '../../talos/lab/simulated-backend.ts';
import { KUBERNETES_VERSIONS, type TalosVersion } from '../../talos/cluster/versions.ts';
import { Lab } from '../../talos/lab/lab.ts';
import { generateIdentity } from '../../../src/secrets/age.ts';
import { encryptSops } from '../../../src/secrets/sops/file.ts';

const fixture = (name: string) =>
  parseBundle(readFileSync(new URL(`../../fixtures/secrets/${name}.yaml`, import.meta.url), 'utf8'));
const CLASSIC = fixture('e-contract-1.15');
const POST_QUANTUM = fixture('f-post-quantum');

function typesOf({ certs }: SecretsBundle) {
  return Object.fromEntries(
    Object.entries(certs).map(([name, { key }]) => [name, algorithmOf(readPrivateKey(decodePem(key)))]),
  );
}

async function withKey(name: KeyName, algorithm: KeyAlgorithm, bundle = CLASSIC): Promise<SecretsBundle> {
  const key =
    name === 'k8sserviceaccount'
      ? { key: encodePem(await generateKey(algorithm, systemRandom)) }
      : encodePair(await createAuthority({ algorithm, organization: name, now: new Date(), random: systemRandom }));

  return { ...bundle, certs: { ...bundle.certs, [name]: key } };
}

function folderWith(talos: string, bundle?: SecretsBundle): CommandFolder {
  const folder = new CommandFolder();
  onTestFinished(() => folder.remove());
  writeFileSync(
    folder.path('cluster.yaml'),
    `ichor: 1
name: home
endpoint: https://10.0.4.11:6443
talos: ${talos}
kubernetes: v1.35.0
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1 }
nodes:
  cp-1: { role: controlplane, address: 10.0.4.11, mac: "00:23:24:00:00:11", install: { disk: /dev/sda } }
`,
  );
  if (bundle !== undefined) writeFileSync(folder.path('secrets.yaml'), renderBundle(bundle), { mode: 0o600 });

  return folder;
}

test.each([
  ['v1.14.1', 'ed25519', 'ecdsa-p256'],
  ['v1.15.0', 'ecdsa-p384', 'ecdsa-p384'],
])('a new bundle beside a file for Talos %s has the key types of that talosctl', async (talos, os, others) => {
  const folder = folderWith(talos);

  expect(await folder.run(['secrets', 'generate', '--plaintext'])).toMatchObject({ code: 0 });
  expect(typesOf(parseBundle(readFileSync(folder.path('secrets.yaml'), 'utf8')))).toMatchObject({
    os,
    etcd: others,
    k8s: others,
    k8saggregator: others,
  });
});

test.each([
  ['os', 'ed25519', 'v1.14.9', 'ed25519'],
  ['os', 'ed25519', 'v1.15.0', 'ecdsa-p384'],
  ['os', 'ecdsa-p384', 'v1.14.9', 'ecdsa-p384'],
  ['os', 'ecdsa-p256', 'v1.15.0', 'ecdsa-p256'],
  ['k8s', 'ecdsa-p256', 'v1.14.9', 'ecdsa-p256'],
  ['k8s', 'ecdsa-p256', 'v1.15.0', 'ecdsa-p384'],
  ['k8s', 'ecdsa-p384', 'v1.13.9', 'ecdsa-p384'],
  ['etcd', 'ecdsa-p521', 'v1.15.0', 'ecdsa-p521'],
  ['k8s', 'rsa-2048', 'v1.14.9', 'ecdsa-p256'],
  ['k8s', 'rsa-4096', 'v1.14.9', 'rsa-4096'],
  ['k8s', 'rsa-4096', 'v1.15.0', 'ecdsa-p384'],
  ['k8sserviceaccount', 'rsa-2048', 'v1.15.0', 'rsa-4096'],
  ['k8sserviceaccount', 'rsa-8192', 'v1.15.0', 'rsa-8192'],
  ['k8sserviceaccount', 'ecdsa-p256', 'v1.15.0', 'ecdsa-p256'],
] as const)('a rotation of %s from %s on Talos %s chooses %s', (name, current, talos, next) => {
  expect(successorAlgorithm(name, current, talos)).toBe(next);
});

test.each([
  ['k8sserviceaccount', 'ed25519', 'only with RSA or ECDSA'],
  ['k8s', 'rsa-1024', 'at least 2048 for TLS'],
  ['k8sserviceaccount', 'rsa-512', 'at least 1024'],
] as const)('certs.%s of type %s is refused with its name and the reason', async (name, algorithm, reason) => {
  const findings = checkBundle(await withKey(name, algorithm), {});

  expect(findings).toMatchObject([{ rule: 'bundle-key-type', message: expect.stringContaining(reason) }]);
  expect(findings[0]?.message).toContain(`certs.${name}.key`);
});

test.each([
  ['secp256k1', () => generateKeyPairSync('ec', { namedCurve: 'secp256k1' }).privateKey],
  ['only for its own CA', () => generateKeyPairSync('ml-dsa-65').privateKey],
  ['ed448', () => generateKeyPairSync('ed448').privateKey],
])('a key of another type is refused: %s', (type, generate: () => KeyObject) => {
  const key = encodePem(String(generate().export({ type: 'pkcs8', format: 'pem' })));
  const findings = checkBundle({ ...CLASSIC, certs: { ...CLASSIC.certs, k8sserviceaccount: { key } } }, {});

  expect(findings).toMatchObject([{ rule: 'bundle-key-type', message: expect.stringContaining(type) }]);
});

test.each([
  'check',
  'secrets check secrets.yaml',
  'secrets import --from-bundle secrets.yaml --to other.yaml --plaintext',
  'talosconfig --to talosconfig',
  'config generate home https://10.0.4.11:6443 --with-secrets secrets.yaml',
])('`%s` refuses a post-quantum CA with the reason, and accepts P-384', async (command) => {
  const refused = await folderWith('v1.15.0', POST_QUANTUM).run(command.split(' '));
  const accepted = await folderWith('v1.15.0', CLASSIC).run(command.split(' '));

  expect(refused.code).toBe(1);
  expect(refused.stdout + refused.stderr).toMatch(/certs\.os\.key: is a post-quantum key.*no client certificate/s);
  expect(accepted).toMatchObject({ code: 0 });
});

test.each(['doctor', 'outdated', 'import cluster', 'secrets import --from-node 10.0.4.11 --plaintext'])(
  '`%s` refuses a post-quantum talosconfig before it connects',
  async (command) => {
    const folder = new CommandFolder();
    onTestFinished(() => folder.remove());
    const { crt, key } = POST_QUANTUM.certs.os;
    const contexts = { home: { endpoints: ['10.0.4.11'], ca: crt, crt, key } };
    writeFileSync(folder.path('talosconfig'), JSON.stringify({ context: 'home', contexts }));

    expect(await folder.run([...command.split(' '), '--talosconfig', 'talosconfig'])).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('is a post-quantum key'),
    });
  },
);

test('`check` reads the keys of an encrypted bundle with a plain age key, and passes without one', async () => {
  const folder = folderWith('v1.14.1');
  const { identity, recipient } = await generateIdentity();
  const encrypted = await encryptSops(
    renderBundle(POST_QUANTUM),
    { recipients: [recipient] },
    { file: 'secrets.yaml', now: new Date(), random: systemRandom },
  );
  writeFileSync(folder.path('secrets.yaml'), encrypted);
  const env = { SOPS_AGE_KEY: identity };

  expect((await folder.run(['check'], env)).stdout).toContain('bundle-key-type');
  expect(await folder.run(['check'])).toMatchObject({ code: 0 });
});

test.each([
  [
    'topf',
    'topf.yaml',
    'secrets.yaml',
    'clusterName: home\nclusterEndpoint: https://10.0.4.11:6443\ntalosVersion: 1.14.1\nkubernetesVersion: 1.35.0\nnodes: [{ host: cp-1, ip: 10.0.4.11, role: control-plane }]\n',
  ],
  [
    'talhelper',
    'talconfig.yaml',
    'talsecret.yaml',
    'clusterName: home\nendpoint: https://10.0.4.11:6443\ntalosVersion: v1.14.1\nkubernetesVersion: v1.35.0\nnodes: [{ hostname: cp-1, ipAddress: 10.0.4.11, controlPlane: true, installDisk: /dev/sda }]\n',
  ],
])('`import %s` refuses a key that cannot work, and writes nothing', async (tool, file, secrets, text) => {
  for (const bundle of [POST_QUANTUM, await withKey('k8sserviceaccount', 'ed25519')]) {
    const folder = folderWith('v1.14.1');
    mkdirSync(folder.path('project'));
    writeFileSync(folder.path('project', file), text);
    writeFileSync(folder.path('project', secrets), renderBundle(bundle), { mode: 0o600 });

    const { code, stderr } = await folder.run(['import', tool, 'project', '--offline', '--to', 'new.yaml']);

    expect({ code, stderr }).toMatchObject({ code: 1, stderr: expect.stringMatching(/certs\.\w+\.key: is a/) });
    expect(existsSync(folder.path('new.yaml'))).toBe(false);
  }
});

test('a simulated cluster with mixed key types comes up, and a rotation keeps or strengthens each key', async () => {
  const blueprint = {
    controlPlanes: 1,
    workers: 1,
    talos: '1.15.0' as TalosVersion,
    kubernetes: KUBERNETES_VERSIONS.newer,
  } as const;
  const lab = new Lab(await openSimulatedBackend(blueprint), () => undefined);
  onTestFinished(() => lab.close());

  const mixed = await withKey('k8s', 'ecdsa-p256', await withKey('etcd', 'ecdsa-p521'));
  lab.writeFile('secrets.yaml', renderBundle(await withKey('k8sserviceaccount', 'ecdsa-p384', mixed)));
  await lab.ichor('apply --yes');
  await lab.ichor('rotate all --yes --confirm interrupt:all,overwrite:secrets,reboot:cp-1');

  expect(typesOf(parseBundle(lab.readFile('secrets.yaml')))).toEqual({
    os: 'ecdsa-p384',
    etcd: 'ecdsa-p521',
    k8s: 'ecdsa-p384',
    k8saggregator: 'ecdsa-p384',
    k8sserviceaccount: 'ecdsa-p384',
  });
});
