import { expect, test } from 'vitest';
import { loadCluster } from './load.ts';
import { variedFile } from '../../test/support/checked.ts';

function load(values: string) {
  const files: Record<string, string> = {
    'cluster.yaml': variedFile(`network: { cni: { cilium: { values: ${values} } } }`),
    'umbrella.yaml': 'other: 1\ncilium: { MTU: 1400, debug: { enabled: true } }\n',
    'site#1.yaml': 'MTU: 9000\n',
  };
  return loadCluster({ path: 'cluster.yaml', readFile: (path) => files[path] });
}

test('FILE#KEY gives the values under that key, and later files override them', async () => {
  const { cluster } = await load('[umbrella.yaml#cilium, site#1.yaml]');

  expect(cluster).toHaveProperty('network.cni.install.values', { MTU: 9000, debug: { enabled: true } });
});

test.each(['cillium', 'other'])('the key %s, which holds no map, is an error', async (key) => {
  const { findings } = await load(`umbrella.yaml#${key}`);

  expect(findings).toMatchObject([
    { severity: 'error', message: `values file umbrella.yaml has no map under \`${key}\`` },
  ]);
});
