/**
 * Files written on a machine, for example by a pod with a hostPath. They are deleted with their partition, and hidden while another partition is
 * mounted over them.
 */
import type { Machine } from './state.ts';
import { contentOf, findPartition } from './volumes.ts';
import { volumeViews } from './volume-views.ts';

export interface WrittenFile {
  readonly path: string;
  /** The UUID of the partition or whole-disk volume that holds the file. */
  readonly partition: string;
}

export function writeFileOn(machine: Machine, path: string): readonly WrittenFile[] {
  const partition = backingPartition(machine, path);
  const others = machine.writtenFiles.filter((file) => file.path !== path || file.partition !== partition);
  return partition === undefined ? others : [...others, { path, partition }];
}

export function visibleFiles(machine: Machine): readonly string[] {
  return machine.writtenFiles
    .filter(({ path, partition }) => backingPartition(machine, path) === partition)
    .map(({ path }) => path);
}

/** The UUID of the partition whose mount point is the path's nearest ancestor. Only /var is writable. */
export function backingPartition(machine: Machine, path: string): string | undefined {
  const [nearest] = volumeViews(machine)
    .filter(({ phase, target }) => phase === 'ready' && target !== undefined && path.startsWith(`${target}/`))
    .toSorted((left, right) => (right.target ?? '').length - (left.target ?? '').length);
  if (nearest?.disk !== undefined)
    return nearest.partition?.uuid ?? contentOf(machine, nearest.disk).uuid ?? nearest.disk;
  return nearest && findPartition(machine, 'EPHEMERAL')?.partition.uuid;
}
