/** Unwraps a backup's layers: age, zstd, tar. Each is detected by its first bytes, not by the file name. Nothing is written to disk. */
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
const ZSTD_MAGIC = '28b52ffd';
/** Keep input chunks small: 4 bytes of zstd can expand to 128 KiB. */
const ZSTD_PIECE_BYTES = 1024;

/** Yields the snapshot's bytes. Throws `DamagedBackup` for a broken zstd or tar layer, and an `IchorError` if decryption fails. */
export async function* extractSnapshot(
  stored: AsyncIterable<Uint8Array>,
  opening: ExtractOptions,
): AsyncGenerator<Uint8Array> {
  const { location, identities, onEnd } = opening;
  let layer = await peek(stored, HEAD_BYTES);
  const isEncrypted = isAgeFile(layer.head);
  if (isEncrypted) layer = await peek(decryptAgeStream(layer.chunks, location, await identities()), HEAD_BYTES);
  if (layer.head.toString('hex', 0, 4) === ZSTD_MAGIC) layer = await peek(decompressZstd(layer.chunks), HEAD_BYTES);
  const { isTar, unpackArchive } = await import('./archive.ts');
  let archive: Archive | undefined;
  if (isTar(layer.head)) archive = yield* unpackArchive(layer.chunks, location);
  else yield* layer.chunks;
  onEnd?.({ isEncrypted, archive });
}

/** Decompresses zstd with a library, since Node.js 20 has no built-in support. */
async function* decompressZstd(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const { Decompress } = await import('fzstd');
  const ready: Uint8Array[] = [];
  const zstd = new Decompress((data) => void ready.push(data.slice()));
  const push = (piece: Uint8Array, isLast: boolean): readonly Uint8Array[] => {
    try {
      zstd.push(piece, isLast);
    } catch (reason) {
      throw new DamagedBackup(`is truncated or damaged: zstd: ${messageOf(reason)}`);
    }
    return ready.splice(0);
  };

  for await (const chunk of chunks)
    for (let at = 0; at < chunk.length; at += ZSTD_PIECE_BYTES)
      yield* push(chunk.subarray(at, at + ZSTD_PIECE_BYTES), false);

  yield* push(new Uint8Array(0), true);
}
