/** Reads a machine's volumes: their state in its volume manager, where they are mounted, and partitions of volumes that are not declared. */
import { LOCKED_VOLUME } from '../../catalog/locked-volume.ts';
import type { DeclaredVolume } from '../../images/disks/volume-documents.ts';
import type { CallOptions, TalosNodeSession } from '../../talos-api/port.ts';
import { diskKind } from '../../talos-api/resources/disks.ts';
import { readAll } from '../../talos-api/resources/kind.ts';
import {
  mountStatusKind,
  volumeStatusKind,
  type DiscoveredVolume,
  type VolumeStatus,
} from '../../talos-api/resources/volumes.ts';
import { isProvisioned } from '../../talos/volume-ids.ts';
import { nonEmptyField } from './filled.ts';
import { freeBytesAfter, largestGapBytes, type PartitionTable } from './free-space.ts';
import { readPartitions } from './partitions.ts';
import type { ObservedVolume } from './observation.ts';

export async function readVolumes(session: TalosNodeSession, options: CallOptions): Promise<readonly ObservedVolume[]> {
  const [statuses, partitions, mounts, disks] = await Promise.all([
    readAll(session, volumeStatusKind, options),
    readPartitions(session, options),
    readAll(session, mountStatusKind, options),
    readAll(session, diskKind, options),
  ]);
  const table: Table = {
    partitions,
    diskSizes: new Map(disks.map(({ devPath, sizeBytes }) => [devPath, sizeBytes])),
    mountedAt: new Map(mounts.map(({ volume, target }) => [volume, target])),
  };

  // Skip Talos' internal directories, overlays and links, whose ids are paths.
  const declared = statuses.filter(({ id }) => !id.startsWith('/')).map((status) => toObservedVolume(status, table));
  const known = new Set(declared.map(({ id }) => id));
  return [...declared, ...partitions.flatMap((partition) => undeclaredVolume(partition, known, table))];
}

interface Table extends PartitionTable {
  readonly mountedAt: ReadonlyMap<string, string>;
}

function toObservedVolume(status: VolumeStatus, table: Table): ObservedVolume {
  // Talos may omit a failed volume's location although its partition exists.
  const own = table.partitions.find(
    ({ partitionLabel, devPath }) => partitionLabel === status.id && ['', devPath].includes(status.location),
  );
  const location = status.location || own?.devPath || undefined;
  const isWholeDisk = status.type === 'disk' || table.diskSizes.has(location ?? '');
  const disk = status.parentLocation || own?.parentDevPath || (isWholeDisk ? location : undefined);
  const isDirectory =
    status.id.startsWith('u-') && status.phase === 'ready' && status.location === '' && status.sizeBytes === 0;
  const content = table.partitions.find(({ devPath }) => devPath === location)?.content;

  return {
    id: status.id,
    phase: status.phase,
    type: isDirectory ? 'directory' : status.type || 'partition',
    isEncrypted: location !== undefined && readEncryption(status, content),
    lacksKeys: status.failedKeySyncs.length > 0 ? true : undefined,
    ...nonEmptyField('error', status.errorMessage),
    ...nonEmptyField('location', location),
    ...nonEmptyField('disk', disk),
    ...nonEmptyField('partition', status.partitionUuid || own?.partitionUuid),
    sizeBytes: status.sizeBytes === 0 ? undefined : status.sizeBytes,
    // Raw volumes and those that are not formatted yet have `none`.
    ...nonEmptyField('filesystem', status.filesystem === 'none' ? '' : status.filesystem),
    ...nonEmptyField('mountedAt', table.mountedAt.get(status.id)),
    ...freeSpaceFields({ location, disk }, table),
  };
}

/**
 * Returns the form in which a user volume holds its data now. The result is undefined if it holds none. Talos keeps the first
 * `type` of a volume that was changed before it became ready, so its place decides.
 */
export function storedType(volume: ObservedVolume): DeclaredVolume['type'] | undefined {
  const { id, phase, type, location, disk } = volume;
  if (!id.startsWith('u-')) return undefined;
  if (type === 'directory') return 'directory';
  if (location === undefined) return undefined;
  if (location !== disk) return 'partition';

  // Talos also locates a whole-disk volume on a disk with other data, and then fails it.
  return phase === 'ready' || isLocked(volume) ? 'disk' : undefined;
}

/** Returns true if Talos has found an encrypted volume and cannot open it. Its data is intact. */
export function isLocked({ phase, error = '' }: Pick<ObservedVolume, 'phase' | 'error'>): boolean {
  return phase === 'failed' && error.includes(LOCKED_VOLUME.text);
}

/**
 * Returns whether the volume is encrypted. Talos reports the encryption provider only after opening the volume, so fall back to the
 * partition's content and the error message.
 */
function readEncryption(
  { phase, encryptionProvider, errorMessage }: VolumeStatus,
  content: string | undefined,
): boolean | undefined {
  if (encryptionProvider === 'luks2' || content === 'luks' || /volume is encrypted|encrypted volume/.test(errorMessage))
    return true;
  return phase === 'ready' || Boolean(content) || errorMessage.includes('!= luks') ? false : undefined;
}

function freeSpaceFields(
  { location, disk }: { readonly location: string | undefined; readonly disk: string | undefined },
  table: Table,
): Pick<ObservedVolume, 'freeBehindBytes' | 'roomBytes'> {
  const free = location === undefined ? undefined : freeBytesAfter(location, table);
  const room = location === undefined || disk === undefined ? undefined : largestGapBytes(disk, table, location);
  return {
    freeBehindBytes: free,
    roomBytes: free === undefined || room === undefined ? undefined : room,
  };
}

/** Reports a partition whose volume is no longer declared. Its data is still there. */
function undeclaredVolume(
  partition: DiscoveredVolume,
  known: ReadonlySet<string>,
  table: Table,
): readonly ObservedVolume[] {
  const { partitionLabel: label, content, sizeBytes } = partition;
  if (!isProvisioned(label) || known.has(label)) return [];

  const location = partition.devPath || undefined;
  const disk = partition.parentDevPath || undefined;

  return [
    {
      id: label,
      phase: 'undeclared',
      type: 'partition',
      isEncrypted: content !== '' ? content === 'luks' : undefined,
      ...nonEmptyField('location', location),
      ...nonEmptyField('disk', disk),
      ...nonEmptyField('partition', partition.partitionUuid),
      sizeBytes: sizeBytes === 0 ? undefined : sizeBytes,
      ...nonEmptyField('filesystem', content === 'luks' ? '' : content),
      ...freeSpaceFields({ location, disk }, table),
    },
  ];
}

/** Returns the ids of the user volumes that are folders on EPHEMERAL, and so are erased with it. */
export function directoryVolumes(volumes: readonly ObservedVolume[]): readonly string[] {
  return volumes
    .filter((volume) => volume.id.startsWith('u-') && storedType(volume) === 'directory')
    .map(({ id }) => id);
}
