/**
 * Reads and writes V8 code cache files. V8 checks only the source length, so a damaged or mismatched cache crashes Node.js. Each file
 * therefore ends with a checksum of the build and the code.
 */
import { accessSync, constants, mkdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { crc32 } from 'node:zlib';

const DIGEST_BYTES = 4;

/** Returns undefined if the file is missing, damaged or from another build. */
export function readCode(path: string, build: string, embedded?: Buffer): Buffer | undefined {
  try {
    const file = embedded ?? readFileSync(path);
    const code = file.subarray(0, -DIGEST_BYTES);
    return digestOf(code, build).equals(file.subarray(-DIGEST_BYTES)) ? code : undefined;
  } catch {
    return undefined;
  }
}

/** Reads a cache file only if no other user can write it, since its contents are executed. */
export function readOwnCode(path: string, build: string): Buffer | undefined {
  return isWritableOnlyByUser(dirname(path)) && isWritableOnlyByUser(path) ? readCode(path, build) : undefined;
}

/** Replaces the cache file atomically. `serialise` is slow, so it is called only if the folder can take the result. */
export function writeCodeCache(path: string, build: string, serialise: () => Buffer): void {
  const folder = dirname(path);
  const fresh = `${path}.${process.pid}`;

  try {
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    if (!isWritableOnlyByUser(folder)) return;

    accessSync(folder, constants.W_OK);
    const code = serialise();

    try {
      writeFileSync(fresh, Buffer.concat([code, digestOf(code, build)]), { mode: 0o600 });
      renameSync(fresh, path);
    } finally {
      rmSync(fresh, { force: true });
    }
  } catch {
    // The cache is optional: the next run compiles again.
  }
}

/** True if only the current user can write the path. Under `sudo`, HOME may belong to another user. */
function isWritableOnlyByUser(path: string): boolean {
  try {
    const { uid, mode } = statSync(path);
    return uid === process.getuid?.() && (mode & 0o022) === 0;
  } catch {
    return false;
  }
}

/** Computes a CRC32 of the build and the code, which is enough to detect corruption. */
function digestOf(code: Buffer, build: string): Buffer {
  const digest = Buffer.alloc(DIGEST_BYTES);
  digest.writeUInt32BE(crc32(code, crc32(build)));
  return digest;
}
