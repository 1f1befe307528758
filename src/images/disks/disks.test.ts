import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { matchesGlob } from '../../base/glob.ts';
import { decimalAndBinarySize } from '../../base/byte-size.ts';
import { renderDiskBar } from './bar.ts';
import { planDiskBudget, type BudgetVolume } from './budget.ts';
import type { DiskFacts } from './disk.ts';
import { foreignContent, summarizeContents } from './foreign.ts';
import { lintInstallDiskSize } from './install-disk.ts';
import { describeResolvedDisk, resolveDiskSelector } from './selector.ts';

const GB = 10n ** 9n;
const GIB = 2n ** 30n;

const NVME: DiskFacts = {
  devPath: '/dev/nvme0n1',
  sizeBytes: 2_000_398_934_016n,
  readonly: false,
  cdrom: false,
  model: 'Samsung SSD 990 PRO 2TB',
  serial: 'S6Z1',
  wwid: 'eui.0025',
  transport: 'nvme',
  rotational: false,
  symlinks: ['/dev/disk/by-id/nvme-S6Z1'],
};
const SECOND: DiskFacts = {
  ...NVME,
  devPath: '/dev/nvme1n1',
  serial: 'S6Z2',
  wwid: 'eui.0026',
  symlinks: ['/dev/disk/by-id/nvme-S6Z2'],
};
const HDD: DiskFacts = {
  devPath: '/dev/sda',
  sizeBytes: 4_000_787_030_016n,
  readonly: false,
  cdrom: false,
  model: 'WDC WD40',
  serial: 'WD1',
  transport: 'sata',
  rotational: true,
};
const CDROM: DiskFacts = { devPath: '/dev/sr0', sizeBytes: 0, readonly: true, cdrom: true, transport: 'sata' };
const DISKS = [NVME, SECOND, HDD, CDROM];

function taken(
  selector: Parameters<typeof resolveDiskSelector>[0],
  systemDisk?: string | null,
): readonly string[] | string {
  const resolved = resolveDiskSelector(selector, { disks: DISKS, ...(systemDisk === undefined ? {} : { systemDisk }) });
  if (resolved.kind === 'one') return [resolved.disk.devPath];
  return resolved.kind === 'many' ? resolved.disks.map(({ devPath }) => devPath) : resolved.kind;
}

test.each([
  [{ serial: 'S6Z1' }, ['/dev/nvme0n1']],
  [{ serial: 'S6*' }, ['/dev/nvme0n1', '/dev/nvme1n1']],
  [{ wwid: 'eui.0026' }, ['/dev/nvme1n1']],
  [{ type: 'hdd' }, ['/dev/sda']],
  [{ type: 'nvme', size: '>= 3TB' }, 'none'],
  [{ size: '> 3TB' }, ['/dev/sda']],
  [{ size: '2000398934016', type: 'ssd' }, ['/dev/nvme0n1', '/dev/nvme1n1']],
  [{ size: 'huge' }, 'unknown'],
  [{ match: 'disk.rotational', serial: 'W*' }, ['/dev/sda']],
  ['disk.transport == "nvme" && disk.serial == "S6Z2"', ['/dev/nvme1n1']],
  ['disk.size > 2000u * GB && disk.size < 1900u * GiB', ['/dev/nvme0n1', '/dev/nvme1n1']],
  ["'/dev/disk/by-id/nvme-S6Z2' in disk.symlinks", ['/dev/nvme1n1']],
  ['disk.model.startsWith("WDC") || disk.serial == "S6Z1"', ['/dev/nvme0n1', '/dev/sda']],
  ['disk.rotational ? true : false', ['/dev/sda']],
] as const)('the selector %j matches %j', (selector, expected) => {
  expect(taken(selector)).toEqual(expected);
});

test('system_disk keeps data volumes off the install disk, and is unknown until Talos is installed', () => {
  expect(taken('disk.transport == "nvme" && !system_disk', '/dev/nvme0n1')).toEqual(['/dev/nvme1n1']);
  expect(taken('disk.transport == "nvme" && !system_disk', null)).toBe('unknown');
});

test.each([
  ['disk.size > 100 * GiB', 'a signed number against an unsigned one'],
  ['disk.transprot == "nvme"', 'a field that does not exist'],
  ['disk.rotational || disk.nosuch == 1', 'also behind an || that another evaluator would pass over'],
  ['disk.model', 'does not evaluate to true or false'],
  ['disk.serial ==', 'broken text'],
  ['volume.name == "xfs"', 'another environment'],
  ['', 'nothing'],
])('an expression that Talos would reject resolves to unknown: %j, %s', (expression) => {
  expect(taken(expression)).toBe('unknown');
});

test("if no disk matches, the message lists the machine's disks", () => {
  const resolved = resolveDiskSelector({ serial: 'NOPE' }, { disks: DISKS });
  expect(describeResolvedDisk(resolved)).toMatch(
    /^no disk matches serial NOPE; there are \/dev\/nvme0n1: Samsung SSD 990 PRO 2TB, serial S6Z1, 2000\.4 GB \(1863\.0 GiB\); /,
  );
});

test('if two disks match, the message lists both', () => {
  expect(describeResolvedDisk(resolveDiskSelector({ type: 'nvme' }, { disks: DISKS }))).toMatch(
    /^2 disks match: .*nvme0n1.*nvme1n1/,
  );
});

test('transport scsi matches no virtio disk', () => {
  const virtio = { ...NVME, devPath: '/dev/vda', transport: 'virtio' };
  expect(resolveDiskSelector('disk.transport == "scsi"', { disks: [virtio] }).kind).toBe('none');
});

test.each([
  ['S6*', 'S6Z1', true],
  ['S6?1', 'S6Z1', false],
  ['*', 'a/b', true],
  ['/pci*/virtio*', '/pci0000:00/0000:00:05.0/virtio2/host2/target2:0:0', true],
  ['[a-c]1', 'b1', false],
  ['a.b', 'axb', false],
  ['WD-WX42D3*', 'WD-WX42D30A1B2C', true],
])('the pattern %j matches %j: %j', (pattern, value, expected) => {
  expect(matchesGlob(pattern, value)).toBe(expected);
});

test('a serial number matches itself, with any characters in it', () => {
  const printable = Array.from({ length: 95 }, (_, index) => String.fromCodePoint(32 + index));

  expect(printable.filter((character) => !matchesGlob(`S${character}1`, `S${character}1`))).toEqual([]);
});

const partition = { devPath: '/dev/sda1', kind: 'partition', parentDevPath: '/dev/sda', sizeBytes: 10n * GIB } as const;

test.each([
  [
    'Talos of another cluster',
    { ...partition, name: 'xfs', partitionLabel: 'STATE' },
    'Talos of another cluster on /dev/sda1 (STATE)',
  ],
  ['LVM', { ...partition, name: 'lvm2-pv' }, 'LVM on /dev/sda1'],
  ['Ceph', { ...partition, devPath: '/dev/sda', kind: 'disk', name: 'bluestore' }, 'Ceph OSD on /dev/sda'],
  ['ZFS', { ...partition, name: 'zfs', label: 'tank' }, 'ZFS pool on /dev/sda1 (tank)'],
  [
    'Windows',
    { ...partition, name: 'ntfs', partitionLabel: 'Basic data partition' },
    'Windows on /dev/sda1 (Basic data partition)',
  ],
  [
    'Windows, by the type of its reserved partition',
    { ...partition, partitionType: 'E3C9E316-0B5C-4DB8-817D-F92DF00215AE' },
    'Windows on /dev/sda1',
  ],
  ['an unknown partition', partition, 'a partition of unknown content on /dev/sda1'],
] as const)('%s is reported as foreign content', (_name, volume, text) => {
  const other = { ...partition, devPath: '/dev/sdb1', parentDevPath: '/dev/sdb', name: 'ntfs' };
  expect(foreignContent('/dev/sda', [volume, other], { isOwn: false }).map((content) => content.text)).toEqual([text]);
});

test("an empty disk and this cluster's Talos are not foreign, but an unrelated volume on that disk is", () => {
  const own = ['META', 'STATE', 'EPHEMERAL', 'u-data'].map((partitionLabel) => ({
    ...partition,
    name: 'xfs',
    partitionLabel,
  }));
  expect(foreignContent('/dev/sda', [{ devPath: '/dev/sda', kind: 'disk', name: 'gpt' }], { isOwn: false })).toEqual(
    [],
  );
  expect(foreignContent('/dev/sda', own, { isOwn: true, ownLabels: ['u-data'] })).toEqual([]);
  expect(foreignContent('/dev/sda', [{ ...partition, name: 'lvm2-pv' }], { isOwn: true })).toHaveLength(1);
});

const UEFI = { talos: 'v1.13.9', layout: 'sd-boot', ephemeral: { maxSizeBytes: 100n * GIB } } as const;
const SETUP: readonly BudgetVolume[] = [
  { name: 'local-path-provisioner', minSizeBytes: 1405n * GB, maxSizeBytes: 1405n * GB },
  { name: 'blockfile-scratch', minSizeBytes: 500n * GB, maxSizeBytes: 500n * GB },
];

test('the example setup exceeds a "2 TB" disk by an exact number of bytes, and fits on 2.048 TB', () => {
  const budget = planDiskBudget({ diskSizeBytes: 2_000_398_934_016n, system: UEFI, volumes: SETUP });
  const needed = budget.partitions.reduce((sum, { neededBytes }) => sum + neededBytes, 0n);

  // The setup's own figures are 2014.5 GB, 14.1 GB short. They assume 2.1 GB for Talos' partitions, which need 2202 MiB (2.3 GB).
  expect(needed).toBe(2_014_683_146_752n);
  expect(needed - 2202n * 2n ** 20n + 21n * 10n ** 8n).toBe(2_014_474_182_400n);
  expect([budget.fits, budget.overByBytes]).toEqual([false, 2_014_683_146_752n + 2n * 2n ** 20n - 2_000_398_934_016n]);
  expect(budget.findings).toMatchObject([
    {
      rule: 'disk-over-committed',
      message: "the partitions need 2014.7 GB, which is 14.3 GB more than the disk's 2000.4 GB",
      hint: 'Reduce u-blockfile-scratch to 485.7 GB or less.',
    },
  ]);
  expect(planDiskBudget({ diskSizeBytes: 2048n * GB, system: UEFI, volumes: SETUP })).toMatchObject({
    fits: true,
    overByBytes: 0n,
    findings: [],
  });
});

test('EPHEMERAL without a size limit is an error, because it leaves no space for volumes', () => {
  const budget = planDiskBudget({
    diskSizeBytes: 500n * GB,
    system: { talos: 'v1.13.9', layout: 'sd-boot' },
    volumes: [{ name: 'data', minSizeBytes: GB }],
  });
  expect(budget.findings).toMatchObject([{ severity: 'error', rule: 'ephemeral-takes-all' }]);
  expect(budget.fits).toBe(false);
});

test('sizes are shown in GB and GiB side by side', () => {
  expect(decimalAndBinarySize(100n * GIB)).toBe('107.4 GB (100.0 GiB)');
});

test('the system partitions depend on the Talos version and boot loader', () => {
  const sum = (talos: string, layout: 'sd-boot' | 'grub'): bigint =>
    planDiskBudget({ diskSizeBytes: 100n * GIB, system: { talos, layout }, volumes: [] })
      .partitions.filter(({ kind }) => kind === 'system')
      .reduce((total, { sizeBytes }) => total + sizeBytes, 0n) /
    2n ** 20n;
  expect([
    sum('v1.11.0', 'sd-boot'),
    sum('v1.10.9', 'sd-boot'),
    sum('v1.11.0', 'grub'),
    sum('v1.10.9', 'grub'),
    sum('v1.9.6', 'sd-boot'),
  ]).toEqual([2202n, 1202n, 2202n, 1202n, 1202n]);
});

test("volumes are created in Talos' order: non-growing first, then by size, then by name", () => {
  const volumes: readonly BudgetVolume[] = [
    { name: 'open' },
    { name: 'grows', maxSizeBytes: GB, grow: true },
    { name: 'b', maxSizeBytes: 2n * GB },
    { name: 'a', maxSizeBytes: 2n * GB },
    { name: 'small', maxSizeBytes: GB },
  ];
  expect(planDiskBudget({ diskSizeBytes: 100n * GB, volumes }).partitions.map(({ label }) => label)).toEqual([
    'u-small',
    'u-a',
    'u-b',
    'u-open',
    'u-grows',
  ]);
});

const volumesOf = fc.array(
  fc.record({
    name: fc.stringMatching(/^[a-z]{1,6}$/),
    minSizeBytes: fc.bigInt({ min: 1n, max: 300n * GB }),
    maxSizeBytes: fc.option(fc.bigInt({ min: 1n, max: 400n * GB }), { nil: undefined }),
  }),
  { maxLength: 5 },
);

test('a budget never allocates more than the disk size, and fits if and only if every partition gets its required size', async () => {
  await fc.assert(
    fc.property(fc.bigInt({ min: 8n * GB, max: 1000n * GB }), volumesOf, (diskSizeBytes, volumes) => {
      const budget = planDiskBudget({ diskSizeBytes, system: UEFI, volumes });
      const given = budget.partitions.reduce((sum, { sizeBytes }) => sum + sizeBytes, budget.overheadBytes);
      expect(given + budget.freeBytes).toBe(diskSizeBytes);
      expect(budget.fits).toBe(budget.partitions.every(({ sizeBytes, neededBytes }) => sizeBytes >= neededBytes));
      expect(budget.fits).toBe(budget.overByBytes === 0n);
    }),
  );
});

test('a bar has the requested width for any content of the disk', async () => {
  await fc.assert(
    fc.property(
      fc.bigInt({ min: 8n * GB, max: 1000n * GB }),
      volumesOf,
      fc.integer({ min: 20, max: 120 }),
      (diskSizeBytes, volumes, width) => {
        const budget = planDiskBudget({ diskSizeBytes, system: UEFI, volumes });
        const { bar } = renderDiskBar(budget, width);
        expect([...bar]).toHaveLength(width);
        expect(bar.includes('!')).toBe(!budget.fits);
      },
    ),
  );
});

test('a bar shows the partitions and the shortfall', () => {
  const fitting = renderDiskBar(planDiskBudget({ diskSizeBytes: 2048n * GB, system: UEFI, volumes: SETUP }), 40);
  expect(fitting.bar).toBe(`▓▒${'█'.repeat(10)}${'▞'.repeat(27)}·`);
  expect(fitting.legend.at(-1)).toBe('· free 33.3 GB (31.0 GiB)');
  const over = renderDiskBar(planDiskBudget({ diskSizeBytes: 2_000_398_934_016n, system: UEFI, volumes: SETUP }), 40);
  expect(over.bar.endsWith('!')).toBe(true);
  expect(over.legend.at(-1)).toBe('! short by 14.3 GB (13.3 GiB)');
});

test('a disk that is small for its role is a warning, and a disk below the install minimum is an error', () => {
  const rule = (gib: bigint, role: 'controlplane' | 'worker', holdsStorage = false): string | undefined =>
    lintInstallDiskSize({
      disk: { ...NVME, sizeBytes: gib * GIB },
      hasWorkloads: role === 'worker',
      holdsStorage,
      ephemeralBytes: (gib - 3n) * GIB,
    })[0]?.rule;

  expect([
    rule(5n, 'worker'),
    rule(8n, 'worker'),
    rule(32n, 'worker'),
    rule(32n, 'controlplane'),
    rule(64n, 'worker'),
    rule(64n, 'worker', true),
    rule(128n, 'worker', true),
  ]).toEqual([
    'install-disk-too-small',
    'install-disk-small',
    'install-disk-tight',
    undefined,
    undefined,
    'install-disk-tight',
    undefined,
  ]);
});

test.each([
  ['sda', ''],
  ['sdp', ''],
  ['nvme0n1', 'p'],
  ['mmcblk0', 'p'],
])('the Windows partitions of %s are shown as one entry, which hides no other data', (name, separator) => {
  const on = `on /dev/${name}${separator}`;
  const unknown = 'a partition of unknown content';
  const windows = [
    `Windows ${on}2 (Microsoft reserved partition)`,
    `${unknown} ${on}3 (Basic data partition)`,
    `Windows ${on}10`,
  ];
  const others = [`LVM ${on}5`, `${unknown} ${on}6`, `${unknown} on /dev/sdx1 (Basic data partition)`];

  expect(summarizeContents([...windows, ...others])).toEqual([`Windows and all its files on /dev/${name}`, ...others]);
});

test.each([
  [undefined, []],
  [10n * GIB, []],
  [GIB / 5n, ['volume-below-xfs']],
])('a volume without a minimum and with the maximum %s gets the findings %j', (maxSizeBytes, rules) => {
  const { findings } = planDiskBudget({ diskSizeBytes: 100n * GIB, volumes: [{ name: 'data', maxSizeBytes }] });

  expect(findings.map(({ rule }) => rule)).toEqual(rules);
});
