/** The only module that reads users' files and decodes them as text. A file that is not text is refused with a message that says what it is. */
import { isUtf8 } from 'node:buffer';
import { closeSync, constants, fstatSync, openSync, readSync, statSync, type Stats } from 'node:fs';
import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js';
import { IchorError } from './errors.ts';

/** The size limit. For scale, a cluster file with a thousand nodes has half a megabyte. */
const MAX_TEXT_BYTES = 16 * 1024 * 1024;

/** Timeouts for reading a pipe. A pipe with a writer gets more time, since the writer may be waiting for a key server. */
const NO_WRITER_MS = 500;
const SILENT_WRITER_MS = 10_000;
const PAUSE_MS = 10;
const CHUNK_BYTES = 256 * 1024;

/** Reads a text file. `named` is the path as the user wrote it. System errors (no such file, permission denied) are rethrown unchanged. */
export function readTextFile(path: string, named: string = path, maxBytes: number = MAX_TEXT_BYTES): string {
  return decodeText(readFileBytes(path, named, maxBytes), named);
}

/** As `readTextFile`, but undefined when there is no such file. */
export function readTextFileIfThere(path: string, named: string = path, decode = decodeText): string | undefined {
  try {
    return decode(readFileBytes(path, named), named);
  } catch (reason) {
    if (reason instanceof Error && 'code' in reason && (reason.code === 'ENOENT' || reason.code === 'ENOTDIR'))
      return undefined;
    throw reason;
  }
}

/** Reads a file of at most `maxBytes`. A pipe (`<(…)`) is read to its end, with a timeout so that the command cannot hang. */
export function readFileBytes(path: string, named: string = path, maxBytes: number = MAX_TEXT_BYTES): Uint8Array {
  const limit = `${maxBytes / 1024 / 1024} MiB`;
  const handle = openSync(path, constants.O_RDONLY | (constants.O_NONBLOCK ?? 0));

  try {
    const stats = fstatSync(handle);
    if (stats.isDirectory()) throw notTextError(named, 'is a directory', 'Specify a file in that directory.');
    if (stats.size > maxBytes)
      throw notTextError(
        named,
        `is ${Math.round(stats.size / 1e6)} MB large`,
        `At most ${limit} are read. ${WRONG_FILE_HINT}`,
      );

    const bytes = readToEnd(handle, named, stats, maxBytes);
    if (bytes !== undefined) return bytes;

    const what = stats.isCharacterDevice() ? 'is a device that produces endless data' : `is larger than ${limit}`;
    throw notTextError(named, what, WRONG_FILE_HINT);
  } finally {
    closeSync(handle);
  }
}

/** The text of a stream, such as standard input. Reading stops as soon as it exceeds `maxBytes`. */
export async function readTextStream(
  stream: AsyncIterable<Uint8Array>,
  named: string,
  maxBytes: number = MAX_TEXT_BYTES,
): Promise<string> {
  const chunks: Uint8Array[] = [];
  let total = 0;

  for await (const chunk of stream) {
    total += chunk.length;
    if (total > maxBytes)
      throw notTextError(named, `is larger than ${maxBytes / 1024 / 1024} MiB, the maximum size`, WRONG_FILE_HINT);
    chunks.push(chunk);
  }

  return decodeText(Buffer.concat(chunks), named);
}

const WRONG_FILE_HINT = 'Is that the file you mean?';

/** Undefined if the input exceeds `maxBytes`. */
function readToEnd(handle: number, named: string, stats: Stats, maxBytes: number): Uint8Array | undefined {
  const isPipe = stats.isFIFO();
  // A repository has thousands of small files.
  const chunkBytes = stats.isFile() && stats.size > 0 ? Math.min(stats.size, CHUNK_BYTES) : CHUNK_BYTES;
  const chunks: Buffer[] = [];
  let total = 0;
  let waitedMs = 0;

  for (;;) {
    const chunk = Buffer.alloc(chunkBytes);
    const count = readSome(handle, chunk);
    if (count === 0 && !(isPipe && total === 0 && waitedMs < NO_WRITER_MS)) break;
    if (count === undefined && waitedMs >= SILENT_WRITER_MS)
      throw notTextError(named, `is a pipe that delivered no data for ${SILENT_WRITER_MS / 1000} seconds`, PIPE_HINT);
    if (count === undefined || count === 0) {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, PAUSE_MS);
      waitedMs += PAUSE_MS;
      continue;
    }

    waitedMs = 0;
    total += count;
    chunks.push(chunk.subarray(0, count));
    if (total > maxBytes) return undefined;
  }

  if (isPipe && total === 0 && waitedMs >= NO_WRITER_MS)
    throw notTextError(named, 'is a pipe that nobody writes to', PIPE_HINT);

  return Buffer.concat(chunks);
}

const PIPE_HINT = 'Start the program that writes to the pipe first, or specify a file.';

/** Returns the number of bytes read, or undefined if the pipe has a writer but no data yet. */
function readSome(handle: number, chunk: Buffer): number | undefined {
  try {
    return readSync(handle, chunk);
  } catch (reason) {
    if (reason instanceof Error && 'code' in reason && reason.code === 'EAGAIN') return undefined;
    throw reason;
  }
}

/** Decodes UTF-8, or the encoding that a byte order mark names, and converts CR line endings. Invalid bytes are refused. */
export function decodeText(bytes: Uint8Array, named: string): string {
  const encoding = getBOMEncoding(bytes) ?? 'utf-8';

  let text: string;
  try {
    text = new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    if (encoding !== 'utf-8') throw notTextError(named, 'is damaged UTF-16 text', SAVE_AS);
    throw bytes.includes(0) ? zeroBytesError(named) : new CodePageError(named, lineOfBadByte(bytes));
  }

  if (text.includes('\0')) throw zeroBytesError(named);

  return text.includes('\n') ? text : text.replaceAll('\r', '\n');
}

const SAVE_AS = 'Save it as UTF-8.';

export class CodePageError extends IchorError {
  readonly line: number;

  constructor(named: string, line: number) {
    super('invalid-input', codePageText(named, `line ${line}`), {
      hint: `${SAVE_AS} From a Windows code page: iconv -f WINDOWS-1252 -t UTF-8.`,
    });
    this.line = line;
  }
}

export function codePageText(named: string, place: string): string {
  return `${named} is not UTF-8 text: ${place} has a character from a legacy code page`;
}

function lineOfBadByte(bytes: Uint8Array): number {
  const lines = Buffer.from(bytes).toString('latin1').split('\n');
  return lines.findIndex((line) => !isUtf8(Buffer.from(line, 'latin1'))) + 1;
}

function zeroBytesError(named: string): IchorError {
  return notTextError(
    named,
    'is a binary file, UTF-32, or UTF-16 without a byte order mark',
    'If it is the file you mean, save it as UTF-8.',
  );
}

function notTextError(named: string, what: string, hint: string): IchorError {
  return new IchorError('invalid-input', `${named} ${what}`, { hint });
}

/** Also false if `stat` fails. Reading the path as a file then reports the reason. */
export function isFolder(path: string): boolean {
  try {
    return statSync(path).isDirectory();
  } catch {
    return false;
  }
}
