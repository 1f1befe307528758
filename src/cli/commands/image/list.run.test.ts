/** The output of `ichor image` for one cluster file. Each command runs once, for all nodes. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { runInProcess } from '../../../../test/support/cli-in-process.ts';

const folder = mkdtempSync(join(tmpdir(), 'ichor-image-'));
afterAll(() => rmSync(folder, { recursive: true }));

const PINNED = 'registry.example/own-installer:v1.13.9';
const FILE = `ichor: 1
name: lab
endpoint: https://10.0.4.101:6443
talos: v1.13.9
kubernetes: v1.35.4
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1 }
image: { kernelArgs: [-talos.halt_if_installed, net.ifnames=0] }
classes:
  vm: { platform: nocloud, hardware: [qemu] }
  metal: { install: { disk: nvme } }
nodes:
  cp-1: { role: controlplane, class: vm, address: 10.0.4.101, mac: "00:23:24:00:00:01", talos: v1.13.8 }
  amd-1:
    role: worker
    class: metal
    hardware: [amd-apu]
    address: 10.0.4.111
    mac: "00:23:24:00:00:11"
    boot: { primary: usb, backup: pxe, media: { talos: v1.13.4 } }
  amd-2: { role: worker, class: metal, hardware: [amd-strix-halo], address: 10.0.4.112, mac: "00:23:24:00:00:12" }
  intel-1:
    role: worker
    class: metal
    hardware: [intel]
    address: 10.0.4.113
    mac: "00:23:24:00:00:13"
    image: { extensions: [siderolabs/iscsi-tools], secureboot: true }
  intel-2:
    role: worker
    class: metal
    hardware: [intel]
    address: 10.0.4.114
    mac: "00:23:24:00:00:14"
    image: { extensions: [iscsi-tools], factory: factory.nas.example }
  own-1:
    role: worker
    class: metal
    address: 10.0.4.115
    mac: "00:23:24:00:00:15"
    patches: [{ machine: { install: { image: "${PINNED}" } } }]
`;

interface ListedNode {
  readonly node: string;
  readonly talos: string;
  readonly schematicId: string;
  readonly extensions: readonly string[];
  readonly kernelArgs: readonly string[];
  readonly installer: string;
}

async function nodesOf<T>(...args: readonly string[]): Promise<readonly T[]> {
  const { code, stdout, stderr } = await runInProcess(['image', ...args, '--output', 'json'], folder);
  expect(code, stderr).toBe(0);
  return JSON.parse(stdout).nodes;
}

let listed: ReadonlyMap<string, ListedNode> = new Map();

beforeAll(async () => {
  writeFileSync(join(folder, 'cluster.yaml'), FILE);
  listed = new Map((await nodesOf<ListedNode>('list')).map((one) => [one.node, one]));
});

it('virtual machines, AMD and Intel nodes have schematics of their own, with their agent or microcode', () => {
  const names = ['cp-1', 'amd-1', 'intel-1'];

  expect(names.map((name) => listed.get(name)?.extensions)).toEqual([
    ['qemu-guest-agent'],
    ['amd-ucode', 'amdgpu'],
    ['intel-ucode', 'iscsi-tools'],
  ]);
  expect(new Set(names.map((name) => listed.get(name)?.schematicId)).size).toBe(3);
});

it('an extension with and without its prefix makes the same schematic', () => {
  expect(listed.get('intel-1')?.schematicId).toBe(listed.get('intel-2')?.schematicId);
});

it('the hardware profiles of two AMD chips give the same extensions', () => {
  expect(listed.get('amd-2')?.extensions).toEqual(listed.get('amd-1')?.extensions);
});

it("a cluster-wide kernel argument is in every node's schematic", () => {
  for (const { kernelArgs } of listed.values()) expect(kernelArgs).toContain('net.ifnames=0');
});

it('installers come from the public factory, or from the one that the node names', () => {
  expect(listed.get('amd-1')?.installer).toMatch(/^factory\.talos\.dev\/metal-installer\//);
  expect(listed.get('intel-2')?.installer).toMatch(/^factory\.nas\.example\/metal-installer\//);
});

it('a node may have a Talos version of its own', () => {
  expect([listed.get('cp-1')?.talos, listed.get('amd-1')?.talos]).toEqual(['v1.13.8', 'v1.13.9']);
});

it('every URL has the schematic, the version and the platform of its node', async () => {
  const nodes = await nodesOf<{ readonly urls: Readonly<Record<string, string>> }>('urls', '-n', 'cp-1,intel-1');
  const [vm, metal] = ['cp-1', 'intel-1'].map((name) => listed.get(name)?.schematicId);

  expect(nodes.map(({ urls }) => urls)).toMatchObject([
    {
      installer: `factory.talos.dev/nocloud-installer/${vm}:v1.13.8`,
      iso: `https://factory.talos.dev/image/${vm}/v1.13.8/nocloud-amd64.iso`,
      pxe: `https://pxe.factory.talos.dev/pxe/${vm}/v1.13.8/nocloud-amd64`,
      kernel: `https://factory.talos.dev/image/${vm}/v1.13.8/kernel-amd64`,
      initramfs: `https://factory.talos.dev/image/${vm}/v1.13.8/initramfs-amd64.xz`,
    },
    {
      installer: `factory.talos.dev/metal-installer-secureboot/${metal}:v1.13.9`,
      iso: `https://factory.talos.dev/image/${metal}/v1.13.9/metal-amd64-secureboot.iso`,
    },
  ]);
});

it("`image urls --node` prints that node's installer, even if a patch sets it", async () => {
  const installers = await Promise.all(
    ['amd-1', 'own-1'].map((name) =>
      nodesOf<{ readonly node: string; readonly urls: { readonly installer: string } }>('urls', '--node', name),
    ),
  );

  expect(installers).toMatchObject([
    [{ node: 'amd-1', urls: { installer: listed.get('amd-1')?.installer } }],
    [{ node: 'own-1', urls: { installer: PINNED } }],
  ]);
});

it('explain shows the final kernel command line, and describes the first boot', async () => {
  const [explained] = await nodesOf<{
    readonly commandLine: readonly string[];
    readonly parts: readonly { readonly text: string }[];
    readonly boot: readonly string[];
  }>('explain', '--node', 'amd-1');
  const boot = explained?.boot.join('\n');

  expect(explained?.commandLine).toEqual(expect.arrayContaining(['talos.platform=metal', 'pti=on', 'net.ifnames=0']));
  expect(explained?.parts).toContainEqual(expect.objectContaining({ text: '-talos.halt_if_installed' }));
  expect(boot).toMatch(/disk.*USB.*network/);
  expect(boot).toMatch(/v1\.13\.4.*memory/);
  expect(boot).toMatch(/installs v1\.13\.9/);
});

it('an unknown key in a schematic is an error', async () => {
  writeFileSync(join(folder, 'schematic.yaml'), 'customization:\n  configPatches: [a]\n');

  const { code, stderr } = await runInProcess(['image', 'id', 'schematic.yaml'], folder);

  expect([code, stderr]).toEqual([1, expect.stringContaining('unknown key "configPatches"')]);
});
