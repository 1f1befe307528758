import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { DiskDefinition, LinkDefinition } from '../definition.ts';
import { evaluateDiskExpression } from '../machine/disk-expression.ts';
import { selects } from '../machine/expression.ts';
import { linkFields } from '../machine/link-selection.ts';
import { seededHex } from '../seeded.ts';
import { fitCards } from './cards.ts';
import { diskNeeds, GIB } from './disk-needs.ts';
import { fitDisks } from './disks.ts';

function hex(purpose: string, bytes: number): string {
  return seededHex('fit', purpose, bytes);
}

function disksFor(match: string, volumes: readonly string[] = []): ReturnType<typeof fitDisks> {
  const documents = volumes.map((one, index) => ({
    kind: 'UserVolumeConfig',
    name: `v${index}`,
    provisioning: { diskSelector: { match: one } },
  }));
  return fitDisks(diskNeeds({ kind: 'expression', match }, documents), { isVm: false, systemBytes: 256 * GIB, hex });
}

function cardFor(match: string): LinkDefinition | undefined {
  return fitCards([{ match }], { firstName: 'eth0', driver: 'e1000e', hex }).devices[0];
}

test.each<[string, Partial<DiskDefinition>]>([
  ['disk.wwid == "eui.1"', { wwid: 'eui.1' }],
  ["disk.dev_path == '/dev/nvme1n1'", { name: 'nvme1n1', transport: 'nvme' }],
  ['disk.dev_path.startsWith("/dev/mmc")', { name: 'mmcblk0', transport: 'mmc' }],
  ['disk.dev_path != "/dev/sda"', { name: 'sdb' }],
  ['disk.transport in ["usb", "sas"] && disk.rotational', { transport: 'sas', rotational: true }],
  ['disk.model.startsWith("Acme") && disk.model.contains(" 9") && disk.model.endsWith("TB")', { model: 'Acme 9TB' }],
  ['disk.model.matches("(?i)^(acme|zeta) [4-6]\\\\d{2}x?$")', { model: 'acme 400' }],
  ['glob("K7*", disk.serial) && disk.serial != "K7"', { serial: 'K70' }],
  ['disk.size > 900u * GB && disk.size < 1u * TB', { sizeBytes: 990e9 }],
  ['disk.size / GB == 480u', { sizeBytes: 480e9 }],
  ['disk.pretty_size == "2.0 TB"', { sizeBytes: 2e12 }],
  ['disk.symlinks.exists(link, link.startsWith("/dev/disk/by-id/usb-A"))', { links: ['/dev/disk/by-id/usb-A'] }],
  ['system_disk || disk.serial == "system_disk"', { serial: 'system_disk' }],
  ['disk.rotational ? false : disk.uuid == "u" // the fast one', { uuid: 'u' }],
])('the disk for %s has %j', (match, disk) => {
  expect(disksFor(match)).toMatchObject({ devices: [disk], unmet: [] });
});

test.each([
  'disk.size > 2u * TB && disk.size < 1u * TB',
  'disk.dev_path == "/dev/sdb" && disk.transport == "nvme"',
  'disk.sector_size == 4096u',
  'disk.model ==',
])('no disk is built for %s', (selector) => {
  expect(disksFor('true', [selector])).toMatchObject({ devices: [{ name: 'sda' }], unmet: [{ selector }] });
});

test('each of twelve volumes gets a disk that only its own selector matches', () => {
  const volumes = [
    '!disk.rotational && disk.size > 3u * TB',
    ...Array.from('abcdefghijk', (letter) => `disk.dev_path == "/dev/sd${letter}" && !system_disk`),
  ];
  const { devices } = disksFor('disk.size < 300u * GB', volumes);

  const matches = volumes.map((match) =>
    devices.flatMap((disk, index) => (evaluateDiskExpression(match, disk, index === 0) ? index : [])),
  );
  expect(matches.flat()).toHaveLength(12);
  expect(new Set(matches.flat()).size).toBe(12);
});

function expressionsOf(atoms: readonly string[]): fc.Arbitrary<string> {
  return fc.letrec<{ expression: string }>((tie) => ({
    expression: fc.oneof(
      { maxDepth: 3 },
      fc.constantFrom(...atoms),
      tie('expression').map((inner) => `!(${inner})`),
      {
        weight: 4,
        arbitrary: fc
          .tuple(tie('expression'), fc.constantFrom('&&', '||'), tie('expression'))
          .map((parts) => `(${parts.join(' ')})`),
      },
    ),
  })).expression;
}

const REAL_DISKS: readonly DiskDefinition[] = [
  { name: 'nvme0n1', transport: 'nvme', sizeBytes: 1e12, model: 'Acme Pro 1TB', serial: 'K7001' },
  {
    name: 'sdb',
    transport: 'sata',
    sizeBytes: 8e12,
    model: 'Zeta Pro',
    rotational: true,
    links: ['/dev/disk/by-id/z'],
  },
  { name: 'sda', transport: 'ata', sizeBytes: 64e9, model: 'Acme Mini', serial: 'M2' },
];

test('a disk is built for every selector that some disk matches', async () => {
  const selectors = expressionsOf([
    'disk.transport == "nvme"',
    'disk.transport != "sata"',
    'disk.dev_path == "/dev/sdb"',
    'disk.rotational',
    'disk.size >= 1u * TB',
    '100u * GB > disk.size',
    'disk.model.startsWith("Acme")',
    'disk.model.contains("Pro")',
    'glob("*1TB", disk.model)',
    'disk.serial in ["M1", "M2"]',
    'disk.serial.matches("^K7[0-9]+$")',
    '"/dev/disk/by-id/z" in disk.symlinks',
  ]);
  await fc.assert(
    fc.property(selectors, fc.constantFrom(...REAL_DISKS), (selector, real) => {
      const match = evaluateDiskExpression(selector, real, false) ? selector : `!(${selector})`;
      expect(disksFor(match).devices.map((disk) => evaluateDiskExpression(match, disk, false))).toEqual([true]);
    }),
    { seed: 1 },
  );
});

const REAL_CARDS: readonly LinkDefinition[] = [
  {
    name: 'eno1',
    mac: '00:23:24:aa:bb:01',
    driver: 'igc',
    busPath: '0000:57:00.0',
    speedMbit: 2500,
    pciId: '8086:125C',
  },
  { name: 'eth1', mac: '00:23:99:00:00:02', driver: 'mlx5_core', busPath: '0-1.0' },
];

test('a card is built for every selector that some card matches', async () => {
  const selectors = expressionsOf([
    'glob("00:23:*", mac(link.permanent_addr))',
    'mac(link.hardware_addr).endsWith(":01")',
    'mac(link.permanent_addr).contains("aa:bb")',
    'mac(link.permanent_addr) == "00:23:99:00:00:02"',
    'link.driver == "igc"',
    'link.driver != "e1000e"',
    'link.bus_path.startsWith("0000:57")',
    'link.speed_megabits > 1000',
    'link.vendor_id == "0x8086"',
    'link.type == 1',
  ]);
  await fc.assert(
    fc.property(selectors, fc.constantFrom(...REAL_CARDS), (selector, real) => {
      const match = selects(selector, linkFields(real)) ? selector : `!(${selector})`;
      const card = cardFor(match);
      expect(card && selects(match, linkFields(card))).toBe(true);
      expect(card?.mac).toMatch(/^(\w\w:){5}\w\w$/);
    }),
    { seed: 1 },
  );
});

test('data disks are named in the order of the config, whatever Talos provisions first', async () => {
  await fc.assert(
    fc.property(fc.shuffledSubarray(['a', 'b', 'c', 'd']), (names) => {
      const documents = names.map((name) => ({
        kind: 'UserVolumeConfig',
        name,
        provisioning: { diskSelector: { match: `disk.serial == "${name}"` } },
      }));
      const needs = diskNeeds({ kind: 'path', path: '/dev/sda' }, documents);

      const [, ...disks] = fitDisks(needs, { isVm: false, systemBytes: 256 * GIB, hex }).devices;

      expect(disks).toMatchObject(names.map((serial, index) => ({ serial, name: `sd${'bcde'[index]}` })));
    }),
    { numRuns: 20 },
  );
});

test("a disk behind QEMU's SCSI controller is virtio, and has no WWID", () => {
  const [disk] = disksFor('"/dev/disk/by-id/scsi-0QEMU_QEMU_HARDDISK_drive-scsi0" in disk.symlinks').devices;

  expect(disk).toMatchObject({ name: 'sda', transport: 'virtio' });
  expect(disk).not.toHaveProperty('wwid');
});
