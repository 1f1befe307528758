/** Builds the disks that a config selects, with room for its volumes. The first is the system disk. */
import { qemuDiskLink } from '../../spec/data-disk.ts';
import { parseSize } from '../../spec/size.ts';
import type { DiskDefinition } from '../definition.ts';
import { MIB, type Partition } from '../machine/disk-content.ts';
import { diskFields, volumeFields } from '../machine/disk-expression.ts';
import { selects, type SelectorFields } from '../machine/expression.ts';
import { arrange, changedTexts, equals, type Arrangement } from './arrange.ts';
import { GIB, withSystemDisk, type DiskNeed } from './disk-needs.ts';
import { satisfies, witnesses, type Constraint } from './witness.ts';

export interface DiskOptions {
  readonly isVm: boolean;
  /** The system disk's size without its volumes. */
  readonly systemBytes: number;
  /** Seeded hexadecimal digits, which differ by machine and purpose. */
  readonly hex: (purpose: string, bytes: number) => string;
}

const ROOMY_SYSTEM_BYTES = 48 * GIB;
const COSTS = { ambiguousPartition: 1, tightSystemDisk: 2, noRoom: 100, ambiguousDisk: 10_000 };

export function fitDisks(needs: readonly DiskNeed[], options: DiskOptions): Arrangement<DiskNeed, DiskDefinition> {
  const { devices, unmet } = arrange<DiskNeed, DiskDefinition>(needs, {
    matchOf: ({ match }, position) => withSystemDisk(match, position === 0),
    fieldsOf: diskFields,
    // `ichor sim --holds` names disks, so the names follow the order in the file.
    rankOf: ({ documentIndex = -1 }) => documentIndex,
    build(constraints, group, earlier) {
      const disk = buildDisk(constraints, { needs, group, earlier, ...options });
      if (disk === undefined || disk.sizeBytes >= minBytesOf(group)) return disk;
      const room = { match: `disk.size >= ${minBytesOf(group)}u`, isTrue: true };
      return buildDisk([...constraints, room], { needs, group, earlier, ...options }) ?? disk;
    },
    costOfGroup(group, disk, position) {
      const isTight = position === 0 && disk.sizeBytes < Math.min(options.systemBytes, ROOMY_SYSTEM_BYTES);
      return (hasRoom(group, disk) ? 0 : COSTS.noRoom) + (isTight ? COSTS.tightSystemDisk : 0);
    },
    costOfAmbiguity({ use }) {
      if (use === 'existing') return 0;
      return use === 'install' || use === 'whole' ? COSTS.ambiguousDisk : COSTS.ambiguousPartition;
    },
  });
  const isFound = ({ selector }: DiskNeed): boolean =>
    devices.some((disk) => disk.partitions?.some((partition) => selects(selector, volumeFields(disk, partition))));

  return {
    devices,
    unmet: needs.filter((need) => unmet.includes(need) || (need.use === 'existing' && !isFound(need))),
  };
}

function minBytesOf(group: readonly DiskNeed[]): number {
  return group.reduce((sum, { minBytes }) => sum + minBytes + 2 * MIB, 0);
}

function hasRoom(group: readonly DiskNeed[], disk: DiskDefinition): boolean {
  const uses = group.map(({ use }) => use);
  if (uses.includes('whole')) return uses.length === 1;
  if (uses.includes('existing')) return uses.every((use) => use === 'existing');
  return !uses.slice(0, -1).includes('rest') && disk.sizeBytes >= minBytesOf(group);
}

interface DiskRequest extends DiskOptions {
  readonly needs: readonly DiskNeed[];
  readonly group: readonly DiskNeed[];
  readonly earlier: readonly DiskDefinition[];
}

type Transport = DiskDefinition['transport'];

const TRANSPORTS: readonly Transport[] = ['ata', 'nvme', 'virtio', 'mmc', 'sata', 'sas', 'usb', 'iscsi'];

function buildDisk(wanted: readonly Constraint[], request: DiskRequest): DiskDefinition | undefined {
  const constraints = [...wanted, ...request.earlier.flatMap(identitiesOf).map((match) => ({ match, isTrue: false }))];
  // A disk's name, serial and symlinks depend on its transport, so each transport gets a search of its own.
  for (const transport of new Set<Transport>([request.isVm ? 'virtio' : 'ata', ...TRANSPORTS])) {
    const plain = plainDisk(transport, request);
    const paths = freeNames(transport, request).map((name) => `/dev/${name}`);
    const pinned = [{ match: equals('disk.transport', transport), isTrue: true }, ...constraints];

    for (const changes of witnesses(pinned, diskFields(plain), { 'disk.dev_path': paths })) {
      const disk = changedDisk(plain, changes);
      if (isPlausible(disk) && satisfies(diskFields(disk), constraints)) return disk;
    }
  }

  return undefined;
}

/** Selectors of what no two disks of a machine share. */
function identitiesOf({ name, serial, wwid, links = [] }: DiskDefinition): readonly string[] {
  return [
    equals('disk.dev_path', `/dev/${name}`),
    ...(serial ? [equals('disk.serial', serial)] : []),
    ...(wwid ? [equals('disk.wwid', wwid)] : []),
    ...links.filter((link) => link.startsWith('/dev/')).map((link) => `${JSON.stringify(link)} in disk.symlinks`),
  ];
}

/** The names that no selector of another disk mentions. */
function freeNames(transport: Transport, { needs, group, earlier }: DiskRequest): readonly string[] {
  const others = needs.filter((need) => !group.includes(need));
  const names = Array.from({ length: 26 }, (_, offset) => kernelName(transport, earlier.length + offset));
  return names.filter((name) => !others.some(({ match }) => match.includes(`/dev/${name}`)));
}

function kernelName(transport: Transport, number: number): string {
  if (transport === 'nvme') return `nvme${number}n1`;
  if (transport === 'mmc') return `mmcblk${number}`;
  return `${transport === 'virtio' ? 'vd' : 'sd'}${String.fromCodePoint(97 + (number % 26))}`;
}

function plainDisk(transport: Transport, request: DiskRequest): DiskDefinition {
  const { hex, group, earlier } = request;
  const number = earlier.length;
  const partitions = existingPartitions(group);

  return {
    name: freeNames(transport, request)[0] ?? '',
    transport,
    sizeBytes: Math.ceil(wantedSize(request)),
    rotational: false,
    wwid: `naa.5${hex(`wwid/${number}`, 7)}0`,
    ...(transport === 'virtio'
      ? { model: 'QEMU HARDDISK', busPath: `/pci0000:00/0000:00:0${5 + number}.0/virtio${1 + number}` }
      : { model: 'SIMULATED SSD', serial: `S${hex(`disk/${number}`, 5).toUpperCase()}` }),
    partitions: partitions.length > 0 ? partitions : undefined,
  };
}

function wantedSize({ group, earlier, systemBytes }: DiskRequest): number {
  const total = group.reduce((sum, { wantedBytes }) => sum + wantedBytes, 0);
  if (earlier.length > 0) return total * 1.05 + GIB;
  // The system disk's usual size includes EPHEMERAL, unless that asks for more.
  const ephemeral = group.find(({ isEphemeral }) => isEphemeral);
  const { use, minBytes = 0, wantedBytes = 0 } = ephemeral ?? {};
  return Math.max(systemBytes, (use === 'rest' ? minBytes : wantedBytes) + 4 * GIB) + total - wantedBytes;
}

function existingPartitions(group: readonly DiskNeed[]): readonly Partition[] {
  const partitions: Partition[] = [];
  let offset = MIB;

  for (const partition of group.flatMap((need) => need.partition ?? [])) {
    partitions.push({ ...partition, offset, index: partition.index || partitions.length + 1 });
    offset += partition.size;
  }

  return partitions;
}

const DISK_TEXTS = {
  'disk.model': 'model',
  'disk.serial': 'serial',
  'disk.wwid': 'wwid',
  'disk.uuid': 'uuid',
  'disk.modalias': 'modalias',
  'disk.bus_path': 'busPath',
} as const;

function changedDisk(plain: DiskDefinition, changes: SelectorFields): DiskDefinition {
  const {
    'disk.dev_path': path,
    'disk.symlinks': links,
    'disk.size': size,
    'disk.pretty_size': prettySize = '',
  } = changes;

  // Behind QEMU's SCSI controller, a virtio disk has a SCSI name.
  const isScsi = typeof links === 'object' && links.some((link) => link.includes('/scsi-'));
  const name = isScsi ? plain.name.replace(/^vd/, 'sd') : plain.name;
  const { wwid: _, ...withoutWwid } = plain;

  return {
    ...(typeof links === 'object' && isQemuScsi(links) ? withoutWwid : plain),
    ...changedTexts(changes, DISK_TEXTS),
    name: typeof path === 'string' ? path.replace(/^\/dev\//, '') : name,
    sizeBytes: Number(parseSize(String(prettySize)) ?? size ?? plain.sizeBytes),
    rotational: changes['disk.rotational'] === true,
    ...(typeof links === 'object' && { links }),
  };
}

/** Such a disk has the transport virtio, and no WWID unless its VM sets one. */
function isQemuScsi(links: readonly string[]): boolean {
  return links.some((link) => link.startsWith(qemuDiskLink('')));
}

/** Whether Linux could report this disk. Nobody has one below a gibibyte. */
function isPlausible({ name, transport, sizeBytes, busPath = '', links = [] }: DiskDefinition): boolean {
  if (name === '' || sizeBytes < GIB) return false;
  if (name.startsWith('vd') || busPath.includes('virtio') || isQemuScsi(links))
    return transport === 'virtio' && /^[sv]d/.test(name);
  return name.startsWith('nvme') === (transport === 'nvme') && name.startsWith('mmc') === (transport === 'mmc');
}
