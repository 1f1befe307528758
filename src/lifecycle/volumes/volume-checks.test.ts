import { describe, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { installConfig } from '../../../test/support/install-config.ts';
import { smallCluster } from '../../../test/support/small-cluster.ts';
import { volumeSettings } from '../../render/settings/volumes.ts';
import type { NodeSpec, Volume } from '../../spec/model.ts';
import { read, type NodeObservation, type ObservedDisk, type SystemDisk } from '../../observe/facts/observation.ts';
import { factsUnread } from '../../observe/observer/node-facts.ts';
import { volumeFindings } from './volume-checks.ts';

const GB = 10n ** 9n;
const SDA: ObservedDisk = disk('sda', 250e9, { serial: 'S1', transport: 'ata' });
const NVME: ObservedDisk = disk('nvme0n1', 1000e9, { serial: 'N1', transport: 'nvme' });

function disk(name: string, sizeBytes: number, more: Partial<ObservedDisk>): ObservedDisk {
  return { name, devPath: `/dev/${name}`, sizeBytes, readonly: false, cdrom: false, contents: [], ...more };
}

function volume(name: string, gigabytes: bigint, selector: Volume['disk']): Volume {
  const size = gigabytes * GB;
  return { name, minSizeBytes: size, maxSizeBytes: size, grow: false, disk: selector, kind: 'user' };
}

interface Seen {
  readonly disks?: readonly ObservedDisk[];
  readonly systemDisk?: SystemDisk | null;
  readonly kind?: 'maintenance' | 'secure';
  /** What patches have added to the config. */
  readonly documents?: readonly object[];
  readonly userDisks?: readonly { readonly device: string }[];
}

function rulesOf(volumes: readonly Volume[], seen: Seen = {}, more: Partial<NodeSpec> = {}): readonly string[] {
  return remarksOf(volumes, seen, more).map(({ severity, rule }) => `${severity} ${rule}`);
}

function remarksOf(
  volumes: readonly Volume[],
  seen: Seen,
  more: Partial<NodeSpec> = {},
): ReturnType<typeof volumeFindings> {
  const nodes = { 'w-1': { volumes, install: { disk: { serial: 'S1' }, wipe: false }, ...more } };
  const cluster = smallCluster({ controlPlanes: 1, workers: 1, nodes });
  const node = cluster.nodes.find(({ name }) => name === 'w-1');
  if (node === undefined) throw new Error('no worker');

  const observed: NodeObservation = {
    node: 'w-1',
    reached: { kind: seen.kind ?? 'maintenance', address: '10.0.4.151' },
    facts: {
      ...factsUnread('test'),
      disks: read(seen.disks ?? [SDA, NVME], 'test'),
      systemDisk: read(seen.systemDisk ?? null, 'test'),
      talos: read('v1.12.4', 'test'),
    },
  };
  const documents = [...volumeSettings(node, []).flatMap(({ fragments }) => fragments), ...(seen.documents ?? [])];
  const install = parse(installConfig(node));
  const config = [{ machine: { ...install.machine, disks: seen.userDisks } }, ...documents];

  return volumeFindings(cluster, { node, observed, config: config.map((one) => stringify(one)).join('---\n') });
}

describe('disk checks on a machine in maintenance mode', () => {
  test('nothing is reported if every volume has a disk and fits on it', () => {
    expect(rulesOf([volume('data', 500n, { type: 'nvme' })])).toEqual([]);
  });

  test('a selector that matches no disk is an error that lists the available disks', () => {
    const [remark] = remarksOf([volume('data', 500n, { wwid: 'eui.0' })], {});

    expect(remark).toMatchObject({ severity: 'error', rule: 'volume-disk-missing' });
    expect(remark?.message).toContain('/dev/nvme0n1: disk, serial N1, 1000.0 GB (931.3 GiB)');
  });

  test('a selector that matches several empty disks is a warning', () => {
    expect(rulesOf([volume('data', 5n, { match: 'disk.size > 1u' })])).toEqual(['warning volume-disk-ambiguous']);
  });

  test('a volume is an error if it is even slightly too large, or shares a disk with an unlimited EPHEMERAL', () => {
    expect(rulesOf([volume('data', 1001n, { type: 'nvme' })])).toEqual(['error disk-over-committed']);
    expect(rulesOf([volume('data', 5n, { match: 'system_disk' })])).toContain('error ephemeral-takes-all');
  });

  test("a volume on a disk with another system's data is an error, since Talos would not create it", () => {
    const used = { ...NVME, foreign: ['ZFS pool on /dev/nvme0n1p1'] };

    expect(rulesOf([volume('data', 5n, { type: 'nvme' })], { disks: [SDA, used] })).toEqual([
      'error volume-disk-foreign',
    ]);
  });

  const XFS = { ...NVME, partitions: [], contents: ['xfs'], foreign: ['a file system on /dev/nvme0n1'] };

  test.each<[string, string, ObservedDisk, string[]]>([
    ['one blank disk', 'disk.serial == "N1"', NVME, []],
    ['the disk that has its file system', 'disk.serial == "N1"', XFS, []],
    ['a disk with another format', 'disk.serial == "N1"', { ...XFS, contents: ['zfs'] }, ['error volume-disk-foreign']],
    ['two blank disks', 'disk.size > 1u', NVME, ['error volume-disk-ambiguous']],
    ['no disk', 'disk.serial == "N2"', NVME, ['error volume-disk-missing']],
    ['only the install disk', 'disk.serial == "S1"', NVME, ['error volume-disk-missing']],
  ])('a whole-disk volume is judged if it matches %s', (_, match, second, rules) => {
    const whole = {
      kind: 'UserVolumeConfig',
      name: 'a',
      volumeType: 'disk',
      provisioning: { diskSelector: { match } },
    };

    expect(rulesOf([], { disks: [SDA, second], documents: [whole] })).toEqual(rules);
  });

  test.each([
    ['/dev/nvme0n1', []],
    ['/dev/md0', []],
    ['/dev/sdb', ['error volume-disk-missing']],
  ])('%s in `machine.disks` has the findings %j', (device, rules) => {
    expect(rulesOf([], { userDisks: [{ device }] })).toEqual(rules);
  });

  test('a boot disk that is small for its role is reported, with the largest image that fits', () => {
    const small = disk('sda', 32e9, { serial: 'S1', transport: 'ata' });

    const [remark] = remarksOf([], { disks: [small] });

    expect(remark).toMatchObject({ severity: 'warning', rule: 'install-disk-tight' });
    expect(remark?.message).toContain('an image above 10.8 GiB is evicted before it runs');
    expect(rulesOf([], { disks: [disk('sda', 4e9, { serial: 'S1', transport: 'ata' })] })).toEqual([
      'error install-disk-too-small',
    ]);
  });

  test('a volume on the boot disk calls for a larger disk or earlier image garbage collection', () => {
    const disks = [disk('sda', 64 * 2 ** 30, { serial: 'S1', transport: 'ata' })];
    const volumes = [volume('data', 5n, { match: 'system_disk' })];
    const patches = [
      {
        text: 'machine: {kubelet: {extraConfig: {imageGCHighThresholdPercent: 70}}}',
        origin: { layer: { kind: 'cluster' } },
      },
    ] as const;

    expect(rulesOf(volumes, { disks })).toContain('warning install-disk-tight');
    expect(rulesOf(volumes, { disks }, { patches })).not.toContain('warning install-disk-tight');
  });

  test('a volume on the boot disk counts in a patch too', () => {
    const disks = [disk('sda', 64 * 2 ** 30, { serial: 'S1', transport: 'ata' })];
    const text =
      'kind: UserVolumeConfig\nname: a\nprovisioning: { diskSelector: { match: system_disk }, minSize: 5GB }';

    expect(rulesOf([], { disks }, { patches: [{ text, origin: { layer: { kind: 'cluster' } } }] })).toContain(
      'warning install-disk-tight',
    );
  });

  test('an existing Talos install is a warning on the install disk, and an error on any other disk', () => {
    expect(rulesOf([], { systemDisk: { devPath: '/dev/sda' } })).toEqual(['warning already-installed']);
    expect(rulesOf([], { systemDisk: { devPath: '/dev/nvme0n1' } })).toEqual(['error already-installed']);
  });
});

test('a running node gets a warning if `install.disk` does not select its system disk', () => {
  expect(rulesOf([], { kind: 'secure', systemDisk: { devPath: '/dev/nvme0n1' } })).toEqual([
    'warning install-disk-is-another',
  ]);
  expect(rulesOf([], { kind: 'secure', systemDisk: { devPath: '/dev/sda' } })).toEqual([]);
});

test.each<[string, Partial<NodeSpec>, RegExp]>([
  ['a PC', { install: { disk: { type: 'nvme' }, wipe: false } }, /^To reinstall .*"Reset Talos installation"/],
  [
    'a board that should use its NVMe disk',
    { hardware: ['rpi_generic'], install: { disk: { type: 'nvme' }, wipe: false } },
    /^Keep \/dev\/mmcblk0 .*`volumes.EPHEMERAL.disk` .*nvme0n1.*`ichor image urls --node w-1`.*remove the card\.$/,
  ],
  [
    'a board that keeps its card',
    { hardware: ['rpi_generic'], install: { disk: { type: 'sd' }, wipe: false } },
    /^A board runs the image .*`ichor image urls --node w-1`/,
  ],
])('%s that runs from an SD card gets advice that it can follow', (_, node, hint) => {
  const disks = [disk('mmcblk0', 64e9, { transport: 'mmc' }), NVME];
  const [installed] = remarksOf([], { disks, systemDisk: { devPath: '/dev/mmcblk0' } }, node);

  expect(installed?.hint).toMatch(hint);
  // Talos refuses that for the disk with its META.
  expect(installed?.hint).not.toContain('wipe disk');
});
