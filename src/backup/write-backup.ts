/** Writes all backups: packs, encrypts, stores and reads them back. Never replaces or deletes an earlier backup. */
import { createHash } from 'node:crypto';
import { IchorError } from '../base/errors.ts';
import { encryptAgeStream } from '../secrets/age.ts';
import { packArchive, type PackOptions } from './archive.ts';
import type { BackupManifest } from './manifest.ts';
import { markerName, markMissingKey, removeBackup } from './missing-key.ts';
import type { BackupPlace } from './places/port.ts';

export interface BackupSettings extends Pick<PackOptions, 'cluster' | 'project' | 'findMissingKey'> {
  readonly place: BackupPlace;
  /** Milliseconds since the epoch. */
  readonly now: number;
  /** Builds the file name from a timestamp, at one-second resolution. */
  readonly nameAt: (takenAt: number) => string;
  /** The age public keys to encrypt for. Empty for an unencrypted backup. */
  readonly recipients: readonly string[];
  readonly signal: AbortSignal;
}

export interface TakenBackup {
  readonly location: string;
  readonly sizeBytes: number;
  /** The age public keys that the backup is encrypted for. Empty if it is not encrypted. */
  readonly recipients: readonly string[];
  readonly manifest: BackupManifest;
}

/** Resolves when the stored file has been read back, and equals what was sent. After a failure it can be called with another snapshot. */
export type BackupWriter = (snapshot: AsyncIterable<Uint8Array>) => Promise<TakenBackup>;

/** Lists the storage to choose an unused name, so a wrong bucket or access key fails here, before a snapshot is requested. */
export async function openBackupWriter(settings: BackupSettings): Promise<BackupWriter> {
  const { place, recipients, signal } = settings;
  const { name, takenAt } = await chooseName(settings);
  const location = place.locate(name);

  return async (snapshot) => {
    let manifest: BackupManifest | undefined;
    const tar = packArchive(snapshot, {
      ...settings,
      takenAt,
      async onManifest(made) {
        manifest = made;
        // Store the missing-key marker before the backup completes, so that a killed run cannot leave a bad backup unmarked.
        if (made.missingKey !== undefined) await markMissingKey(place, name, made.missingKey);
      },
    });
    const file = {
      name,
      get isMissingKey() {
        return manifest?.missingKey !== undefined;
      },
    };
    const chunks = recipients.length === 0 ? tar : await encryptAgeStream(tar, recipients);
    const sizeBytes = await writeVerified(place, file, chunks, signal);
    if (manifest === undefined) throw new IchorError('internal', 'the backup has no manifest');

    return { location, sizeBytes, recipients, manifest };
  };
}

/** Resolves with the size once the stored file has been read back. A file that differs is deleted. */
export async function writeVerified(
  place: BackupPlace,
  file: Parameters<typeof removeBackup>[1],
  chunks: AsyncIterable<Uint8Array>,
  signal?: AbortSignal,
): Promise<number> {
  const sent = new StreamHasher();
  const stored = new StreamHasher();
  await place.write(file.name, sent.through(chunks));

  for await (const _ of stored.through(place.read(file.name))) signal?.throwIfAborted();
  if (stored.digest() === sent.digest()) return sent.sizeBytes;

  const isDeleted = await removeBackup(place, file);
  throw new IchorError(
    'failed',
    `${place.locate(file.name)} failed verification: the data read back differs from the data written`,
    {
      hint: `${isDeleted ? 'The damaged backup was deleted' : 'The damaged backup is locked and cannot be deleted'}. Check that storage, or choose another backup destination.`,
    },
  );
}

async function chooseName({ place, now, nameAt }: BackupSettings) {
  const used = new Set((await place.list()).map(({ name }) => name));
  for (let takenAt = now; ; takenAt += 1000) {
    const name = nameAt(takenAt);
    if (!used.has(name) && !used.has(markerName(name))) return { name, takenAt };
  }
}

class StreamHasher {
  readonly #hash = createHash('sha256');
  sizeBytes = 0;

  async *through(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const chunk of chunks) {
      this.#hash.update(chunk);
      this.sizeBytes += chunk.length;
      yield chunk;
    }
  }

  digest(): string {
    return this.#hash.digest('hex');
  }
}
