import { expect, test } from 'vitest';
import { smallCluster } from '../../test/support/small-cluster.ts';
import type { Install } from '../spec/model.ts';
import type { DiskDefinition } from './definition.ts';
import { machinesFor } from './from-cluster.ts';
import { diskLinks } from './machine/disk-links.ts';
import { loadSound, SOUND } from '../../test/support/cluster-file.ts';
import { variedFile } from '../../test/support/checked.ts';

function diskOf(install: Omit<Install, 'wipe'>): DiskDefinition | undefined {
  const nodes = { 'cp-1': { install: { ...install, wipe: false } } };
  return machinesFor(smallCluster({ controlPlanes: 1, nodes }))[0]?.disks[0];
}

test.each([{ device: '/dev/nvme0n1' }, { disk: { name: '/dev/nvme0n1' } }])(
  'a machine has the install disk that the cluster file selects with %j',
  (install) => {
    expect(diskOf(install)).toMatchObject({ name: 'nvme0n1', transport: 'nvme' });
  },
);

test.each([
  [{ kind: 'path', path: '/dev/nvme0n1' }],
  [{ kind: 'selector', selector: { type: 'nvme' } }],
  [{ kind: 'expression', match: "disk.transport == 'nvme'" }],
] as const)('a machine has the install disk that a patch selects with %j', (target) => {
  const cluster = smallCluster({ controlPlanes: 1, nodes: { 'cp-1': { install: { wipe: false } } } });

  expect(machinesFor(cluster, { installOf: () => target })[0]?.disks).toMatchObject([{ name: 'nvme0n1' }]);
});

test.each([
  ['<= 2TB', 2e12],
  ['2TB', 2e12],
  ['< 2TB', 1.8e12],
])('a disk that is sized for its volumes still matches its size selector %s', (size, sizeBytes) => {
  const volumes = [
    { kind: 'system', name: 'EPHEMERAL', disk: { match: 'system_disk' }, maxSizeBytes: 50_000_000_000n },
    { kind: 'user', name: 'data', disk: { type: 'nvme' }, maxSizeBytes: 1_900_000_000_000n },
  ];
  const nodes = { 'cp-1': { install: { disk: { type: 'nvme', size }, wipe: false }, volumes } } as never;

  expect(machinesFor(smallCluster({ controlPlanes: 1, nodes }))[0]?.disks).toMatchObject([{ sizeBytes }]);
});

test('the install disk has the symlink that the cluster file refers to', () => {
  const link = '/dev/disk/by-id/nvme-Samsung_S6Z1';
  const disk = diskOf({ device: link });

  expect(disk).toMatchObject({ name: 'sda' });
  expect(disk === undefined ? [] : diskLinks(disk)).toContain(link);
});

test('a disk has room for the volumes of a patch', async () => {
  const provisioning = '{ diskSelector: { match: system_disk }, minSize: 500GB, maxSize: 500GB }';
  const cluster = await loadSound(
    `${SOUND}patches: [{ apiVersion: v1alpha1, kind: UserVolumeConfig, name: data, provisioning: ${provisioning} }]\n`,
  );

  expect(machinesFor(cluster)[0]?.disks[0]?.sizeBytes).toBeGreaterThan(600e9);
});

test.each([
  ['[eno1]', 'eno1'],
  ['"bond0 enp+"', 'enp1'],
  ['[bond0]', 'eth0'],
])("with Cilium's devices %s, a machine has the card %s", async (devices, name) => {
  const cluster = await loadSound(variedFile(`network: { cni: { cilium: { values: { devices: ${devices} } } } }`));

  expect(machinesFor(cluster)[0]?.links).toMatchObject([{ name }]);
});
