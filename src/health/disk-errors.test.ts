import { expect, test } from 'vitest';
import { all, evidenceWith, facts, log, problem, type Change } from '../../test/support/doctor-evidence.ts';
import { diagnose, explain } from './diagnose.ts';

const disk = (name: string, part: object = {}) => ({ name, devPath: `/dev/${name}`, sizeBytes: 1, ...part });
const HARDWARE = {
  disks: [
    disk('nvme0n1', { model: 'Fast 1TB', serial: 'N1' }),
    disk('sda', { model: 'Slow 4TB', serial: 'S1', busPath: '/pci0000:00/ata2/host1', heldBy: ['dm-0'] }),
    disk('sdb', { model: 'VIRTUAL-DISK', transport: 'iscsi' }),
    disk('sr0', { cdrom: true, busPath: '/pci0000:00/ata3/host2' }),
  ],
  volumes: [
    { id: 'EPHEMERAL', phase: 'ready', disk: '/dev/nvme0n1' },
    { id: 'u-data', phase: 'ready', disk: '/dev/sda', isEncrypted: true },
    { id: 'u-lost', phase: 'ready', disk: '/dev/sdf' },
  ],
};
const SYSTEM = 'nvme0n1 (Fast 1TB, serial number N1, with EPHEMERAL)';
const DATA = 'sda (Slow 4TB, serial number S1, with u-data)';
const DAY = 86_400_000;

const logged = (lines: readonly string[], ageMs = DAY): Change =>
  all(facts(HARDWARE, 'cp-1'), ...lines.map((line) => log('kernel', `kern:     err: [T]: ${line}`, ageMs, 'cp-1')));
const io = (device: string): string => `I/O error, dev ${device}, sector 8 op 0x1:(WRITE) flags 0x0 phys_seg 1`;
const attached = (driver: string): readonly string[] => [
  `scsi host4: ${driver}`,
  'sd 4:0:0:1: [sdc] Attached SCSI disk',
];

test.each([
  [SYSTEM, [io('nvme0n1')]],
  [SYSTEM, ['nvme nvme0: controller is down; will reset: CSTS=0xffffffff']],
  [SYSTEM, ['XFS (nvme0n1p4): Filesystem has been shut down due to log error (0x2).']],
  [SYSTEM, ['XFS (nvme0n1p4): Metadata CRC error detected at xfs_agf_read_verify+0x7c']],
  [DATA, ['ata2.00: failed command: READ FPDMA QUEUED', 'critical medium error, dev sda, sector 8 op 0x0:(READ)']],
  [DATA, ['EXT4-fs error (device sda1): ext4_find_entry:1455: reading directory lblock 0']],
  [DATA, ['XFS (dm-0): log I/O error -5']],
  ['sdf (not listed by the node, with u-lost)', [io('sdf')]],
  ['nvme1n1 (not listed by the node)', ['nvme nvme1: Disabling device after reset failure: -19', io('nvme1n1')]],
  ['sdc (not listed by the node)', [...attached('ahci'), io('sdc')]],
])('the disk %s is named for %j', (named, lines) => {
  expect(diagnose(evidenceWith(logged(lines)))).toMatchObject([
    { rule: 'disk-errors', message: `The disk ${named} has had errors in this boot` },
  ]);
});

test.each([
  ['an empty CD drive', [io('sr0'), 'Buffer I/O error on dev sr0, logical block 0', 'ata3.00: error: { UNC }']],
  ['a detached iSCSI volume', [...attached('iSCSI Initiator over TCP/IP'), io('sdc'), 'XFS (sdc1): log I/O error -5']],
  ['one whose attachment the log has dropped', [io('sdc'), 'EXT4-fs (sdc): Remounting filesystem read-only']],
  ['an encrypted one', [io('sdc'), 'EXT4-fs error (device dm-3): ext4_journal_check_start:84']],
  ["a hypervisor's volume", [...attached('Virtio SCSI HBA'), io('sdc')]],
  ['a removed USB drive', [...attached('usb-storage 1-1:1.0'), 'Buffer I/O error on dev sdc1, logical block 0']],
  ['a volume of Ceph', [io('rbd0'), 'XFS (rbd0): log I/O error -108']],
  ['a volume over NVMe/TCP', ['nvme nvme2: new ctrl: NQN "a", addr 10.0.4.21:20001', io('nvme2n1')]],
  ['a flaw of the firmware', ['ata2.00: ACPI: failed the second time, disabled']],
  ['a refused discard', ['critical target error, dev sda, sector 8 op 0x3:(DISCARD) flags 0x0']],
  ['a mount', ['XFS (sda1): Ending clean mount', 'ata2.00: error: { ABRT }']],
])('%s is no failing disk, however often it is logged', (_, lines) => {
  const repeated = Array.from({ length: 30 }, () =>
    lines.filter((line) => /error(?!: \{ ABRT)|read-only/.test(line)),
  ).flat();

  expect(diagnose(evidenceWith(logged([...lines, ...repeated], 0)))).toEqual([]);
});

test('an old error is a warning, until a service fails: then it comes before the advice to wipe', () => {
  const crash = problem('crash', 'etcd keeps crashing: exit code 2', 'etcd', 'cp-1');

  expect(diagnose(evidenceWith(logged([io('sda')])))).toMatchObject([{ severity: 'warning' }]);
  expect(diagnose(evidenceWith(logged([io('sda')]), crash))).toMatchObject([
    { rule: 'disk-errors', severity: 'error' },
    { rule: 'etcd-crashes', remedy: expect.stringContaining('ichor reset') },
  ]);
});

test.each([[[io('nvme0n1')]], [[]]])('no wipe is advised for a crash on a failing system disk: %j', (lines) => {
  const crash = problem('crash', 'etcd keeps crashing: write wal: input/output error', 'etcd', 'cp-1');
  const causes = diagnose(evidenceWith(logged(lines, 0), crash));

  expect(causes).toMatchObject([
    { message: expect.stringContaining(SYSTEM), consequences: [{ rule: 'etcd-crashes' }] },
  ]);
  expect(JSON.stringify(causes)).not.toContain('ichor reset');
});

test('a pasted line is known, unless it is of a CD drive', () => {
  expect([io('sda'), io('sr0')].map((line) => explain(line).map(({ id }) => id))).toEqual([['disk-errors'], []]);
});
