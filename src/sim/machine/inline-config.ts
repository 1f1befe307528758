/** A config on the kernel command line, `talos.config.early` or `talos.config.inline`: base64 over Zstandard (RFC 8878), in one piece or several. */
import * as zlib from 'node:zlib';

/** Returns undefined if no argument has the key. Throws if the value cannot be decoded. */
export function inlineConfigOf(commandLine: readonly string[], key: string): string | undefined {
  const pieces = commandLine.flatMap((argument) =>
    argument.startsWith(`${key}=`) ? [argument.slice(key.length + 1)] : [],
  );
  return pieces.length === 0 ? undefined : readFrame(Buffer.from(pieces.join(''), 'base64')).toString('utf8');
}

const MAGIC = 0xfd2fb528;
/** Field sizes in bytes, indexed by the two-bit flags in the frame descriptor (§3.1.1.1). */
const DICTIONARY_BYTES = [0, 1, 2, 4];
const SIZE_BYTES = [0, 2, 4, 8];

/** Decodes a Zstandard frame. Compressed blocks need Node's built-in decoder (22.15 or later). */
function readFrame(frame: Buffer): Buffer {
  if (frame.length < 6 || frame.readUInt32LE(0) !== MAGIC) throw new Error('it is not compressed with Zstandard');

  const descriptor = frame.readUInt8(4);
  const isSingle = (descriptor & 0x20) !== 0;
  const sizeBytes = SIZE_BYTES[descriptor >> 6] ?? 0;
  let place = 5 + (isSingle ? 0 : 1) + (DICTIONARY_BYTES[descriptor & 3] ?? 0) + (sizeBytes || (isSingle ? 1 : 0));
  const blocks: Buffer[] = [];

  for (;;) {
    const head = frame.readUIntLE(place, 3);
    const isLast = (head & 1) === 1;
    const kind = (head >> 1) & 3;
    const size = head >> 3;
    place += 3;
    if (kind > 1) return decompress(frame);

    const isRepeated = kind === 1;
    blocks.push(
      isRepeated ? Buffer.alloc(size, frame.subarray(place, place + 1)) : frame.subarray(place, place + size),
    );
    place += isRepeated ? 1 : size;
    if (isLast) return Buffer.concat(blocks);
  }
}

function decompress(frame: Buffer): Buffer {
  const known: object = zlib;
  if ('zstdDecompressSync' in known && typeof known.zstdDecompressSync === 'function')
    return Buffer.from(known.zstdDecompressSync(frame));
  throw new Error('this version of Node cannot decompress Zstandard (22.15 or later is needed)');
}
