/** What features get from the cluster file, and what stays in a cluster that an earlier Ichor has installed. */
import { expect, test } from 'vitest';
import { recipesOf, recipeText } from '../../../src/addons/recipes.ts';
import type { RunningAddon } from '../../../src/kubernetes/addons/observe.ts';
import { loadConfigured } from '../../../src/render/configured.ts';
import { operatorWorld } from '../../support/example-world.ts';
import { loadSound } from '../../support/cluster-file.ts';

const fileWith = (lines: string, node = '', network = '', talos = 'v1.14.7'): string => `
ichor: 1
name: home
endpoint: https://10.0.4.101:6443
talos: ${talos}
kubernetes: v1.36.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [1.1.1.1], ${network} }
scheduling: true
nodes:
  cp-1: { role: controlplane, platform: metal, address: 10.0.4.101, mac: "00:23:24:00:00:01", install: { disk: { serial: S1 } }, ${node} }
${lines}
`;

async function severitiesOf(rule: string, text: string): Promise<readonly string[]> {
  const { findings } = await loadConfigured({
    path: 'c.yaml',
    readFile: (path) => (path === 'c.yaml' ? text : undefined),
  });
  return findings.filter((one) => one.rule === rule).map(({ severity }) => severity);
}

const API = 'url: "https://pve.lan:8006", token: { env: PVE }, storage: a';
const PINNED = `${API}, fingerprint: "${'AB:'.repeat(31)}AB"`;
const MOUNT = 'install: { values: { extraVolumeMounts: [{ name: ca, mountPath: /etc/ssl/certs/pve.crt }] } }';

test.each([
  [PINNED, 'install: true', ['warning']],
  [`${API}, ca: ca.pem`, 'install: true', ['warning']],
  [PINNED, 'install: true, insecure: true', []],
  [PINNED, MOUNT, []],
  [PINNED, MOUNT.replace('/etc/ssl/certs', '/tmp'), ['warning']],
  [PINNED, 'install: false', []],
  [API, 'install: true', []],
  [PINNED, 'install: true, url: "https://other.lan"', ['notice']],
  ['', 'install: true, url: "https://pve.lan:8006", insecure: false', []],
])('Proxmox CSI beside %s with %s', async (proxmox, options, expected) => {
  const feature = `features: { proxmox-csi: { tokenId: a@pve!csi, token: { env: T }, storage: a, ${options} } }`;

  expect(await severitiesOf('proxmox-csi-trust', fileWith(feature, `proxmox: { node: pve, ${proxmox} }`))).toEqual(
    expected,
  );
});

const NVIDIA = 'features: { nvidia: { install: true } }';

test.each([
  ['', false],
  ['taints: { nvidia.com/gpu: "true:NoSchedule" }', false],
  ['taints: { nvidia.com/gpu: "true:NoExecute" }', true],
  ['taints: { dedicated: "gpu:NoSchedule" }', true],
])("NVIDIA's discovery gets tolerations only where the chart's own fall short: %s", async (taints, isSet) => {
  const [recipe] = recipesOf(await loadSound(fileWith(NVIDIA, taints)));

  expect(JSON.stringify(recipe?.source).includes('"node-feature-discovery":{"worker":{"tolerations"')).toBe(isSet);
});

const CILIUM = 'kubeProxy: false, cni: { cilium: { version: 1.21.0, values: { VALUES } } }';
const BOTH = 'features: { local-path: { default: true }, longhorn: { install: INSTALL } }';

test.each([
  [
    'feature-taint',
    1,
    fileWith(NVIDIA, 'patches: [{ machine: { nodeTaints: { a: "b:NoSchedule" } } }]', '', 'v1.13.9'),
  ],
  ['addon-values', 1, fileWith(BOTH.replace('INSTALL', 'true'))],
  ['addon-values', 0, fileWith(BOTH.replace('INSTALL', '{ values: { persistence: { defaultClass: false } } }'))],
  ['addon-values', 1, fileWith('', '', CILIUM.replace('VALUES', 'bpf: { datapathMode: netkit }'))],
  ['addon-values', 0, fileWith('', '', CILIUM.replace('VALUES', ''))],
  ['cilium-node-ports', 1, fileWith('', '', CILIUM.replace('VALUES', 'nodePort: { addresses: [10.0.5.0/24] }'))],
  ['cilium-node-ports', 0, fileWith('', '', CILIUM.replace('VALUES', 'nodePort: { addresses: [10.0.4.0/24] }'))],
])('%s is reported %d times (case %#)', async (rule, count, text) => {
  expect(await severitiesOf(rule, text)).toHaveLength(count);
});

test('the default class of local-path keeps its claims on the nodes that have the feature', async () => {
  const worker =
    '  w-1: { role: worker, platform: metal, address: 10.0.4.102, mac: "00:23:24:00:00:02", install: { disk: { serial: S2 } }, features: { local-path: false } }';
  const [recipe] = recipesOf(
    await loadSound(fileWith(`${worker}\nfeatures: { local-path: { install: true, default: true } }`)),
  );

  expect(recipe?.source).toMatchObject({
    changes: [{}, {}, { kind: 'StorageClass', allowedTopologies: [{ matchLabelExpressions: [{ values: ['cp-1'] }] }] }],
  });
});

test('only a first install gets the newer Longhorn', async () => {
  const textOf = async (install: string, running: readonly RunningAddon[] = []) =>
    recipesOf(await loadSound(fileWith(`features: { longhorn: { install: ${install} } }`)), running).map(recipeText);
  const running = { name: 'longhorn', version: '1.12.0', release: { name: 'longhorn' } } as unknown as RunningAddon;

  expect(await textOf('true')).toEqual(await textOf('{ version: 1.12.1 }'));
  expect(await textOf('true', [running])).toEqual(await textOf('{ version: 1.12.0 }'));
});

const LONGHORN = 'features: { longhorn: true }';
const secure = (value: boolean): string =>
  `patches: [{ apiVersion: v1alpha1, kind: VolumeConfig, name: EPHEMERAL, mount: { secure: ${value} } }]`;

test('a Longhorn node that runs without nosuid on /var stays so, until the file asks otherwise', async () => {
  const world = await operatorWorld(fileWith(LONGHORN, secure(false)));
  await world.apply();
  const planOf = async (node: string) =>
    (await (await operatorWorld(fileWith(LONGHORN, node), { inside: world })).plan()).plan;

  expect(await planOf('')).toMatchObject({ steps: [], differences: [] });
  expect(JSON.stringify(await planOf(secure(true)))).toContain('VolumeConfig/EPHEMERAL');
});

test('so does one that got the value with its upgrade to Talos 1.14', async () => {
  const world = await operatorWorld(fileWith(LONGHORN, '', '', 'v1.13.9'));
  await world.apply();
  const options = { inside: world, confirmed: ['reboot:cp-1'] };
  const upgrade = await (await operatorWorld(fileWith(LONGHORN, secure(false)), options)).apply();

  const { plan } = await (await operatorWorld(fileWith(LONGHORN), { inside: world })).plan();

  expect(upgrade.exit, upgrade.message).toBe(0);
  expect(JSON.stringify(world.simulation.world().machines)).toMatch(/secure\W+false/);
  expect(plan).toMatchObject({ steps: [], differences: [] });
});

test('a new Longhorn node gets nosuid on /var', async () => {
  const text = fileWith(LONGHORN);
  const world = await operatorWorld(text);
  await world.apply();

  expect(JSON.stringify(world.simulation.world().machines)).toMatch(/secure\W+true/);
});
