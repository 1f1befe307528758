/** Disks, the system disk and volumes. */
import type { DiskDefinition } from '../../definition.ts';
import { hasVolumeOffsets, printsSwapi } from '../../versions.ts';
import { partitionName, type Partition } from '../disk-content.ts';
import { diskLinks, reportedSerial } from '../disk-links.ts';
import { presentDisks } from '../disk-selector.ts';
import { locationOf, volumeViews, type VolumeView } from '../volume-views.ts';
import { contentOf, mappedDevices } from '../volumes.ts';
import { volumeProto } from './health-protos.ts';
import { singleResource, type Projection, type ResourceDraft, type RunningView } from './resource.ts';
import { prettySize } from '../disk-expression.ts';
import { smartStatuses } from '../vitals.ts';

export const DISK_PROJECTIONS: Readonly<Record<string, Projection>> = {
  'Disks.block.talos.dev': ({ machine }) => [
    ...presentDisks(machine).map((disk) => ({ id: disk.name, owner: 'block.DisksController', spec: diskSpec(disk) })),
    ...mappedDevices(machine).map(({ name, disk }) => ({
      id: name,
      owner: 'block.DisksController',
      spec: { dev_path: `/dev/${name}`, size: disk.sizeBytes, secondary_disks: [disk.name] },
    })),
  ],
  'SystemDisks.block.talos.dev': (view) => {
    const disk = systemDisk(view);
    return disk === undefined
      ? []
      : singleResource('system-disk', 'block.SystemDiskController', {
          diskID: disk.name,
          devPath: `/dev/${disk.name}`,
        });
  },
  'SMARTStatuses.block.talos.dev': smartStatuses,
  'BlockDevices.block.talos.dev': blockDevices,
  'DiscoveredVolumes.block.talos.dev': discoveredVolumes,
  'VolumeStatuses.block.talos.dev': volumeStatuses,
  'MountStatuses.block.talos.dev': mountStatuses,
  'UserDiskConfigStatuses.block.talos.dev': ({ run }) =>
    run.config === undefined
      ? []
      : singleResource('user-disks', 'block.UserDiskConfigController', { ready: true, tornDown: true }),
};

/** The disk that holds the installation, if it is present. */
function systemDisk({ machine }: RunningView): DiskDefinition | undefined {
  const name = machine.installation?.disk;
  return presentDisks(machine).find((disk) => disk.name === name);
}

function diskSpec(disk: DiskDefinition): Readonly<Record<string, unknown>> {
  return {
    dev_path: `/dev/${disk.name}`,
    size: disk.sizeBytes,
    pretty_size: prettySize(disk.sizeBytes),
    io_size: 512,
    sector_size: 512,
    readonly: disk.readonly === true,
    cdrom: disk.cdrom === true,
    model: disk.model,
    serial: reportedSerial(disk),
    modalias: disk.modalias,
    wwid: disk.wwid,
    uuid: disk.uuid,
    bus_path: disk.busPath ?? '/pci0000:00/0000:00:1f.2/',
    sub_system: '/sys/class/block',
    transport: disk.transport,
    rotational: disk.rotational,
    symlinks: diskLinks(disk).length === 0 ? undefined : diskLinks(disk),
  };
}

/** Disks and partitions as the kernel lists them, including content that Talos does not know. */
function blockDevices({ machine }: RunningView): readonly ResourceDraft[] {
  return presentDisks(machine).flatMap((disk, minor) => {
    const { partitions, mbrPartitions = 0 } = contentOf(machine, disk.name);
    const indexes =
      mbrPartitions === 0
        ? partitions.map(({ index }) => index)
        : Array.from({ length: mbrPartitions }, (_, position) => position + 1);
    const common = { owner: 'block.DevicesController' };
    const numbers = { major: 8, minor: minor * 16, generation: 1 };
    const whole = { type: 'disk', ...numbers, devicePath: `/sys/block/${disk.name}` };

    return [
      { id: disk.name, ...common, spec: whole },
      ...indexes.map((index) => {
        const name = partitionName(disk.name, index);
        const own = { partitionNumber: index, parent: disk.name, devicePath: `/sys/block/${disk.name}/${name}` };
        return { id: name, ...common, spec: { type: 'partition', ...numbers, minor: numbers.minor + index, ...own } };
      }),
    ];
  });
}

function discoveredVolumes(view: RunningView): readonly ResourceDraft[] {
  const probed = presentDisks(view.machine).filter(({ probeMs = 0 }) => view.now >= view.run.startedAt + probeMs);
  return probed.flatMap((disk) => {
    const content = contentOf(view.machine, disk.name);
    const whole = {
      id: disk.name,
      owner: 'block.DiscoveryController',
      spec: {
        dev_path: `/dev/${disk.name}`,
        type: 'disk',
        device_path: `/sys/block/${disk.name}`,
        ...offsetOf(view, 0),
        size: disk.sizeBytes,
        pretty_size: prettySize(disk.sizeBytes),
        sector_size: 512,
        io_size: 512,
        name: content.format,
        ...(content.label !== undefined && { label: content.label }),
      },
    };

    return [whole, ...content.partitions.map((partition) => discoveredPartition(view, disk, partition))];
  });
}

function discoveredPartition(view: RunningView, disk: DiskDefinition, partition: Partition): ResourceDraft {
  const name = partitionName(disk.name, partition.index);
  const isOffsetLost = view.machine.hasZeroOffsets === true && /^(META$|EPHEMERAL$|u-)/.test(partition.label);

  return {
    id: name,
    owner: 'block.DiscoveryController',
    spec: {
      dev_path: `/dev/${name}`,
      type: 'partition',
      device_path: `/sys/block/${disk.name}/${name}`,
      parent: disk.name,
      parent_dev_path: `/dev/${disk.name}`,
      ...offsetOf(view, isOffsetLost ? 0 : partition.offset),
      size: partition.size,
      pretty_size: prettySize(partition.size),
      sector_size: 512,
      io_size: 512,
      name: partition.content,
      ...(partition.filesystemLabel !== undefined && { label: partition.filesystemLabel }),
      ...(partition.filesystemUuid !== undefined && { uuid: partition.filesystemUuid }),
      partition_uuid: partition.uuid,
      partition_type: partition.type,
      ...(partition.label === '' ? {} : { partition_label: partition.label }),
      partition_index: partition.index,
    },
  };
}

function offsetOf({ run }: RunningView, offset: number): { readonly offset?: number } {
  return hasVolumeOffsets(run.version) ? { offset } : {};
}

function volumeStatuses(view: RunningView): readonly ResourceDraft[] {
  return volumeViews(view.machine).map((volume) => {
    const location = locationOf(volume);
    return {
      id: volume.id,
      owner: 'block.VolumeManagerController',
      labels: { [`talos.dev/${volume.label}`]: '' },
      spec: {
        phase: volume.phase,
        preFailPhase: volume.preFailPhase,
        type: volume.type,
        location,
        mountLocation: location === undefined ? undefined : mountLocation(view, volume, location),
        partitionIndex: volume.partition?.index,
        parentLocation: volume.partition === undefined || volume.disk === undefined ? undefined : `/dev/${volume.disk}`,
        partitionUUID: volume.partition?.uuid,
        size: volume.size,
        prettySize: volume.size === undefined ? undefined : prettySize(volume.size),
        filesystem: location === undefined ? undefined : filesystemName(view, volume),
        // Talos sets the provider only after it has opened the volume.
        encryptionProvider:
          location === undefined || volume.phase === 'failed' ? undefined : volume.isEncrypted ? 'luks2' : 'none',
        mountSpec: volume.target === undefined ? undefined : { targetPath: volume.target },
        errorMessage: volume.error,
      },
      proto: volumeProto(location, volume.size),
    };
  });
}

function mountLocation({ run }: RunningView, volume: VolumeView, location: string): string {
  // Since Talos 1.12, the device mapper name starts with the encryption provider.
  if (!volume.isEncrypted) return location;
  return `/dev/mapper/${hasVolumeOffsets(run.version) ? 'luks2-' : ''}${volume.id}`;
}

/** Talos 1.13 and later misspell `swap` as `swapi`. */
function filesystemName({ run }: RunningView, { filesystem }: VolumeView): string | undefined {
  return filesystem === 'swap' && printsSwapi(run.version) ? 'swapi' : filesystem;
}

function mountStatuses(view: RunningView): readonly ResourceDraft[] {
  return volumeViews(view.machine)
    .filter(({ phase, target }) => phase === 'ready' && target !== undefined)
    .map((volume) => ({
      id: volume.id,
      owner: 'block.MountController',
      spec: {
        spec: { volumeID: volume.id, readOnly: false, detached: false },
        source: locationOf(volume) ?? '',
        target: volume.target,
        filesystem: filesystemName(view, volume) ?? 'none',
        encryptionProvider: volume.isEncrypted ? 'luks2' : 'none',
        readOnly: false,
        projectQuotaSupport: false,
        detached: false,
      },
    }));
}
