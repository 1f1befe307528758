/** How the offline commands handle a static address in a node's boot media. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { afterAll, expect, test } from 'vitest';
import { parse } from 'yaml';
import { CommandFolder } from '../../../../test/support/cli-in-process.ts';
import { decodeMeta } from '../../../talos/meta/transport.ts';

const folder = new CommandFolder();
afterAll(() => folder.remove());

function run(keys: string, ...args: readonly string[]) {
  const address = /address: (10.0.4.102|dhcp)/.test(keys) ? '' : 'address: 10.0.4.101, ';
  writeFileSync(
    folder.path('cluster.yaml'),
    `ichor: 1
name: lab
endpoint: https://lab.example:6443
talos: v1.13.9
kubernetes: v1.36.3
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [1.1.1.1] }
nodes:
  cp-1: { role: controlplane, mac: "00:23:24:00:00:01", install: { disk: virtio }, ${address}${keys} }
`,
  );

  return folder.run(args);
}

const STATIC = 'image: { staticAddress: true }';
const own = (address: string, image = ''): string =>
  `image: { ${image}meta: [{ key: 10, value: { links: [{ name: eth0, up: true, layer: platform }], addresses: [{ address: 10.0.4.101/24, linkName: eth0, layer: platform, ${address} }] } }] }`;
const CLASSIC = 'kernelArgs: [net.ifnames=0], ';

test('the schematic of the boot media has address, route, hostname and resolvers under key 10', async () => {
  const { stdout } = await run(STATIC, 'image', 'schematic', '--output', 'json');
  const [installer, media] = JSON.parse(stdout).schematics.map(({ schematic }: { schematic: string }) =>
    parse(schematic),
  );

  expect(installer).toEqual({ customization: {} });
  expect(media.customization.meta).toMatchObject([{ key: 10 }]);
  expect(parse(media.customization.meta[0].value)).toMatchObject({
    addresses: [{ address: '10.0.4.101/24', linkName: 'enx002324000001', flags: 'permanent', layer: 'platform' }],
    links: [{ name: 'enx002324000001', up: true, layer: 'platform' }],
    routes: [{ gateway: '10.0.4.1', layer: 'platform' }],
    hostnames: [{ hostname: 'cp-1', layer: 'platform' }],
    resolvers: [{ dnsServers: ['1.1.1.1'], layer: 'platform' }],
  });
});

test('changing the address changes the boot media, but not the installer', async () => {
  const urlsOf = async (keys: string) =>
    JSON.parse((await run(keys, 'image', 'urls', '--output', 'json')).stdout).nodes[0].urls;

  const before = await urlsOf(STATIC);
  const after = await urlsOf(`${STATIC}, address: 10.0.4.102`);

  expect(Object.keys(before).filter((name) => before[name] !== after[name])).toEqual([
    'iso',
    'pxe',
    'uki',
    'diskImage',
    'qcow2',
  ]);
});

test('a network boot has the address on its command line, compressed', async () => {
  const { code, stderr } = await run(
    `${STATIC}, boot: { primary: pxe, server: "http://10.0.4.2" }`,
    'export',
    'netboot',
    '--to',
    'boot',
  );
  const files = readdirSync(folder.path('boot'), { recursive: true, encoding: 'utf8' }).filter((name) =>
    /\.(ipxe|json)$/.test(name),
  );
  const text = files.map((name) => readFileSync(folder.path('boot', name), 'utf8')).join('\n');
  const [, encoded = ''] = /talos\.environment=INSTALLER_META_BASE64=([\w+/=]+)/.exec(text) ?? [];

  expect(code, stderr).toBe(0);
  expect(encoded).toMatch(/^H4sI/);
  expect(decodeMeta(encoded)).toEqual([{ key: 10, value: expect.stringContaining('10.0.4.101/24') }]);
});

test('`image explain` says that the public factory shows the address to anyone with the id', async () => {
  expect((await run(STATIC, 'image', 'explain')).stdout).toMatch(/anyone .* can read .* at the public factory/);
});

test.each([
  [STATIC, []],
  [own('family: INET4, flags: "Permanent,nodad"', CLASSIC), []],
  [own('family: ipv4', CLASSIC), ['meta-invalid']],
  [own('flags: ""', CLASSIC), ['meta-invalid']],
  [own('flags: "permanent|nodad"', CLASSIC), ['meta-invalid']],
  [own('mask: 24', CLASSIC), ['meta-unknown-key']],
  [own('family: inet4'), ['meta-link-name']],
  [`address: 10.0.4.102, ${own('', CLASSIC)}`, ['meta-other-address']],
  [own('', 'staticAddress: true, '), ['meta-invalid']],
  ['image: { meta: [{ key: 12, value: "a;b" }] }', ['meta-invalid']],
  [`image: { staticAddress: true, schematic: ${'a'.repeat(64)} }`, ['meta-invalid']],
  [`${STATIC}, gateway: 10.5.0.1`, ['meta-gateway-unreachable']],
  [`${STATIC}, platform: nocloud`, ['meta-platform']],
  [`${STATIC}, address: dhcp`, ['meta-no-address']],
])('for %s, `check` reports %j', async (keys, rules) => {
  const { findings } = JSON.parse((await run(keys, 'check', '--output', 'json')).stdout);

  expect(findings.map(({ rule }: { rule: string }) => rule).filter((rule: string) => rule.startsWith('meta-'))).toEqual(
    rules,
  );
});

test('`check` reports that a Proxmox token cannot set kernel arguments, and points to kernelArgs', async () => {
  const { code, stdout, stderr } = await run('proxmox: { args: "-append x" }', 'check');

  expect(code).toBe(1);
  expect(stdout + stderr).toMatch(/root@pam[^]*kernelArgs/);
});
