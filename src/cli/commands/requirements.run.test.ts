/** Tests operators' requirements through the commands that need no machine. */
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { CommandFolder, GENERATE_QUICKLY } from '../../../test/support/cli-in-process.ts';
import { fileOf, type Shape } from '../../../test/support/cluster-shape.ts';

const folder = new CommandFolder();
afterAll(() => folder.remove());

beforeAll(() => folder.run([...GENERATE_QUICKLY, '--to', 'secrets.yaml']));

async function ichor(words: string, more = '', shape: Partial<Shape> = {}): Promise<string> {
  writeFileSync(folder.path('cluster.yaml'), fileOf({ controlPlanes: 1, ...shape }) + more);
  const { stdout, stderr } = await folder.run(words.split(' '));
  return (stdout + stderr).replaceAll(/\s+/g, ' ');
}

const OOM =
  'patches: [{ apiVersion: v1alpha1, kind: OOMConfig, triggerExpression: "d_qos_memory_full_total[System] > 1.0" }]';
const CRI =
  'patches: [{ machine: { files: [{ path: /etc/cri/conf.d/cri.toml, op: overwrite, content: "version = 3" }] } }]';
const SERVER = '--server http://10.0.4.2:8080';

test.each<readonly [string, string, string, Partial<Shape>, RegExp]>([
  ['validates a config against its exact patch release', 'check', OOM, { talos: 'v1.12.1' }, /from 1\.12\.2 on/],
  ["reports a file that replaces containerd's config", 'check', CRI, {}, /cri\.toml/],
  [
    'refuses a reference to a node that does not exist',
    'check',
    'features: { watchdog: { nodes: [w-9] } }',
    {},
    /error.*w-9/,
  ],
  [
    'names an extension without its service config',
    'check',
    'image: { extensions: [tailscale] }',
    {},
    /extension-not-configured/,
  ],
  [
    "refuses kube-vip beside Talos' VIP",
    'check',
    'features: { kube-vip: {} }\npatches: [{ apiVersion: v1alpha1, kind: Layer2VIPConfig, name: 10.0.4.100, link: eth0 }]',
    {},
    /vip-both/,
  ],
  ['warns of an install disk that is named /dev/sdX', 'check', '', {}, /install-disk-by-name/],
  [
    'lists the components and checks of a feature',
    'explain longhorn',
    '',
    {},
    /Extensions: .*Check: ext-iscsid.*Check: pods/,
  ],
  ["links to an extension's documentation", 'explain iscsi-tools', '', {}, /https:\/\//],
  [
    "gives nodes the tailnet's name server",
    'render',
    '',
    { network: { nameservers: ['1.1.1.1', '100.100.100.100'] } },
    /1\.1\.1\.1.*100\.100\.100\.100/,
  ],
  [
    'puts a serial console on the command line',
    'image explain',
    'image: { kernelArgs: ["console=ttyS1,115200"] }',
    {},
    /console=ttyS1,115200/,
  ],
  [
    'exports fixed MAC addresses for a router',
    'export reservations',
    '',
    {},
    /00:23:24:00:00:01.*10\.0\.4\.101|10\.0\.4\.101.*00:23:24:00:00:01/,
  ],
])('ichor %s', async (...[, words, more, shape, expected]) => {
  expect(await ichor(words, more, shape)).toMatch(expected);
});

test('a matchbox export has groups and profiles, selects by MAC, and puts the version in the boot file paths', async () => {
  await ichor(`export netboot --to data ${SERVER} --for matchbox`, 'boot: { primary: pxe }');
  const read = (...path: readonly string[]) => JSON.parse(readFileSync(folder.path('data', ...path), 'utf8'));
  const group = read('groups', 'cp-1.json');

  expect(readdirSync(folder.path('data'))).toEqual(expect.arrayContaining(['groups', 'profiles']));
  expect(group.selector).toEqual({ mac: '00:23:24:00:00:01' });
  expect(read('profiles', `${group.profile}.json`).boot.kernel).toContain('v1.13.9');
});

test('an import from matchbox names a group whose profile is missing', async () => {
  for (const name of ['groups', 'profiles']) mkdirSync(folder.path('old', name), { recursive: true });
  const group = { id: 'a', profile: 'gone', selector: { mac: '00:23:24:00:00:01' } };
  writeFileSync(folder.path('old', 'groups', 'a.json'), JSON.stringify(group));

  expect(await ichor('import matchbox old --to imported')).toMatch(/gone/);
});

test('the exported Argo CD Application has a retry limit of five', async () => {
  await ichor('export gitops --to git', 'gitops: { argocd: { repo: https://git.example/ops } }');
  const files = readdirSync(folder.path('git'), { recursive: true, encoding: 'utf8' }).filter((name) =>
    name.endsWith('.yaml'),
  );

  expect(files.map((name) => readFileSync(folder.path('git', name), 'utf8')).join('')).toMatch(/retry:\s+limit: 5/);
});
