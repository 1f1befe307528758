/**
 * A file that contains an etcd database: a backup, a snapshot or a talos-backup file, in a folder or a bucket. Decrypted data is never
 * written to disk.
 */
import { statSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import { IchorError } from '../base/errors.ts';
import type { Identities } from '../secrets/identities.ts';
import { writeStreamed } from '../store/streamed-file.ts';
import { DamagedBackup } from './chunks.ts';
import { extractSnapshot, type Layers } from './layers.ts';
import { parseBackupName } from './names.ts';
import { createFolderPlace } from './places/folder.ts';
import type { BackupPlace } from './places/port.ts';
import { verifySnapshot, type SnapshotVerdict, type WholeSnapshot } from './verify-snapshot.ts';
import { NOTHING_CHANGED } from '../base/no-change.ts';

export interface StoredDatabase {
  /** The path as the user wrote it. */
  readonly path: string;
  /** Verifies the whole file. The result is cached until the file changes. Undefined if the file does not exist. */
  look(): Promise<DatabaseInspection | undefined>;
  /** Streams the etcd database, decrypted and unpacked. */
  read(): AsyncIterable<Uint8Array>;
}

export interface DatabaseFile extends StoredDatabase {
  /** The file does not appear under its final name until `chunks` has ended without an error. */
  save(chunks: AsyncIterable<Uint8Array>): Promise<void>;
}

export type DatabaseInspection = SnapshotVerdict & FileFacts;
export type WholeDatabase = WholeSnapshot & FileFacts;

interface FileFacts extends Partial<Layers> {
  /**
   * Milliseconds since the epoch. The database holds no timestamp, so this comes from the manifest, or from a file name in Ichor's or
   * talos-backup's format.
   */
  readonly takenAt: number | undefined;
  /** The file's modification time. Unlike `takenAt`, it changes when the file is copied or decrypted. */
  readonly modifiedAt: number;
}

export interface DatabaseKeys {
  /** Resolves with the function that encrypts a new file; undefined where the cluster has no age recipients. */
  readonly encryptor: () => Promise<
    ((chunks: AsyncIterable<Uint8Array>) => Promise<AsyncIterable<Uint8Array>>) | undefined
  >;
  readonly identities: () => Promise<Identities>;
}

export interface DatabaseReadOptions extends Pick<DatabaseKeys, 'identities'> {
  readonly path?: string;
  readonly countsObjects?: boolean;
  readonly signal?: AbortSignal;
}

export function openStoredDatabase(place: BackupPlace, name: string, reading: DatabaseReadOptions): StoredDatabase {
  const { path = place.locate(name), identities, signal } = reading;
  let known: { readonly version: string; readonly inspection: DatabaseInspection } | undefined;

  async function* read(onEnd: (layers: Layers) => void = () => {}): AsyncGenerator<Uint8Array> {
    for await (const chunk of extractSnapshot(place.read(name), { location: path, identities, onEnd })) {
      signal?.throwIfAborted();
      yield chunk;
    }
  }

  const verify = async (modifiedAt: number): Promise<DatabaseInspection> => {
    let layers: Layers | undefined;
    const chunks = read((found) => (layers = found));
    const verdict = await verifySnapshot(chunks, 'file', reading).catch((reason: unknown): SnapshotVerdict => {
      if (reason instanceof DamagedBackup) return { kind: 'unusable', why: reason.message };
      throw reason;
    });
    const time = layers?.archive?.manifest.takenAt;
    const takenAt = time === undefined ? parseBackupName(name)?.takenAt : Date.parse(time);

    return { ...verdict, ...layers, takenAt, modifiedAt };
  };

  return {
    path,
    async look() {
      const found = await place.find(name);
      if (found === undefined) return undefined;
      const version = `${found.sizeBytes} ${found.modifiedAt} ${found.version}`;
      if (known?.version !== version) known = { version, inspection: await verify(found.modifiedAt) };
      return known.inspection;
    },
    read: () => read(),
  };
}

/** A new file is a plain snapshot, encrypted when its name ends with `.age` and `encryptor` has recipients. */
export function createDatabaseFile(path: string, absolutePath: string, keys: DatabaseKeys): DatabaseFile {
  const place = createFolderPlace(dirname(absolutePath), dirname(path));
  const stored = openStoredDatabase(place, basename(absolutePath), { ...keys, path });

  return {
    ...stored,
    async look() {
      if (statSync(absolutePath, { throwIfNoEntry: false })?.isFile() !== false) return stored.look();
      throw new IchorError('invalid-input', `${path} is not a file`);
    },
    async save(chunks) {
      const encryptor = path.endsWith('.age') ? await keys.encryptor() : undefined;
      await writeStreamed(absolutePath, encryptor === undefined ? chunks : await encryptor(chunks));
    },
  };
}

/** Rejects unless the file exists and is intact. */
export async function requireIntactDatabase(file: StoredDatabase): Promise<WholeDatabase> {
  const inspection = await file.look();
  if (inspection?.kind === 'whole') return inspection;
  const hint = `${NOTHING_CHANGED} \`ichor backup list\` shows the backups of the cluster.`;
  if (inspection === undefined) throw new IchorError('not-found', `there is no file ${file.path}`, { hint });
  throw new IchorError('invalid-input', `${file.path} ${inspection.why}`, { hint });
}
