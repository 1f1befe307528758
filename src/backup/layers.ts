/** Unwraps a backup's layers: age, zstd, tar. Each is detected by its first bytes, not by the file name. Nothing is written to disk. */
import { pipeline } from 'node:stream';
import { createZstdDecompress } from 'node:zlib';
import { messageOf } from '../base/errors.ts';
import { decryptAgeStream, isAgeFile } from '../secrets/age.ts';
import type { Identities } from '../secrets/identities.ts';
import type { Archive } from './archive.ts';
import { DamagedBackup, peek } from './chunks.ts';

export interface Layers {
  readonly isEncrypted: boolean;
  /** The other contents of Ichor's tar archive. Undefined for a bare snapshot. */
  readonly archive: Archive | undefined;
}

export interface ExtractOptions {
  readonly location: string;
  /** Loads the age private keys. Called only if the file is encrypted. */
  readonly identities: () => Promise<Identities>;
  /** Called after the last byte. */
  readonly onEnd?: (layers: Layers) => void;
}

const HEAD_BYTES = 512;
/** The first four bytes of a frame, or of a skippable one, with which pzstd begins. */
const ZSTD_MAGIC = /^(?:28b52ffd|5.2a4d18)$/;
const ZSTD_ERROR = /^(?:Z_|ZSTD_|ERR_TRAILING_JUNK_)/;

/** Yields the snapshot's bytes. Throws `DamagedBackup` for a broken zstd or tar layer, and an `IchorError` if decryption fails. */
export async function* extractSnapshot(
  stored: AsyncIterable<Uint8Array>,
  opening: ExtractOptions,
): AsyncGenerator<Uint8Array> {
  const { location, identities, onEnd } = opening;
  let layer = await peek(stored, HEAD_BYTES);
  const isEncrypted = isAgeFile(layer.head);
  if (isEncrypted) layer = await peek(decryptAgeStream(layer.chunks, location, await identities()), HEAD_BYTES);
  if (ZSTD_MAGIC.test(layer.head.toString('hex', 0, 4))) layer = await peek(decompressZstd(layer.chunks), HEAD_BYTES);
  const { isTar, unpackArchive } = await import('./archive.ts');
  let archive: Archive | undefined;
  if (isTar(layer.head)) archive = yield* unpackArchive(layer.chunks, location);
  else yield* layer.chunks;
  onEnd?.({ isEncrypted, archive });
}

/** A failure of the source stays what it is, so that a lost connection is not called damage. */
async function* decompressZstd(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  try {
    // Reading the stream throws its error, so the callback has nothing to do. With `compose`, a cut-off file ends the process before Node.js 26.15.1.
    yield* pipeline(chunks, createZstdDecompress({ rejectGarbageAfterEnd: true }), () => undefined);
  } catch (reason) {
    if (!(reason instanceof Error && 'code' in reason && ZSTD_ERROR.test(String(reason.code)))) throw reason;
    throw new DamagedBackup(`is truncated or damaged: zstd: ${messageOf(reason)}`);
  }
}
