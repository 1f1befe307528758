/** Stream helpers shared by the readers of backups. */

export interface PeekedStream {
  /** The start of the stream: at least the requested number of bytes, unless the stream is shorter. */
  readonly head: Buffer;
  /** The whole stream, from its first byte. Breaking out of the iteration closes the source. */
  readonly chunks: AsyncIterable<Uint8Array>;
}

export async function peek(source: AsyncIterable<Uint8Array>, bytes: number): Promise<PeekedStream> {
  const iterator = source[Symbol.asyncIterator]();
  let head = Buffer.alloc(0);

  while (head.length < bytes) {
    const next = await iterator.next();
    if (next.done === true) break;
    head = Buffer.concat([head, next.value]);
  }

  async function* chunks(): AsyncGenerator<Uint8Array> {
    try {
      if (head.length > 0) yield head;
      for (let next = await iterator.next(); next.done !== true; next = await iterator.next()) yield next.value;
    } finally {
      await iterator.return?.();
    }
  }

  return { head, chunks: chunks() };
}

/** The backup's zstd or tar layer is broken. The message is printed after the file's name: "is truncated or damaged: …". */
export class DamagedBackup extends Error {}

/** Joins small chunks. Talos sends a snapshot in messages of 1 KiB, and every later stream has a fixed cost per chunk. */
export async function* coalesceChunks(chunks: AsyncIterable<Uint8Array>, bytes = 65_536): AsyncGenerator<Uint8Array> {
  let parts: Uint8Array[] = [];
  let size: number = 0;

  for await (const chunk of chunks) {
    parts.push(chunk);
    size += chunk.length;
    if (size < bytes) continue;
    yield parts.length === 1 ? chunk : Buffer.concat(parts);
    [parts, size] = [[], 0];
  }

  if (size > 0) yield Buffer.concat(parts);
}
