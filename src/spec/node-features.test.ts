import { expect, test } from 'vitest';
import { load, loadSound, spoiled } from '../../test/support/cluster-file.ts';
import type { Cluster } from './model.ts';
import { featuresOf, installedFeatures, secretsOf, withSecrets } from './node-features.ts';

const CLASSES = `
classes:
  old: { features: { nvidia: { branch: lts }, tailscale: { authKey: { env: OLD } } } }
  plain: { features: { tailscale: false } }
`;

const withClasses = (features: string): string =>
  spoiled(['cp-2: {', 'cp-2: { class: plain,'], ['w-1: {', 'w-1: { class: old,']) + CLASSES + features;

function optionsOn(cluster: Cluster, name: string): Readonly<Record<string, unknown>> {
  const resolved = withSecrets(cluster, ({ reference }) =>
    reference.kind === 'env' ? `value of ${reference.name}` : '',
  );
  const node = cluster.nodes.find((known) => known.name === name);
  const found = node === undefined ? [] : featuresOf(cluster, node, resolved);
  return Object.fromEntries(found.map(({ feature, use }) => [feature.name, use.options]));
}

test('a class can add a feature, override the options of a cluster feature, and disable a feature', async () => {
  const features =
    'features: { tailscale: { authKey: { env: KEY }, port: 41641 }, nvidia: { nodes: [cp-3], install: true } }\n';
  const cluster = await loadSound(withClasses(features));

  expect(optionsOn(cluster, 'cp-1')).toEqual({ tailscale: { authKey: 'value of KEY', port: 41641 } });
  expect(optionsOn(cluster, 'cp-2')).toEqual({});
  expect(optionsOn(cluster, 'w-1')).toEqual({
    tailscale: { authKey: 'value of OLD', port: 41641 },
    nvidia: { install: true, branch: 'lts' },
  });
  expect(installedFeatures(cluster).map(({ uses }) => uses.map(({ node }) => node.name))).toEqual([['cp-3', 'w-1']]);
  expect(secretsOf(cluster).map(({ reference }) => reference)).toEqual([
    { kind: 'env', name: 'KEY' },
    { kind: 'env', name: 'OLD' },
  ]);
});

test('a feature enabled by a class applies only to that class’s machines, and is validated like any other', async () => {
  const cluster = await loadSound(withClasses(''));
  const wrong = await load(withClasses('').replace('branch: lts', 'brunch: lts'));

  expect(optionsOn(cluster, 'cp-1')).toEqual({});
  expect(optionsOn(cluster, 'w-1')).toHaveProperty('nvidia', { branch: 'lts' });
  expect(wrong.findings[0]).toMatchObject({ rule: 'unknown-feature-option', where: { line: 17 } });
});
