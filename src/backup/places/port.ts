/** The interface to backup storage: a flat list of files in a folder, or under a prefix of an S3 bucket. */
import { IchorError } from '../../base/errors.ts';

export interface StoredFile {
  readonly name: string;
  readonly sizeBytes: number;
  /** Milliseconds since the epoch. */
  readonly modifiedAt: number;
  /** Changes whenever the file changes. */
  readonly version: string;
}

/** Every failure is an `IchorError` that names the location. */
export interface BackupPlace {
  /** A file's location, for messages and commands: `backups/NAME`, `s3://bucket/prefix/NAME`. Without a name, returns the folder or prefix. */
  locate(name?: string): string;
  /** Lists the complete files, unordered and without subfolders. Empty if nothing was written yet. */
  list(): Promise<readonly StoredFile[]>;
  /** Lists the partial files left by killed runs. Absent if the storage never exposes partial files. */
  listUnfinished?(): Promise<readonly string[]>;
  /** Undefined when there is no such file. */
  find(name: string): Promise<StoredFile | undefined>;
  /** Rejects with `not-found` when there is no such file. */
  read(name: string): AsyncIterable<Uint8Array>;
  /** The file does not exist until `chunks` has ended without an error. An error thrown by `chunks` is rethrown unchanged. */
  write(name: string, chunks: AsyncIterable<Uint8Array>): Promise<void>;
  /** Succeeds if the file is gone already. */
  remove(name: string): Promise<void>;
}

/** The storage currently protects the file against deletion, as a bucket with Object Lock does. */
export class RetainedError extends IchorError {}
