import { expect, test } from 'vitest';
import { installConfig } from '../../../test/support/install-config.ts';
import { smallCluster } from '../../../test/support/small-cluster.ts';
import type { Install } from '../../spec/model.ts';
import { read, type ObservedDisk } from '../../observe/facts/observation.ts';
import { factsUnread } from '../../observe/observer/node-facts.ts';
import { installLosses, type InstallLosses } from './install-data-loss.ts';

const LINK = '/dev/disk/by-id/ata-S1';

function disk(name: string, more: Partial<ObservedDisk> = {}): ObservedDisk {
  const devPath = `/dev/${name}`;
  return { name, devPath, sizeBytes: 1e12, readonly: false, cdrom: false, transport: 'ata', contents: [], ...more };
}

function lossesOf(
  disks: readonly ObservedDisk[],
  install: Omit<Install, 'wipe'>,
  edit: (config: string) => string = String,
): InstallLosses {
  const nodes = { 'w-1': { install: { ...install, wipe: false } } };
  const node = smallCluster({ controlPlanes: 1, workers: 1, nodes }).nodes.find(({ name }) => name === 'w-1');
  if (node === undefined) throw new Error('no worker');
  const facts = { ...factsUnread('test'), disks: read(disks, 'test'), systemDisk: read(null, 'test') };
  const observed = { node: 'w-1', reached: { kind: 'maintenance', address: '10.0.4.151' }, facts } as const;
  return installLosses(node, observed, edit(installConfig(node)));
}

test('a disk selected by a symlink loses its data, regardless of `wipe`', () => {
  const used = disk('sda', { contents: ['EPHEMERAL'], symlinks: [LINK] });

  expect(lossesOf([used, disk('sdb')], { device: LINK })).toEqual({
    losses: ['EPHEMERAL on /dev/sda'],
    volumes: ['EPHEMERAL'],
    names: ['w-1'],
    unread: [],
  });
});

test("if a patch overrides the install disk, the losses are reported for the patch's disk", () => {
  const used = disk('sdb', { foreign: ['Ceph OSD on /dev/sdb'], contents: ['bluestore'] });
  const patched = (config: string): string => config.replace('/dev/sda', '/dev/sdb');

  expect(lossesOf([disk('sda'), used], { device: '/dev/sda' }, patched)).toEqual({
    losses: ['Ceph OSD on /dev/sdb'],
    volumes: [],
    names: ['w-1/sdb'],
    unread: [],
  });
});

test('a disk that Talos has not scanned yet counts as unread, not empty', () => {
  expect(lossesOf([disk('sda', { isUnread: true })], { device: '/dev/sda' })).toEqual({
    losses: [],
    volumes: [],
    names: ['w-1'],
    unread: ['the contents of /dev/sda'],
  });
});

test('if Ichor cannot evaluate the selector, the data on every disk is at risk', () => {
  const disks = [disk('sda', { contents: ['EPHEMERAL'] }), disk('sdb', { contents: ['xfs'] })];
  const odd = (): string => '{"machine": {"install": {"diskSelector": {"size": "about 1TB"}}}}';

  expect(lossesOf(disks, { device: '/dev/sda' }, odd).losses).toEqual(['EPHEMERAL on /dev/sda', 'xfs on /dev/sdb']);
});
