/** The content that TFTP serves: a file, or text generated for one request. */
import { closeSync, fstatSync, openSync, readFileSync, readSync, statSync } from 'node:fs';

export interface TftpContent {
  /** The name of the file actually served, which may differ from the one requested. */
  readonly name?: string;
  readonly sizeBytes: number;
  /** Copies bytes into `target` at `offset`. Must be fast, since it runs for every packet. */
  read(target: Buffer, offset: number, from: number, length: number): void;
  close(): void;
}

export function textContent(text: string): TftpContent {
  const bytes = Buffer.from(text);
  return {
    sizeBytes: bytes.length,
    read: (target, offset, from, length) => void bytes.copy(target, offset, from, from + length),
    close: () => undefined,
  };
}

/** Files up to this size are held in memory. iPXE's binaries are far smaller, and images far larger. */
const MAX_IN_MEMORY_BYTES = 4 * 2 ** 20;

interface SharedFile {
  readonly bytes: Buffer;
  users: number;
}

/** Files being transferred, shared between clients because a whole rack may request one at once. */
const inMemory = new Map<string, SharedFile>();

/** Large files are read block by block, relying on the OS cache to hold one copy for all clients. */
export function fileContent(path: string): TftpContent {
  const { size, ino, mtimeMs } = statSync(path);
  const cutOff = (): Error => new Error(`${path} was truncated`);
  if (size > MAX_IN_MEMORY_BYTES) {
    const file = openSync(path, 'r');
    return {
      sizeBytes: fstatSync(file).size,
      read(target, offset, from, length) {
        // A short read would leak process memory through the unfilled part of the packet.
        if (readSync(file, target, offset, length, from) < length) throw cutOff();
      },
      close: () => closeSync(file),
    };
  }

  const key = `${path} ${ino} ${mtimeMs} ${size}`;
  const shared = inMemory.get(key) ?? { bytes: readFileSync(path), users: 0 };
  inMemory.set(key, shared);
  shared.users += 1;

  return {
    sizeBytes: shared.bytes.length,
    read(target, offset, from, length) {
      if (shared.bytes.copy(target, offset, from, from + length) < length) throw cutOff();
    },
    close() {
      shared.users -= 1;
      if (shared.users === 0) inMemory.delete(key);
    },
  };
}
