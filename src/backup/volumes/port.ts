/** The backups that the feature `volume-backup` has made, and their password. Only restic, in the cluster, reads or writes their files. */
import { IchorError } from '../../base/errors.ts';

/** One backup of one PVC. */
export interface VolumeBackup {
  /** The id of restic's snapshot. */
  readonly id: string;
  /** NAMESPACE/NAME */
  readonly claim: string;
  /** Milliseconds since the epoch, by the node's clock. */
  readonly takenAt: number;
  readonly node: string;
  /** The name that the PVC's folder had. */
  readonly folder: string;
  /** The id in the folder's mark. An application that starts afresh begins another history. */
  readonly history: string;
  /** When this folder began or took over the history, in milliseconds since the epoch. */
  readonly since: number;
  readonly occasion: 'scheduled' | 'before-wipe' | 'before-restore';
  /** Its history is known to have begun in a folder without a past. 0.8.0 also began one when an application deleted its mark. */
  readonly isFresh?: true;
  /** restic could not read every file. */
  readonly isIncomplete?: true;
  readonly sizeBytes: number;
  /** The room that the folder took on its disk, where holes and further hard links take none. Absent in backups of 0.8.0. */
  readonly usedBytes?: number;
  /** The number of files and folders. */
  readonly entries: number;
}

export interface VolumeBackups {
  /** The repository, for messages: `s3://BUCKET/PREFIX/volumes/CLUSTER`. */
  readonly location: string;
  readonly passwordFile: string;
  hasPassword(): boolean;
  password(): Promise<string>;
  /** Writes the password's file, with a new random password unless one is given. It never replaces a file. */
  storePassword(password?: string): Promise<void>;
  /** Needs no password. */
  hasRepository(signal: AbortSignal): Promise<boolean>;
  /** Newest first. Rejects if the store cannot be read, or the password is missing or wrong. */
  list(signal: AbortSignal): Promise<readonly VolumeBackup[]>;
}

/** The repository exists, and the password is not its own. */
export class WrongPasswordError extends IchorError {}
