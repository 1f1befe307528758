/** Several clusters in one command: two of one machine each, over a shared base. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { systemRandom } from '../../../src/base/system.ts';
import { generateBundle, renderBundle } from '../../../src/secrets/bundle.ts';
import type { Backend } from '../../talos/lab/backend.ts';
import { Lab } from '../../talos/lab/lab.ts';
import { openSimulatedBackend } from '../../talos/lab/simulated-backend.ts';

let backend: Backend;
let lab: Lab;

function writeCluster(name: string, number: number, more = ''): void {
  const nodes = `nodes: { cp-${number}: { role: controlplane, address: 10.5.0.1${number} } }`;
  const own = `name: ${name}\nendpoint: https://10.5.0.1${number}:6443\nsecrets: ${name}.secrets.yaml\n${nodes}\n`;
  lab.writeFile(`fleet/${name}.yaml`, `extends: base.yaml\n${own}${more}`);
}

async function ichor(words: string, code: number): Promise<string> {
  let text = '';
  const ended = await backend.ichor(words.split(' '), (line) => (text += `${line}\n`)).ended;
  expect(ended, text).toBe(code);
  return text;
}

beforeAll(async () => {
  const options = { talos: 'v1.13.9', now: new Date(), random: systemRandom, serviceAccountKey: 'ecdsa-p256' } as const;
  const bundles = { staging: await generateBundle(options), production: await generateBundle(options) };
  backend = await openSimulatedBackend({ controlPlanes: 2, workers: 0, talos: '1.13.9', kubernetes: '1.34.3' });
  lab = new Lab(backend, () => {});
  const { talos, kubernetes, patches, network } = lab.file;
  const base = { ichor: 1, talos, kubernetes, patches, platform: 'container', network: { ...network, vip: undefined } };
  lab.writeFile('fleet/base.yaml', JSON.stringify(base));
  lab.writeFile('fleet/patches/sysctl.yaml', 'machine: { sysctls: {} }\n');
  for (const [name, bundle] of Object.entries(bundles))
    lab.writeFile(`fleet/${name}.secrets.yaml`, renderBundle(bundle));
  writeCluster('staging', 1);
  writeCluster('production', 2);
});
afterAll(() => lab.close());

test('apply goes in the stated order, and a failure in staging keeps production as it is', async () => {
  expect(await ichor('plan fleet', 2)).toMatch(/~ production +changes to 1 node\n~ staging +changes to 1 node/);
  expect(await ichor('apply fleet --order staging --yes', 0)).toMatch(/staging is up[^]*production is up/);
  expect(await ichor('status fleet', 0)).toMatch(/✓ production +healthy, 1 of 1 nodes ready\n✓ staging +healthy/);

  const quota = 'patches+: [{ cluster: { etcd: { extraArgs: { quota-backend-bytes: "4294967296" } } } }]\n';
  writeCluster('staging', 1, quota);
  writeCluster('production', 2, 'labels: { tier: new }\n');
  const stopped = await ichor('apply fleet --order staging --yes --confirm production/reboot:cp-1', 2);

  expect(stopped).toContain('Stopped at staging. Not applied: production.');
  expect(await ichor('plan fleet/production.yaml', 2)).toContain('tier');
});

test('the worst exit code is that of the fleet, and a broken file or a dead cluster hides no other', async () => {
  await lab.machines.stop('cp-1');
  expect(await ichor('status fleet', 5)).toMatch(/✓ production +healthy.*\n✗ staging +no node answers/);

  lab.writeFile('fleet/test.yaml', 'extends: base.yaml\nname: [\n');
  const { clusters } = JSON.parse(await ichor('status fleet --output json', 1));

  expect(clusters.map(({ name, exit }: { name: string; exit: number }) => `${name} ${exit}`)).toEqual([
    'production 0',
    'staging 5',
    'fleet/test.yaml 1',
  ]);
});

test('a folder is checked with a line for each cluster, without its base and patches', async () => {
  rmSync(join(backend.folder, 'fleet/test.yaml'), { force: true });

  expect(await ichor('check fleet', 0)).toMatch(/^✓ production .*\n✓ staging .*\n$/);
});

test.each([
  ['apply fleet --yes', 'applying a directory of clusters requires --order'],
  ['apply fleet --order test --yes', '--order lists test'],
  ['apply fleet --order staging --confirm reboot:cp-1', 'does not say which cluster'],
  ['plan fleet --node cp-1', '--node works with only one cluster'],
  ['check fleet/patches', 'has no cluster file'],
])('`ichor %s` is refused before anything runs', async (words, message) => {
  expect(await ichor(words, 1)).toContain(message);
});

test('two files of one name are refused', async () => {
  lab.writeFile('fleet/test.yaml', 'extends: staging.yaml\n');

  expect(await ichor('check fleet', 1)).toContain('both describe staging');
});

test.each([
  ['one file', 'staging.secrets.yaml', ['bundle-shared']],
  ['a copy', 'copy.yaml', ['bundle-shared']],
  ['a file that is yet to be created', 'new.yaml', []],
])('`check` of two clusters whose bundles are %s', async (_, secrets, rules) => {
  lab.writeFile('fleet/copy.yaml', `# Copied\n${lab.readFile('fleet/staging.secrets.yaml')}`);
  lab.writeFile(
    'fleet/lab.yaml',
    lab
      .readFile('fleet/production.yaml')
      .replace('name: production', 'name: lab')
      .replace('production.secrets.yaml', secrets),
  );

  const { clusters } = JSON.parse(await ichor('check fleet/staging.yaml fleet/lab.yaml --output json', rules.length));

  for (const { output } of clusters)
    expect(
      output.findings.flatMap((one: { rule: string; severity: string }) => (one.severity === 'error' ? one.rule : [])),
    ).toEqual(rules);
});
