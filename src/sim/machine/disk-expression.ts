/** What Talos' CEL selectors see of a disk (the Disks resource) and of a partition (DiscoveredVolumes). */
import type { DiskDefinition } from '../definition.ts';
import { partitionName, type Partition } from './disk-content.ts';
import { diskLinks, reportedSerial } from './disk-links.ts';
import { selects, type SelectorFields } from './expression.ts';

/** Whether the disk matches; false if the expression cannot be evaluated. `isSystemDisk` is undefined while there is no system disk. */
export function evaluateDiskExpression(
  expression: string,
  disk: DiskDefinition,
  isSystemDisk: boolean | undefined,
): boolean {
  return selects(expression, { ...diskFields(disk), ...(isSystemDisk !== undefined && { system_disk: isSystemDisk }) });
}

/** The fields of a partition, and of the disk that holds it. */
export function volumeFields(disk: DiskDefinition, partition: Partition): SelectorFields {
  return {
    ...diskFields(disk),
    'volume.type': 'partition',
    'volume.name': partition.content,
    'volume.partition_label': partition.label,
    'volume.partition_uuid': partition.uuid,
    'volume.partition_type': partition.type,
    'volume.partition_index': BigInt(partition.index),
    'volume.size': BigInt(partition.size),
    'volume.dev_path': `/dev/${partitionName(disk.name, partition.index)}`,
    'volume.parent_dev_path': `/dev/${disk.name}`,
    'volume.parent': disk.name,
    'volume.label': partition.filesystemLabel ?? '',
    'volume.uuid': partition.filesystemUuid ?? '',
  };
}

export function diskFields(disk: DiskDefinition): SelectorFields {
  return {
    'disk.dev_path': `/dev/${disk.name}`,
    'disk.size': BigInt(disk.sizeBytes),
    'disk.pretty_size': prettySize(disk.sizeBytes),
    'disk.io_size': 512n,
    'disk.sector_size': 512n,
    'disk.model': disk.model ?? '',
    'disk.serial': reportedSerial(disk) ?? '',
    'disk.wwid': disk.wwid ?? '',
    'disk.uuid': disk.uuid ?? '',
    'disk.modalias': disk.modalias ?? '',
    'disk.firmware_version': '',
    'disk.bus_path': disk.busPath ?? '',
    'disk.transport': disk.transport,
    'disk.rotational': disk.rotational === true,
    'disk.readonly': disk.readonly === true,
    'disk.cdrom': disk.cdrom === true,
    'disk.sub_system': '/sys/class/block',
    'disk.secondary_disks': [],
    'disk.symlinks': diskLinks(disk),
  };
}

/** Formats a size as Talos does: decimal units and two digits. */
export function prettySize(bytes: number): string {
  const units = ['B', 'kB', 'MB', 'GB', 'TB', 'PB'];
  let value = bytes;
  let unit = 0;

  while (value >= 1000 && unit < units.length - 1) {
    value /= 1000;
    unit += 1;
  }

  return `${value >= 10 || unit === 0 ? Math.round(value) : value.toFixed(1)} ${units[unit] ?? 'B'}`;
}
