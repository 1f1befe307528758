/**
 * Caches images in memory while machines fetch them, so that a whole rack booting at once reads each file only once. A file is evicted a
 * minute after its last download.
 */
import { open, type FileHandle } from 'node:fs/promises';
import type { Clock } from '../../base/system.ts';
import type { ServedFile } from './served-file.ts';

export interface CachedFileHandle {
  /** Reads bytes `from` to `to`, inclusive. */
  read(from: number, to: number): AsyncGenerator<Buffer>;
  /** Call once for each `take`. */
  release(): void;
}

/** Large enough to make the per-chunk overhead negligible. */
const PIECE_BYTES = 32 * 2 ** 20;
/** Room for the images of three versions. */
const MAX_CACHE_BYTES = 512 * 2 ** 20;
const EVICTION_DELAY_MS = 60_000;

export class FileCache {
  readonly #clock: Pick<Clock, 'setTimer'>;
  readonly #files = new Map<string, CachedFile>();

  constructor(clock: Pick<Clock, 'setTimer'>) {
    this.#clock = clock;
  }

  /** Returns undefined if the cache is full. */
  take(file: ServedFile): CachedFileHandle | undefined {
    const key = `${file.tag} ${file.sizeBytes} ${file.path}`;
    const known = this.#files.get(key);
    const cachedBytes = [...this.#files.values()].reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
    if (known === undefined && cachedBytes + file.sizeBytes > MAX_CACHE_BYTES) return undefined;

    const taken = known ?? new CachedFile(file);
    this.#files.set(key, taken);
    taken.users += 1;
    taken.cancelEviction?.();

    return {
      read: (from, to) => taken.read(from, to),
      release: () => {
        taken.users -= 1;
        if (taken.users > 0) return;
        taken.cancelEviction = this.#clock.setTimer(EVICTION_DELAY_MS, () => this.#drop(key, taken));
      },
    };
  }

  close(): void {
    for (const [key, file] of this.#files) this.#drop(key, file);
  }

  #drop(key: string, file: CachedFile): void {
    file.cancelEviction?.();
    this.#files.delete(key);
    file.close();
  }
}

class CachedFile {
  users = 0;
  cancelEviction: (() => void) | undefined;
  readonly sizeBytes: number;
  readonly #path: string;
  readonly #pieces: (Buffer | Promise<Buffer>)[] = [];
  /** All chunks are read through one handle, because the file may be replaced meanwhile. */
  #handle: Promise<FileHandle> | undefined;

  constructor({ path, sizeBytes }: ServedFile) {
    this.#path = path;
    this.sizeBytes = sizeBytes;
  }

  async *read(from: number, to: number): AsyncGenerator<Buffer> {
    for (let at = from; at <= to;) {
      const index = Math.floor(at / PIECE_BYTES);
      const start = at - index * PIECE_BYTES;
      const piece = await (this.#pieces[index] ?? this.#load(index));
      const wanted = piece.subarray(start, start + to - at + 1);
      at += wanted.length;
      yield wanted;
    }
  }

  close(): void {
    void this.#handle?.then((handle) => handle.close()).catch(() => undefined);
  }

  #load(index: number): Promise<Buffer> {
    const from = index * PIECE_BYTES;
    const loaded = this.#readPiece(from, Math.min(PIECE_BYTES, this.sizeBytes - from));
    this.#pieces[index] = loaded;
    loaded.then(
      (piece) => (this.#pieces[index] = piece),
      () => delete this.#pieces[index],
    );

    return loaded;
  }

  /** A failed open is not cached: by the next request the file may be back, or file descriptors may be free. */
  #open(): Promise<FileHandle> {
    this.#handle ??= open(this.#path).catch((reason: unknown) => {
      this.#handle = undefined;
      throw reason;
    });
    return this.#handle;
  }

  async #readPiece(from: number, length: number): Promise<Buffer> {
    const handle = await this.#open();
    const piece = Buffer.allocUnsafeSlow(length);

    for (let has = 0; has < length;) {
      const { bytesRead } = await handle.read(piece, has, length - has, from + has);
      if (bytesRead === 0) throw new Error(`${this.#path} was truncated`);
      has += bytesRead;
    }

    return piece;
  }
}
