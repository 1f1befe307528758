import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { gunzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { verified, verifySnapshot } from './verify-snapshot.ts';

const PAGE = 4096;
const fixture = (name: string) =>
  gunzipSync(readFileSync(new URL(`../../test/fixtures/etcd/${name}.db.gz`, import.meta.url)));
const SNAPSHOT = fixture('snapshot');
const COPY = fixture('member');
/** The pages of the snapshot, whose first meta page is the current one. */
const PAGES = SNAPSHOT.subarray(0, -32);

function* inChunks(bytes: Buffer, size: number) {
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
}

function edited(bytes: Buffer, edit: (copy: Buffer) => unknown) {
  const copy = Buffer.from(bytes);
  edit(copy);
  return copy;
}

const flip = (bytes: Buffer, at: number, mask = 1) => bytes.writeUInt8(bytes.readUInt8(at) ^ mask, at);
const ROOT = PAGES.readUInt32LE(32) * PAGE;
/** The branch page of the bucket `key`. In the root page, the bucket's name is followed by the id of this page. */
const BRANCH = PAGES.readUInt32LE(PAGES.indexOf('key', ROOT) + 3) * PAGE;
const childAt = (nth: number) => BRANCH + 16 + nth * 16 + 8;
const leaf = (nth: number) => PAGES.readUInt32LE(childAt(nth)) * PAGE;
const firstKey = (page: number) => page + 16 + PAGES.readUInt32LE(page + 20);

test.each([31, 1024, 4096, 5000, 1 << 20])(
  'files from a real etcd pass verification in chunks of %i bytes',
  async (size) => {
    const whole = { kind: 'whole', revision: 125 };

    expect(await verifySnapshot(inChunks(SNAPSHOT, size), 'stream')).toMatchObject({
      ...whole,
      sizeBytes: SNAPSHOT.length,
      hasChecksum: true,
    });
    expect(await verifySnapshot(inChunks(COPY, size), 'file')).toMatchObject({
      ...whole,
      sizeBytes: COPY.length,
      hasChecksum: false,
    });
  },
);

test('a database copy may have bytes after its last page, or one broken meta page', async () => {
  const longer = Buffer.concat([PAGES, Buffer.alloc(16 * PAGE)]);
  const secondMetaOnly = edited(PAGES, (bytes: Buffer) => bytes.fill(0, 16, PAGE));

  expect(await verifySnapshot([longer], 'file')).toMatchObject({ kind: 'whole' });
  expect(await verifySnapshot([secondMetaOnly], 'file')).toMatchObject({ kind: 'whole' });
});

test('a stream that ends anywhere before its last byte is unusable, and so is a copy that lacks a page', async () => {
  const cuts = fc.property(fc.nat(SNAPSHOT.length - 1), async (length) => {
    const cut = [SNAPSHOT.subarray(0, length)];
    expect(await verifySnapshot(cut, 'stream')).toMatchObject({ kind: 'unusable' });
    if (length < PAGES.length) expect(await verifySnapshot(cut, 'file')).toMatchObject({ kind: 'unusable' });
  });

  await fc.assert(cuts, { seed: 1, examples: [[0], [PAGE], [PAGE + 32], [PAGES.length], [PAGES.length - 512 + 32]] });
});

test('any changed byte makes a snapshot unusable, and verifying a corrupt database copy never throws', async () => {
  const changes = fc.property(fc.nat(38), fc.nat(200), fc.integer({ min: 1, max: 255 }), async (page, at, mask) => {
    const changed = edited(SNAPSHOT, (bytes: Buffer) => flip(bytes, page * PAGE + at, mask));
    expect(await verifySnapshot([changed], 'file')).toMatchObject({ kind: 'unusable' });
    await verifySnapshot([changed.subarray(0, -32)], 'file');
  });

  await fc.assert(changes, { seed: 1, numRuns: 200 });
});

test.each([
  [
    'both meta pages are changed',
    (bytes: Buffer) => [60, PAGE + 60].map((at) => flip(bytes, at)),
    'no valid meta page',
  ],
  ['a meta page is zeroed', (bytes: Buffer) => bytes.fill(0, PAGE, 2 * PAGE), 'a meta page is missing'],
  ['a page in use is zeroed', (bytes: Buffer) => bytes.fill(0, leaf(1), leaf(1) + PAGE), 'is missing or malformed'],
  ['a page has the id of another', (bytes: Buffer) => flip(bytes, leaf(1)), 'is missing or malformed'],
  [
    'a value reaches beyond its page',
    (bytes: Buffer) => bytes.writeUInt32LE(1 << 20, leaf(1) + 28),
    'is missing or malformed',
  ],
  ['a branch points beyond the file', (bytes: Buffer) => bytes.writeUInt32LE(9999, childAt(1)), 'page 9999 is missing'],
  ['a branch points at itself', (bytes: Buffer) => bytes.writeUInt32LE(BRANCH / PAGE, childAt(1)), 'is used twice'],
  ['a page has keys of another place', (bytes: Buffer) => (bytes[firstKey(leaf(1)) + 7] = 1), 'are out of order'],
  ['a value is no KeyValue', (bytes: Buffer) => (bytes[firstKey(leaf(1)) + 17] = 0xff), 'etcd cannot decode'],
  [
    'the bucket of the keys is missing',
    (bytes: Buffer) => bytes.write('kex', PAGES.indexOf('key', ROOT)),
    'no bucket `key`',
  ],
])('a database is damaged when %s, even if its checksum matches', async (_, edit, why) => {
  const pages = edited(PAGES, edit);
  const unusable = { kind: 'unusable', why: expect.stringContaining(why) };

  expect(await verifySnapshot([pages], 'file')).toEqual(unusable);
  expect(await verifySnapshot([pages, createHash('sha256').update(pages).digest()], 'stream')).toEqual(unusable);
});

test('any other kind of file is reported as not an etcd database', async () => {
  expect(await verifySnapshot([Buffer.alloc(1 << 17, 'text')], 'file')).toEqual({
    kind: 'unusable',
    why: 'is not an etcd database',
  });
});

test('a verified stream passes all bytes through, and throws at the end if the snapshot is incomplete', async () => {
  const read = async (bytes: Buffer) => buffer(Readable.from(verified(Readable.from(inChunks(bytes, 9000)), 'stream')));

  expect((await read(SNAPSHOT)).equals(SNAPSHOT)).toBe(true);
  await expect(read(PAGES)).rejects.toThrow(`is truncated: it has ${PAGES.length} of ${SNAPSHOT.length} bytes`);
});
