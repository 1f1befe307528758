import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { gunzipSync } from 'node:zlib';
import { afterAll, expect, test } from 'vitest';
import { encryptAgeStream, generateIdentity } from '../secrets/age.ts';
import { createDatabaseFile } from './database-file.ts';
import { verified } from './verify-snapshot.ts';

const SNAPSHOT = gunzipSync(readFileSync(new URL('../../test/fixtures/etcd/snapshot.db.gz', import.meta.url)));
const TAKEN = new Date('2026-03-04T05:06:07Z');
const directory = mkdtempSync(join(tmpdir(), 'ichor-database-'));
const { identity, recipient } = await generateIdentity();
const seal = async () => (chunks: AsyncIterable<Uint8Array>) => encryptAgeStream(chunks, [recipient]);
const fileAt = (path: string, keys = [identity]) =>
  createDatabaseFile(basename(path), path, {
    encryptor: seal,
    identities: async () => ({ keys, looked: ['SOPS_AGE_KEY'] }),
  });

async function saveOwn(cluster: string, chunks: AsyncIterable<Uint8Array> = Readable.from([SNAPSHOT])) {
  const path = join(directory, 'snapshots', cluster, 'etcd-2026-03-04T05-06-07.db.age');
  mkdirSync(dirname(path), { recursive: true });
  await fileAt(path).save(chunks);
  return path;
}

afterAll(() => rmSync(directory, { recursive: true }));

test("Ichor's own encrypted snapshot is read directly, and its timestamp is known", async () => {
  const path = await saveOwn('own');

  expect(await fileAt(path).look()).toMatchObject({ kind: 'whole', hasChecksum: true, takenAt: TAKEN.getTime() });
  expect((await buffer(Readable.from(fileAt(path).read()))).equals(SNAPSHOT)).toBe(true);
  expect(readdirSync(dirname(path))).toEqual(['etcd-2026-03-04T05-06-07.db.age']);
});

test('a missing key and a truncated encrypted snapshot give different errors', async () => {
  const path = await saveOwn('bad');

  await expect(fileAt(path, []).look()).rejects.toMatchObject({ code: 'secret-unavailable' });
  truncateSync(path, 100_000);
  await expect(fileAt(path).look()).rejects.toThrow('cannot be decrypted');
});

test('a truncated stream leaves no file, even when it is being encrypted', async () => {
  const saving = saveOwn('cut', verified(Readable.from([SNAPSHOT.subarray(0, -32)]), 'stream'));

  await expect(saving).rejects.toThrow('is truncated');
  expect(readdirSync(join(directory, 'snapshots', 'cut'))).toEqual([]);
});

test('a file with a custom name has no timestamp, and is verified again after it changes', async () => {
  const path = join(directory, 'd.db');
  const file = fileAt(path);
  expect(await file.look()).toBeUndefined();

  await file.save(Readable.from([SNAPSHOT]));
  expect(await file.look()).toMatchObject({ kind: 'whole', takenAt: undefined });
  writeFileSync(path, SNAPSHOT.subarray(0, 8192));
  expect(await file.look()).toMatchObject({ kind: 'unusable' });
});

test('a new file whose name ends with .age is encrypted', async () => {
  const path = join(directory, 'new.db.age');

  await fileAt(path).save(Readable.from([SNAPSHOT]));

  expect(readFileSync(path, 'latin1')).toMatch(/^age-encryption/);
  expect(await fileAt(path).look()).toMatchObject({ kind: 'whole' });
});
