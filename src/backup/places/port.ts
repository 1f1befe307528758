/** The port to where backups are kept: a flat list of files in a folder, or under a prefix of an S3 bucket. */
import { IchorError } from '../../base/errors.ts';

export interface StoredFile {
  readonly name: string;
  readonly sizeBytes: number;
  /** Milliseconds since the epoch. */
  readonly modifiedAt: number;
  /** Another one after each change of the file. */
  readonly version: string;
}

/** Every failure is an `IchorError` that names the place. */
export interface BackupPlace {
  /** For messages, and for commands that take a backup: `backups/NAME`, `s3://bucket/prefix/NAME`. Without a name: the place itself. */
  locate(name?: string): string;
  /** Complete files directly in the place, in no order. Empty where nothing was written yet. */
  list(): Promise<readonly StoredFile[]>;
  /** The names of the partial files that killed runs have left. Absent where a place shows none. */
  listUnfinished?(): Promise<readonly string[]>;
  /** Undefined when there is no such file. */
  find(name: string): Promise<StoredFile | undefined>;
  /** Rejects with `not-found` when there is no such file. */
  read(name: string): AsyncIterable<Uint8Array>;
  /** The file exists only once `chunks` has ended without an error. An error of `chunks` is passed on as it is. */
  write(name: string, chunks: AsyncIterable<Uint8Array>): Promise<void>;
  /** Succeeds if the file is gone already. */
  remove(name: string): Promise<void>;
}

/** The place protects the file against deletion for now, as a bucket with Object Lock does. */
export class RetainedError extends IchorError {}
