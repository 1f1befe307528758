/** Tells which of the directories that a PVC's name has left on the disks held its files last. Pure. */
import type { HistoryMark } from '../../backup/volumes/histories.ts';
import type { VolumeBackup } from '../../backup/volumes/port.ts';

export interface LeftDirectory {
  readonly node: string;
  readonly folder: string;
  readonly hasFiles: boolean;
  /** A directory gets its mark with its first backup, or with a restore. */
  readonly mark: HistoryMark | undefined;
  readonly modifiedMs: number;
}

export type LastFiles =
  | { readonly kind: 'on-disk'; readonly directory: LeftDirectory }
  | { readonly kind: 'in-backup' }
  | { readonly kind: 'unknown'; readonly why: string };

/** `backup` is the one that the run would restore otherwise. */
export function lastFilesOf(directories: readonly LeftDirectory[], backup: VolumeBackup | undefined): LastFiles {
  // A directory with files and no mark was made after the last night.
  const [newest, second] = directories
    .filter(({ mark, hasFiles }) => mark === undefined && hasFiles)
    .toSorted((one, other) => other.modifiedMs - one.modifiedMs);
  if (newest !== undefined)
    return newest.modifiedMs === second?.modifiedMs
      ? {
          kind: 'unknown',
          why: `${newest.folder} and ${second.folder} on ${newest.node} may each have its newest files`,
        }
      : { kind: 'on-disk', directory: newest };

  const [marked] = directories
    .filter(({ mark }) => mark !== undefined && mark.since >= (backup?.since ?? 0))
    .toSorted((one, other) => (other.mark?.since ?? 0) - (one.mark?.since ?? 0));

  return marked === undefined ? { kind: 'in-backup' } : { kind: 'on-disk', directory: marked };
}
