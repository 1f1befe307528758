import { readFileSync, writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { CommandFolder } from '../../../test/support/cli-in-process.ts';
import { loadSound } from '../../../test/support/cluster-file.ts';
import { configOf } from '../../render/configured.ts';
import { valueAt } from '../../spec/patch-facts.ts';
import { sampled } from '../../../test/support/runs.ts';

const COMMON = 'clusterName: t\ntalosVersion: v1.14.1\nkubernetesVersion: v1.36.3';

test.each(
  sampled(
    ['talhelper', 'topf', 'talosctl'].flatMap((tool) =>
      ['https://10.0.4.11', 'https://10.0.4.11:6443/'].map((url) => [tool, url]),
    ),
  ),
)('import %s keeps the token issuer %s on Talos 1.14', async (tool, url) => {
  const folder = new CommandFolder();
  onTestFinished(() => folder.remove());

  if (tool === 'talhelper')
    writeFileSync(
      folder.path('old.yaml'),
      `${COMMON}
endpoint: ${url}
nodes:
  - { hostname: a, ipAddress: 10.0.4.11, installDisk: /dev/sda, controlPlane: true }
  - { hostname: b, ipAddress: 10.0.4.12, installDisk: /dev/sda }
`,
    );
  else if (tool === 'topf')
    writeFileSync(
      folder.path('old.yaml'),
      `${COMMON}
clusterEndpoint: ${url}
nodes: [{ host: a, ip: 10.0.4.11, role: control-plane }, { host: b, ip: 10.0.4.12, role: worker }]
`,
    );
  else {
    await folder.run(
      'config generate t https://old:6443 --talos-version v1.14.1 -t controlplane -o old.yaml'.split(' '),
    );
    const config = readFileSync(folder.path('old.yaml'), 'utf8').replaceAll('https://old:6443', url);
    const link =
      '{ apiVersion: v1alpha1, kind: LinkConfig, name: eno1, addresses: [{ address: 10.0.4.11/24 }], routes: [{ gateway: 10.0.4.1 }] }';
    writeFileSync(folder.path('old.yaml'), `${config}---\n${link}\n`);
  }

  await folder.run(['import', tool, 'old.yaml', '--offline', '--to', 'cluster.yaml']);

  const cluster = await loadSound(readFileSync(folder.path('cluster.yaml'), 'utf8'));
  const configs = cluster.nodes.map((node) => configOf(cluster, node));
  const documents = configs.flatMap((config) => config?.documents?.() ?? []);
  expect(documents.flatMap((one) => valueAt(one, 'issuer', 'issuerURL') ?? [])).toEqual([url]);
  for (const config of configs) expect(config?.kubernetes.endpoint).toBe(url);
});
