/** What an import must not change or lose, and where it points when it cannot read a folder. */
import { readFileSync } from 'node:fs';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { parse } from 'yaml';
import { machinesFor } from '../../src/sim/from-cluster.ts';
import { CommandFolder } from '../support/cli-in-process.ts';
import { loadSound } from '../support/cluster-file.ts';
import { writeFiles } from '../support/imported-life.ts';

let folder: CommandFolder;
beforeEach(() => void (folder = new CommandFolder()));
afterEach(() => folder.remove());

async function imported(node: object, more: object = {}) {
  const versions = { clusterName: 'one', talosVersion: 'v1.13.9', kubernetesVersion: 'v1.34.1' };
  const nodes = [{ hostname: 'one', ipAddress: '10.0.4.11', controlPlane: true, installDisk: '/dev/sda', ...node }];
  writeFiles(folder, { 'talconfig.yaml': { ...versions, endpoint: 'https://10.0.4.11:6443', nodes, ...more } });
  const { code, stderr } = await folder.run(['import', 'talhelper', '--offline', '--to', 'cluster.yaml']);
  const text = readFileSync(folder.path('cluster.yaml'), 'utf8');
  return { code, stderr, text, file: parse(text) };
}

it('texts stay as talhelper 3.1.16 renders them', async () => {
  writeFiles(folder, { 'f.yaml': '---\na: 1\n' });
  const options = { configTxt: 'gpu_mem=128\nkernel=u-boot.bin\n' };
  const contents = 'apiVersion: v1  \nkind: Namespace \nmetadata: { name: a }\n';
  const patch = (name: string, end: string): string =>
    `machine:\n  files:\n    - path: /var/${name}\n      op: create\n      content: |\n        ${name}${end}`;

  const { code, stderr, file } = await imported(
    {
      machineSpec: { arch: 'arm64' },
      schematic: { overlay: { name: 'rpi_generic', image: 'siderolabs/sbc-raspberrypi', options } },
      machineFiles: [{ content: '@./f.yaml', path: '/var/f', op: 'create' }],
      patches: [patch('open', ''), patch('closed', '\n')],
    },
    { cniConfig: { name: 'flannel' }, inlineManifests: [{ name: 'a', contents }] },
  );

  expect(code, stderr).toBe(0);
  expect(stderr).not.toContain('not explained');
  expect(file.nodes.one.image.overlay.options).toEqual(options);
  expect(file.patches).toEqual([{ cluster: { inlineManifests: [{ name: 'a', contents }] } }]);
  expect([...file.classes.controlplane.patches, ...file.nodes.one.patches]).toMatchObject(
    ['a: 1\n', 'open', 'closed\n'].map((content) => ({ machine: { files: [{ content }] } })),
  );
});

it('an endpoint that is the name of the only node is outside', async () => {
  const { code, file } = await imported({ ipAddress: 'one.lan' }, { endpoint: 'https://one.lan:6443' });

  expect({ code, endpoint: file.endpoint }).toMatchObject({ code: 0, endpoint: { outside: expect.any(String) } });
});

it('a file with an error is written, and the import ends with 1', async () => {
  const { code, text } = await imported({ schematic: { customization: { extraKernelArgs: ['-pti'] } } });

  expect({ code, isMarked: text.includes('# Fix:') }).toEqual({ code: 1, isMarked: true });
});

it('a machine with the guest agent is a VM, for the lint and for a rehearsal', async () => {
  const officialExtensions = ['siderolabs/qemu-guest-agent', 'siderolabs/iscsi-tools'];

  const { text } = await imported({ schematic: { customization: { systemExtensions: { officialExtensions } } } });

  expect((await folder.run(['check'])).stdout).not.toContain('bare metal');
  expect(machinesFor(await loadSound(text))).toMatchObject([{ manufacturer: 'QEMU' }]);
});

it.each([
  ['talm', { 'Chart.yaml': 'name: x\n', 'values.yaml': 'a: {{ .b }}\n' }],
  ['templates', { 'machineconfig.yaml.j2': 'machine: {{ x }}\n' }],
  ['Terraform', { 'main.tf': '' }],
  ['patches', { 'a.yaml': 'machine: { sysctls: { a: b } }\n' }],
])('a folder of %s points to the running nodes', async (_, files) => {
  writeFiles(folder, files);

  const { code, stderr } = await folder.run(['import', 'talosctl', '.']);

  expect(code).toBe(1);
  expect(stderr).toContain('ichor import cluster --talosconfig');
});
