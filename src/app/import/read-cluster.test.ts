import { beforeAll, expect, it } from 'vitest';
import { parse } from 'yaml';
import { foreignCluster, type ForeignCluster } from '../../../test/support/foreign-cluster.ts';
import { importRunning } from '../../../test/support/imported-life.ts';

const named = (name: string): string => `machine: { network: { hostname: ${name} } }`;
const gpu = {
  customization: { systemExtensions: { officialExtensions: ['siderolabs/amdgpu', 'siderolabs/amd-ucode'] } },
};
const machine = (name: string, last: number, more: object = {}) => ({
  name,
  role: name.startsWith('cp') ? ('controlplane' as const) : ('worker' as const),
  ip: `10.0.7.${last}`,
  mac: `00:23:24:00:07:${last}`,
  patches: [named(name)],
  ...more,
});
const withGpu = (name: string, last: number) =>
  machine(name, last, {
    schematic: gpu,
    disks: ['nvme0n1', 'sda'],
    patches: [named(name), 'machine: { nodeLabels: { accelerator: radeon } }'],
  });

let cluster: ForeignCluster;
beforeAll(async () => {
  cluster = await foreignCluster({
    name: 'lab',
    endpoint: 'https://10.0.7.11:6443',
    talos: 'v1.11.6',
    kubernetes: 'v1.34.1',
    prefix: 24,
    gateway: '10.0.7.1',
    machines: [machine('cp-1', 11), machine('plain', 21), withGpu('gpu-1', 31), withGpu('gpu-2', 32)],
  });
}, 120_000);

it("the import finds every node's identity and disk from one endpoint, and moves shared settings into a class", async () => {
  const { text, findings } = await importRunning(cluster, { endpoints: ['10.0.7.21'] });
  const file = parse(text);

  expect(findings).toEqual([]);
  expect(Object.keys(file.nodes)).toEqual(['cp-1', 'gpu-1', 'gpu-2', 'plain']);
  expect(file.nodes['gpu-2'], text).toMatchObject({
    class: 'gpu',
    uuid: '4c4c4544-0042-3510-8052-b4c04f4a3713',
    install: { disk: { serial: 'DISK30' } },
  });
  expect(file.classes.gpu).toMatchObject({
    extends: 'worker',
    image: { extensions: ['amdgpu', 'amd-ucode'] },
    labels: { accelerator: 'radeon' },
  });
});

it('the import fails if there are no endpoints, or none answers', async () => {
  await expect(importRunning(cluster, { endpoints: ['10.0.7.99'] })).rejects.toThrow('no endpoint is reachable');
  await expect(importRunning(cluster, { endpoints: [] })).rejects.toThrow('the talosconfig has no endpoints');
});

it('a powered-off node fails the import, unless `skipsUnreachable` skips it with a note', async () => {
  cluster.simulation.power('plain', 'off');

  await expect(importRunning(cluster)).rejects.toThrow(/some nodes are unreachable:\n {2}plain: /);
  const { text, notes } = await importRunning(cluster, { skipsUnreachable: true });

  expect(Object.keys(parse(text).nodes)).toEqual(['cp-1', 'gpu-1', 'gpu-2']);
  expect(notes).toContainEqual(expect.objectContaining({ kind: 'lost', place: 'plain' }));
});
