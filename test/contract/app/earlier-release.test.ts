/**
 * Clusters that an earlier release has made: a new release alone changes nothing on their nodes. `test/fixtures/rendered` has what that release
 * rendered of the same file; a rendering that has to become another one needs a difference that changes nothing, or a way to leave such nodes alone.
 */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { createDigest } from '../../../src/observe/machine-config/digest.ts';
import { createOlderForms, renderAll } from '../../../src/observe/machine-config/render-nodes.ts';
import { readConfig } from '../../../src/observe/facts/config.ts';
import { nodeWith } from '../../../src/observe/observer/node-with-config.ts';
import { loadConfigured } from '../../../src/render/configured.ts';
import type { SecretsBundle } from '../../../src/talos/secrets-bundle.ts';

const FIXTURES = new URL('../../fixtures/', import.meta.url);

function fixture(path: string): string {
  return readFileSync(new URL(path, FIXTURES), 'utf8');
}

test.each(['1.11', '1.12', '1.13', '1.14'])('Talos %s: no node differs from the file', async (minor) => {
  const path = `${minor}/cluster.yaml`;
  const { cluster } = await loadConfigured({ path, readFile: (name) => fixture(`rendered/${name}`) });
  if (cluster === undefined) throw new Error('the file has errors');

  const bundle: SecretsBundle = parse(fixture('secrets/a-contract-1.11.yaml'));
  const secrets = { bundle, features: [] };
  const olderOf = createOlderForms(cluster, secrets);

  for (const [node, { config, released, imageNeeds, pin }] of renderAll(cluster, secrets)) {
    const spec = cluster.nodes.find(({ name }) => name === node);
    const older = spec === undefined ? () => [] : olderOf(spec);
    const wanted = {
      config,
      imageNeeds,
      older,
      ...(pin && { pin }),
      talos: cluster.talos,
      ...(released === undefined ? {} : { released }),
    };
    const seen = await readConfig(
      nodeWith(fixture(`rendered/${minor}/${node}.yaml`)),
      { wanted, digest: createDigest('key'), talos: async () => cluster.talos },
      {},
    );

    expect(seen?.differences.filter(({ isInert }) => isInert !== true)).toEqual([]);
    expect(seen?.lacks ?? []).toEqual([]);
  }
});
