import { randomBytes } from 'node:crypto';
import { buffer } from 'node:stream/consumers';
import { zstdCompressSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { DamagedBackup } from './chunks.ts';
import { extractSnapshot } from './layers.ts';

const SNAPSHOT = randomBytes(400_000);
const PACKED = zstdCompressSync(SNAPSHOT);
const HALF = 200_000;
/** pzstd begins with such a frame, which holds no data. */
const SKIPPABLE = Buffer.from('502a4d180400000001020304', 'hex');
const FRAMES = [SNAPSHOT.subarray(0, HALF), SNAPSHOT.subarray(HALF)].map((part) => zstdCompressSync(part));

function extract(...parts: readonly (Buffer | Error)[]): Promise<Buffer> {
  async function* stored(): AsyncGenerator<Uint8Array> {
    for (const part of parts) {
      if (part instanceof Error) throw part;
      yield part;
    }
  }

  const identities = () => Promise.reject(new Error('the file is not encrypted'));

  return buffer(extractSnapshot(stored(), { location: 'etcd.zst', identities }));
}

test.each([
  ['one frame', [PACKED]],
  ['two frames', FRAMES],
  ['frames that follow skippable ones', FRAMES.flatMap((frame) => [SKIPPABLE, frame])],
  ['two frames that arrive together', [Buffer.concat(FRAMES)]],
])('zstd in %s is unpacked whole', async (_, parts) => {
  expect((await extract(...parts)).equals(SNAPSHOT)).toBe(true);
});

test.each([
  ['cut off', PACKED.subarray(0, HALF)],
  ['cut off in its second frame', Buffer.concat(FRAMES).subarray(0, HALF * 1.5)],
  ['cut off in the magic number of its second frame', Buffer.concat([PACKED, PACKED.subarray(0, 2)])],
  ['damaged in the magic number of its second frame', Buffer.concat([PACKED, Buffer.from(PACKED).fill(0, 0, 1)])],
  ['overwritten after its magic number', Buffer.from(PACKED).fill(0xff, 4, 64)],
])('zstd that is %s is a damaged backup', async (_, bytes) => {
  await expect(extract(bytes)).rejects.toThrow(DamagedBackup);
});

test('a connection that breaks is not called damage', async () => {
  const reset = Object.assign(new Error('read ECONNRESET'), { code: 'ECONNRESET' });

  await expect(extract(PACKED.subarray(0, HALF), reset)).rejects.toBe(reset);
});
