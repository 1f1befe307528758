/** Sends a file over HTTP, with support for the HEAD and range requests that firmware and iPXE use. */
import { createReadStream } from 'node:fs';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { pipeline } from 'node:stream/promises';
import type { FileCache } from './held-files.ts';

export interface ServedFile {
  /** The local file system path. */
  readonly path: string;
  readonly sizeBytes: number;
  /** SHA-256 of the content, or something else that changes with it. */
  readonly tag: string;
}

interface Range {
  readonly from: number;
  /** The offset of the last byte in the range. */
  readonly to: number;
}

/** Node's default of 64 KiB gives a quarter of the throughput. */
const CHUNK_BYTES = 2 ** 20;

/** Returns the number of bytes sent, or 0 if the response did not include the end of the file. */
export async function sendFile(
  { method, headers, url = '' }: Pick<IncomingMessage, 'method' | 'headers' | 'url'>,
  response: ServerResponse,
  file: ServedFile,
  fileCache: FileCache,
): Promise<number> {
  const { path, sizeBytes, tag } = file;
  const etag = `"${tag}"`;
  const isSame = headers['if-range'] === undefined || headers['if-range'] === etag;
  const range = isSame ? parseRange(headers.range, sizeBytes) : undefined;
  const common = { etag, 'accept-ranges': 'bytes', 'content-type': typeOf(url.split('?')[0] ?? '') };
  if (range === 'outside') {
    response.writeHead(416, { 'content-range': `bytes */${sizeBytes}`, 'content-length': 0 }).end();
    return 0;
  }

  const { from, to } = range ?? { from: 0, to: sizeBytes - 1 };
  const length = to - from + 1;
  response.writeHead(range === undefined ? 200 : 206, {
    ...common,
    'content-length': length,
    ...(range !== undefined && { 'content-range': `bytes ${from}-${to}/${sizeBytes}` }),
  });
  if (method === 'HEAD' || length === 0) {
    response.end();
    return 0;
  }

  const counted = to === sizeBytes - 1 ? length : 0;
  const cacheHandle = fileCache.take(file);

  try {
    const content =
      cacheHandle?.read(from, to) ?? createReadStream(path, { start: from, end: to, highWaterMark: CHUNK_BYTES });
    await pipeline(content, response);
    return counted;
  } finally {
    cacheHandle?.release();
  }
}

/** Parses a single range. Multiple or malformed ranges yield undefined, so the whole file is sent (RFC 9110 §14.2). */
export function parseRange(header: string | undefined, sizeBytes: number): Range | 'outside' | undefined {
  const match = /^bytes=(\d*)-(\d*)$/.exec(header ?? '');
  const [, first = '', last = ''] = match ?? [];
  if (first === '' && last === '') return undefined;
  if (first === '') {
    const length = Math.min(Number(last), sizeBytes);
    return length === 0 ? 'outside' : { from: sizeBytes - length, to: sizeBytes - 1 };
  }

  const from = Number(first);
  const to = last === '' ? sizeBytes - 1 : Math.min(Number(last), sizeBytes - 1);
  if (last !== '' && Number(last) < from) return undefined;

  return from >= sizeBytes ? 'outside' : { from, to };
}

/** Firmware recognises a boot file by this content type, or else by the URL's extension (EDK2 HttpBootSupport.c). */
function typeOf(path: string): string {
  return path.endsWith('.efi') ? 'application/efi' : 'application/octet-stream';
}
