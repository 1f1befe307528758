/** Compares configs that talhelper 3.1.16 generated for Talos 1.14 with the cluster file imported from the same project. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { bundle, importProject } from '../../../test/support/talhelper-import.ts';
import { readConfig } from '../facts/config.ts';
import { nodeWith } from '../observer/node-with-config.ts';
import { createDigest } from './digest.ts';
import { renderAll } from './render-nodes.ts';
import { defaultsOf } from './talos-defaults.ts';

test.each([
  ['new-cp-1', 'controlplane'],
  ['new-w-1', 'worker'],
])('the imported file requires no change on %s', async (name, role) => {
  const running = readFileSync(`test/fixtures/talos/talhelper-1.14-${role}.yaml`, 'utf8');
  const { cluster } = await importProject('newest-talos');
  const node = cluster?.nodes.find((one) => one.name === name);
  if (cluster === undefined || node === undefined) throw new Error('the import has the node');

  const { config = '', pin } = renderAll(cluster, { bundle, features: [] }).get(name) ?? {};

  const seen = await readConfig(
    nodeWith(running),
    {
      wanted: { config, talos: node.talos, defaults: defaultsOf(node), ...(pin && { pin }) },
      digest: createDigest('key'),
      talos: async () => 'v1.14.1',
    },
    {},
  );

  const asked = seen?.differences.filter((one) => one.isDefault !== true && one.isInert !== true);
  // Ignore the encryption config. The project has no secrets file, so the import assumes no existing Secrets that need the older key name.
  expect(asked?.filter(({ document }) => document !== 'KubeEtcdEncryptionConfig')).toEqual([]);
});
