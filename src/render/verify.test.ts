import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { SOUND, loadSound } from '../../test/support/cluster-file.ts';
import type { Finding } from '../spec/finding.ts';
import type { SecretsBundle } from '../talos/secrets-bundle.ts';
import { renderNode } from './render.ts';
import { verifyNode } from './verify.ts';

const BUNDLE: SecretsBundle = parse(
  readFileSync(fileURLToPath(new URL('../../test/fixtures/secrets/a-contract-1.11.yaml', import.meta.url)), 'utf8'),
);
const IMAGE = { installer: 'factory.talos.dev/metal-installer/abc:v1.13.9', modules: [], sysctls: {} };

/** Returns the findings for all nodes. */
async function findings(
  more: string,
  features: { readonly name: string; readonly options: object }[] = [],
  talos = 'v1.13.9',
) {
  const cluster = await loadSound(`${SOUND.replace('v1.13.9', talos)}${more}`);
  return cluster.nodes.flatMap((node) => {
    const resolved = features.map(({ name, options }) => ({ name, options: { ...options } }));
    const input = { cluster, node, bundle: BUNDLE, features: resolved, image: IMAGE };
    return verifyNode(input, renderNode(input));
  });
}

function brief({ severity, rule, node, where }: Finding): string {
  return `${severity} ${rule} ${node} ${where?.line ?? '-'}`;
}

const LINES = SOUND.split('\n').length;

test('a valid cluster has no findings', async () => {
  expect(await findings('')).toEqual([]);
});

test.each([
  ['nameservers', 'machine.network.nameservers', '{ network: { nameservers: [9.9.9.9] } }'],
  ['timeservers', 'machine.time.servers', '{ time: { servers: [9.9.9.9] } }'],
])('a conflict between `%s` and a patch is reported in the names that the user wrote', async (key, field, patch) => {
  const file = SOUND.replace('v1.13.9', 'v1.12.1').replace('network:\n', `network:\n  ${key}: [1.1.1.1]\n`);
  const cluster = await loadSound(`${file}patches: [{ machine: ${patch} }]\n`);
  const input = { cluster, node: cluster.nodes[0] ?? expect.unreachable(), bundle: BUNDLE, features: [], image: IMAGE };

  expect(verifyNode(input, renderNode(input))).toMatchObject([
    {
      message: expect.stringContaining(`\`${key}\` is set in the cluster file, and again as \`${field}\` in a patch`),
      hint: expect.stringContaining('Remove one of them'),
    },
  ]);
});

test('a setting that Talos rejects on workers is reported only for workers, at the line that sets it', async () => {
  const found = await findings(
    'patches:\n  - machine:\n      features:\n        kubernetesTalosAPIAccess: { enabled: true, allowedRoles: [os:reader], allowedKubernetesNamespaces: [a] }\n',
  );

  expect(found.map(brief)).toEqual([expect.stringMatching(new RegExp(`^error talos-refuses w-1 ${LINES + 3}$`))]);
  expect(found[0]?.message).toContain('machine.features.kubernetesTalosAPIAccess');
});

test('an out-of-range value is reported at its line in the patch, for each affected node', async () => {
  const found = await findings(
    'patches:\n  - machine: { sysctls: { a: "1" } }\n  - { apiVersion: v1alpha1, kind: ZswapConfig, maxPoolPercent: 300 }\n',
  );

  expect(new Set(found.map(({ rule, where }) => `${rule} ${where?.line}`))).toEqual(
    new Set([`talos-refuses ${LINES + 2}`]),
  );
  expect(found.length).toBeGreaterThan(1);
});

test('a legacy patch that conflicts with the 1.14 documents is reported at its position, with the migration command', async () => {
  const found = await findings(
    'patches:\n  - machine: { install: { grubUseUKICmdline: true } }\n  - machine: { kubelet: { extraMounts: [{ destination: /a, source: /a, type: bind }] } }\n',
    [],
    'v1.14.1',
  );

  expect(new Set(found.map(({ where }) => where?.line))).toEqual(new Set([LINES + 1]));
  expect(found.map(({ hint }) => hint).join()).toContain('ichor config migrate - --to v1.14.1');
});

test('a legacy patch works on Talos 1.14 if documents can express it, even on workers', async () => {
  const patches =
    'patches:\n  - machine: { kubelet: { extraArgs: { v: "2" } } }\n  - cluster: { apiServer: { extraArgs: { v: "2" } } }\n';

  expect(await findings(patches, [], 'v1.14.1')).toEqual([]);
});

test('an unfilled placeholder from a feature is an error with a source position', async () => {
  const tailscale = { authKey: '${TAILSCALE_AUTHKEY}' };
  const found = await findings('features: { tailscale: { authKey: { env: KEY }, nodes: [w-1] } }\n', [
    { name: 'tailscale', options: tailscale },
  ]);

  expect(found.filter(({ severity }) => severity === 'error').map(brief)).toEqual([
    expect.stringMatching(/^error unresolved-placeholder w-1 \d+$/),
  ]);
});
