import { expect, test } from 'vitest';
import { places } from '../../../test/support/cluster-file.ts';
import { lintWith, rules } from '../../../test/support/linted.ts';

const SHOWN = /87654321|hunter2|ghp_abc/;

test.each([
  ['a feature', 'features: { tailscale: { authKey: 87654321 } }', 'error secret-as-text'],
  [
    'a patch',
    'patches: [{ machine: { registries: { config: { r: { auth: { password: 87654321 } } } } } }]',
    'warning secret-in-patch',
  ],
  ['the values of a chart', 'gitops: { argocd: { values: { adminPassword: 87654321 } } }', 'warning secret-in-values'],
  [
    'a BMC',
    'power: { ipmi: { address: 10.0.9.1, credentials: { username: a, password: 87654321 } } }',
    'error invalid-value',
  ],
])('an unquoted all-digit secret in %s is reported, and is not shown', async (_, line, expected) => {
  const findings = await lintWith(`${line}\n`);

  expect(rules(findings)).toContain(expected);
  expect(JSON.stringify(findings)).not.toMatch(SHOWN);
});

test.each([
  ['gitops: { argocd: { repo: "https://me:hunter2@git.example/ops" } }', '15:27'],
  ['gitops: { argocd: { repo: "https://ghp_abcdefgh@github.com/me/ops" } }', '15:27'],
  ['gates: { kafka: { http: "https://ops:hunter2@kafka.example/health" } }', '15:25'],
  ['image: { kernelArgs: ["talos.config=http://me:hunter2@boot.example/cp-1"] }', '15:23'],
])('credentials in a URL are a warning, and are not shown: %s', async (line, place) => {
  const findings = await lintWith(`${line}\n`);

  expect(places(findings)).toContain(`warning secret-as-text ${place}`);
  expect(JSON.stringify(findings)).not.toMatch(SHOWN);
});

test('the error for an invalid URL does not show its credentials', async () => {
  const findings = await lintWith('proxmox: { url: "https://root:hunter2@pve.example:8006", vmid: 300 }\n');

  expect(rules(findings)).toContain('error invalid-value');
  expect(JSON.stringify(findings)).not.toMatch(SHOWN);
});

test.each([
  'machine: { env: { https_proxy: "http://me:hunter2@proxy.example:3128" } }',
  'machine: { ca: { crt: a, key: hunter2 } }',
  'cluster: { aescbcEncryptionSecret: hunter2 }',
  'machine: { files: [{ path: /var/a, op: create, content: "-----BEGIN PRIVATE KEY-----\\nhunter2\\n-----END PRIVATE KEY-----" }] }',
])('a secret in a patch is detected by its field or its format: %s', async (patch) => {
  const findings = await lintWith(`patches:\n  - ${patch}\n`);

  expect(rules(findings)).toContain('warning secret-in-patch');
  expect(findings.find(({ rule }) => rule === 'secret-in-patch')?.hint).toContain('`variables`');
  expect(JSON.stringify(findings)).not.toMatch(SHOWN);
});

test('secret names and secret references are not reported as secrets', async () => {
  const values = 'redis: { existingSecret: redis, secretKey: password }, topologyKey: kubernetes.io/hostname, key: a';
  const findings = await lintWith(`gitops: { argocd: { repo: "https://git@git.example/ops", values: { ${values} } } }
variables: { PROXY: { env: PROXY } }
patches:
  - machine: { env: { https_proxy: "http://me:\${PROXY}@proxy.example:3128", no_proxy: 10.0.4.0/24, TOKEN: "\${PROXY}" } }
`);

  expect(rules(findings)).toEqual([]);
});
