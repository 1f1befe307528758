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
  readonly content?: string;
}

export function writeFileOn(machine: Machine, path: string): readonly WrittenFile[] {
  const partition = backingPartition(machine, path);
  const others = machine.writtenFiles.filter((file) => file.path !== path || file.partition !== partition);
  return partition === undefined ? others : [...others, { path, partition }];
}

export function visibleFiles(machine: Machine): readonly string[] {
  return visibleContents(machine).map(({ path }) => path);
}

export function visibleContents(machine: Machine): readonly { readonly path: string; readonly content: string }[] {
  const views = machine.writtenFiles.length === 0 ? [] : volumeViews(machine);

  return machine.writtenFiles
    .filter(({ path, partition }) => backingPartition(machine, path, views) === partition)
    .map(({ path, content = 'simulated\n' }) => ({ path, content }));
}

/** The UUID of the partition whose mount point is the path's nearest ancestor. Only /var is writable. */
export function backingPartition(
  machine: Machine,
  path: string,
  views: ReturnType<typeof volumeViews> = volumeViews(machine),
): string | undefined {
  const [nearest] = views
    .filter(({ phase, target }) => phase === 'ready' && target !== undefined && path.startsWith(`${target}/`))
    .toSorted((left, right) => (right.target ?? '').length - (left.target ?? '').length);
  if (nearest?.disk !== undefined)
    return nearest.partition?.uuid ?? contentOf(machine, nearest.disk).uuid ?? nearest.disk;
  return nearest && findPartition(machine, 'EPHEMERAL')?.partition.uuid;
}

/** The content of the visible files below a folder, by their paths within it. */
export function filesBelow(machine: Machine, folder: string): Readonly<Record<string, string>> {
  const below = visibleContents(machine).filter(({ path }) => path.startsWith(`${folder}/`));

  return Object.fromEntries(below.map(({ path, content }) => [path.slice(folder.length + 1), content]));
}

/** Gives the folder these files, and no others. */
export function replaceFolder(
  machine: Machine,
  folder: string,
  files: Readonly<Record<string, string>>,
): readonly WrittenFile[] {
  const partition = backingPartition(machine, `${folder}/`);
  if (partition === undefined) return machine.writtenFiles;

  const others = machine.writtenFiles.filter(
    (file) => file.partition !== partition || !file.path.startsWith(`${folder}/`),
  );
  const own = Object.entries(files).map(([name, content]) => ({ path: `${folder}/${name}`, partition, content }));

  return [...others, ...own];
}
