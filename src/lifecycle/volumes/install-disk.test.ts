import { describe, expect, test } from 'vitest';
import { installConfig } from '../../../test/support/install-config.ts';
import { smallCluster } from '../../../test/support/small-cluster.ts';
import type { Install } from '../../spec/model.ts';
import type { ObservedDisk } from '../../observe/facts/observation.ts';
import { installDiskText, resolveInstallDisk } from './install-disk.ts';

function disk(name: string, more: Partial<ObservedDisk> = {}): ObservedDisk {
  return {
    name,
    devPath: `/dev/${name}`,
    sizeBytes: 1e12,
    readonly: false,
    cdrom: false,
    transport: 'ata',
    contents: [],
    ...more,
  };
}

const LINK = '/dev/disk/by-id/ata-Samsung_SSD_870_S6Z1';

const disks = [
  disk('sda', { model: 'Samsung SSD 870', serial: 'S6Z1', rotational: false, symlinks: [LINK] }),
  disk('sdb', { model: 'WDC WD40', serial: 'WX11', rotational: true, symlinks: ['/dev/disk/by-id/ata-WDC_WX11'] }),
  disk('nvme0n1', { transport: 'nvme', serial: '2TB1' }),
  disk('sr0', { cdrom: true, transport: 'virtio' }),
];

function configs(install: Omit<Install, 'wipe'>): readonly string[] {
  const nodes = { 'cp-1': { install: { ...install, wipe: false } } };
  const [node] = smallCluster({ controlPlanes: 1, nodes }).nodes;
  if (node === undefined) throw new Error('no node');
  return [installConfig(node, '1.13'), installConfig(node, '1.14')];
}

describe('installDiskText', () => {
  const [config = ''] = configs({ disk: { serial: 'S6Z1' } });

  test('names model, serial number, size and what is on the disk', () => {
    expect(installDiskText(config, disks)).toBe(
      '/dev/sda: Samsung SSD 870, serial S6Z1, 1000.0 GB (931.3 GiB); no known content; it will be overwritten',
    );
  });

  test('does not describe an unscanned disk as empty', () => {
    expect(installDiskText(config, [disk('sda', { serial: 'S6Z1', isUnread: true })])).toContain(
      'Talos has not read its contents yet',
    );
  });

  test('returns undefined if several disks match', () => {
    const [hdd = ''] = configs({ disk: { type: 'hdd' } });

    expect(installDiskText(hdd, [...disks, disk('sdc', { rotational: true })])).toBe(undefined);
  });
});

describe('the disk that a rendered config installs on', () => {
  test.each([
    [{ disk: { serial: 'S6Z*' } }, '/dev/sda'],
    [{ disk: { type: 'nvme' as const } }, '/dev/nvme0n1'],
    [{ disk: { type: 'hdd' as const } }, '/dev/sdb'],
    [{ disk: { model: 'WDC*', type: 'hdd' as const } }, '/dev/sdb'],
    [{ disk: { name: '/dev/sda' } }, '/dev/sda'],
    [{ disk: { name: LINK } }, '/dev/sda'],
    [{ device: '/dev/sdb' }, '/dev/sdb'],
    [{ device: LINK }, '/dev/sda'],
  ])('%j resolves to %s in both the 1.13 and the 1.14 config format', (install, devPath) => {
    for (const config of configs(install))
      expect(resolveInstallDisk(config, disks)).toMatchObject({ kind: 'found', disk: { devPath } });
  });

  test('`system_disk` is false for every disk, as in Talos before the install', () => {
    const [, config = ''] = configs({ disk: { match: 'disk.transport == "nvme" && !system_disk' } });

    expect(resolveInstallDisk(config, disks)).toMatchObject({ kind: 'found', disk: { devPath: '/dev/nvme0n1' } });
  });

  test('an ambiguous selector is reported with the matching disks', () => {
    for (const config of configs({ disk: { type: 'ssd' } }))
      expect(resolveInstallDisk(config, disks)).toMatchObject({
        kind: 'ambiguous',
        disks: [{ name: 'sda' }, { name: 'nvme0n1' }],
      });
  });

  test('a missing device is reported with the available disks, except read-only disks', () => {
    const [config = ''] = configs({ device: '/dev/vda' });

    const result = resolveInstallDisk(config, disks);

    expect(result).toMatchObject({
      kind: 'missing',
      why: expect.stringContaining('/dev/sda: Samsung SSD 870, serial S6Z1'),
    });
    expect(result).not.toMatchObject({ why: expect.stringContaining('sr0') });
  });

  test('an unknown symlink is reported with the available symlinks', () => {
    const [config = ''] = configs({ device: '/dev/disk/by-id/ata-other' });

    expect(resolveInstallDisk(config, disks)).toMatchObject({ kind: 'missing', why: expect.stringContaining(LINK) });
  });

  test('a symlink is `unread` until the node has listed its symlinks', () => {
    const [config = ''] = configs({ device: LINK });

    expect(resolveInstallDisk(config, [disk('sda'), disk('sdb')]).kind).toBe('unread');
  });

  test('a selector that Ichor cannot evaluate is `unjudged`, and a config without an install is `none`', () => {
    const [, config = ''] = configs({ disk: { match: 'disk.' } });

    expect(resolveInstallDisk(config, disks).kind).toBe('unjudged');
    expect(resolveInstallDisk('machine: {type: worker}', disks).kind).toBe('none');
  });
});
