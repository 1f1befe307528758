/** The content that Talos found on disks (DiscoveredVolumes), and the volumes that it manages (VolumeStatuses). */
import * as z from 'zod';
import { count, defineKind, text, texts, enumWithDefault, type ResourceKind } from './kind.ts';
import { singleLine } from '../../base/single-line.ts';

export interface DiscoveredVolume {
  /** Kernel name, `sda1`. */
  readonly name: string;
  readonly devPath: string;
  readonly type: string;
  /** The parent disk's name. Empty if this device is itself a disk. */
  readonly parent: string;
  readonly parentDevPath: string;
  /** The offset on the disk. Reported by Talos 1.12 and later. */
  readonly offsetBytes: number | undefined;
  readonly sizeBytes: number;
  /** The type of its content: `xfs`, `gpt`, `luks`, `talosmeta` …; empty when nothing is recognized. */
  readonly content: string;
  readonly label: string;
  readonly partitionLabel: string;
  readonly partitionType: string;
  readonly partitionIndex: number;
  /** Changes when the partition is recreated. */
  readonly partitionUuid: string;
}

export const discoveredVolumeKind: ResourceKind<DiscoveredVolume> = defineKind({
  namespace: 'runtime',
  type: 'DiscoveredVolumes.block.talos.dev',
  schema: z.object({
    dev_path: text,
    type: text,
    parent: text,
    parent_dev_path: text,
    offset: z.number().nullish(),
    size: count,
    name: text,
    label: text,
    partition_label: text,
    partition_type: text,
    partition_index: count,
    partition_uuid: text,
  }),
  map: (spec, { id }) => ({
    name: id,
    devPath: spec.dev_path,
    type: spec.type,
    parent: spec.parent,
    parentDevPath: spec.parent_dev_path,
    offsetBytes: spec.offset ?? undefined,
    sizeBytes: spec.size,
    content: spec.name,
    label: spec.label,
    partitionLabel: spec.partition_label,
    partitionType: spec.partition_type,
    partitionIndex: spec.partition_index,
    partitionUuid: spec.partition_uuid,
  }),
});

export interface VolumeStatus {
  /** `STATE`, `EPHEMERAL`, `META`, `u-<name>`, `r-<name>` … */
  readonly id: string;
  /** `waiting`, `failed`, `missing`, `located`, `provisioned`, `prepared`, `ready`, `closed` */
  readonly phase: string;
  /** `partition`, `disk`, `tmpfs`, `directory`, `symlink`, `overlay`, `external` */
  readonly type: string;
  readonly location: string;
  readonly parentLocation: string;
  readonly partitionUuid: string;
  readonly sizeBytes: number;
  /** `none`, `xfs`, `vfat`, `ext4`, `iso9660`, `swap` … */
  readonly filesystem: string;
  /** `none`, `luks2` */
  readonly encryptionProvider: string;
  /** Keys that Talos could not write into the LUKS header when it opened the volume. */
  readonly failedKeySyncs: readonly string[];
  readonly mountPath: string;
  readonly errorMessage: string;
}

export const volumeStatusKind: ResourceKind<VolumeStatus> = defineKind({
  namespace: 'runtime',
  type: 'VolumeStatuses.block.talos.dev',
  schema: z.object({
    phase: z.string(),
    type: text,
    location: text,
    parentLocation: text,
    partitionUUID: text,
    size: count,
    filesystem: enumWithDefault('none'),
    encryptionProvider: enumWithDefault('none'),
    encryptionFailedSyncs: texts,
    mountSpec: z.object({ targetPath: text }).nullish(),
    errorMessage: text,
  }),
  map: (spec, { id }) => ({
    id,
    phase: spec.phase,
    type: spec.type,
    location: spec.location,
    parentLocation: spec.parentLocation,
    partitionUuid: spec.partitionUUID,
    sizeBytes: spec.size,
    // 1.13 and later print swap as `swapi` (an upstream slip).
    filesystem: spec.filesystem === 'swapi' ? 'swap' : spec.filesystem,
    encryptionProvider: spec.encryptionProvider,
    failedKeySyncs: spec.encryptionFailedSyncs,
    mountPath: spec.mountSpec?.targetPath ?? '',
    errorMessage: singleLine(spec.errorMessage),
  }),
});

export interface MountStatus {
  /** Id of the volume. */
  readonly volume: string;
  readonly target: string;
}

export const mountStatusKind: ResourceKind<MountStatus> = defineKind({
  namespace: 'runtime',
  type: 'MountStatuses.block.talos.dev',
  schema: z.object({ spec: z.object({ volumeID: text }).nullish(), target: text }),
  map: ({ spec, target }) => ({ volume: spec?.volumeID ?? '', target }),
});
