/**
 * Files with the code that V8 compiled of the program. V8 itself compares the length of the source, and looks no further: damaged code, or that of
 * another build, crashes Node.js. So each file ends with a digest of the build and of the code.
 */
import { mkdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { crc32 } from 'node:zlib';

const DIGEST_BYTES = 4;

/** Undefined where there is no file, and where it is damaged or of another build. */
export function readCode(path: string, build: string, embedded?: Buffer): Buffer | undefined {
  try {
    const file = embedded ?? readFileSync(path);
    const code = file.subarray(0, -DIGEST_BYTES);
    return digestOf(code, build).equals(file.subarray(-DIGEST_BYTES)) ? code : undefined;
  } catch {
    return undefined;
  }
}

/** For a file in a user's cache: a person who can write it decides what the program does. */
export function readOwnCode(path: string, build: string): Buffer | undefined {
  return isOwn(dirname(path)) && isOwn(path) ? readCode(path, build) : undefined;
}

/** Replaces the file as a whole. Where that is not possible, the next run compiles again. */
export function keepCode(path: string, build: string, code: Buffer): void {
  const folder = dirname(path);
  const fresh = `${path}.${process.pid}`;
  try {
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    if (!isOwn(folder)) return;
    try {
      writeFileSync(fresh, Buffer.concat([code, digestOf(code, build)]), { mode: 0o600 });
      renameSync(fresh, path);
    } finally {
      rmSync(fresh, { force: true });
    }
  } catch {
    // As said above.
  }
}

/** Only this user can write it. With `sudo` the home may still be that of another one. */
function isOwn(path: string): boolean {
  try {
    const { uid, mode } = statSync(path);
    return uid === process.getuid?.() && (mode & 0o022) === 0;
  } catch {
    return false;
  }
}

/** A checksum is enough against damage. */
function digestOf(code: Buffer, build: string): Buffer {
  const digest = Buffer.alloc(DIGEST_BYTES);
  digest.writeUInt32BE(crc32(code, crc32(build)));
  return digest;
}
