import { mkdtemp, readFile, readdir, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { decryptAge, encryptAgeStream, generateIdentity } from '../secrets/age.ts';
import { createSnapshotFiles } from './snapshots.ts';

let directory: string;

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'ichor-snapshots-'));
});

afterAll(() => rm(directory, { recursive: true, force: true }));

async function* database(text: string): AsyncGenerator<Uint8Array> {
  for (const part of text) yield Buffer.from(part);
}

test('a snapshot is encrypted for the recipients, and the last three are kept', async () => {
  const { identity, recipient } = await generateIdentity();
  let hour = 0;
  const store = createSnapshotFiles({
    pack: (chunks) => chunks,
    directory,
    cluster: 'home',
    now: () => new Date(Date.UTC(2026, 0, 1, (hour += 1))),
    seal: async () => (chunks) => encryptAgeStream(chunks, [recipient]),
  });

  const paths: string[] = [];
  for (const text of ['one', 'two', 'three', 'four']) paths.push(await store.save(database(text)));
  const last = paths.at(-1) ?? '';

  expect((await readdir(dirname(last))).toSorted()).toEqual(
    [2, 3, 4].map((at) => `etcd-2026-01-01T0${at}-00-00.tar.age`),
  );
  expect(Buffer.from((await decryptAge(await readFile(last), [identity])) ?? []).toString()).toBe('four');
  expect((await stat(last)).mode & 0o777).toBe(0o600);
});

test('the part that a killed run has left is removed, and is none of the three', async () => {
  let hour = 0;
  const store = createSnapshotFiles({
    pack: (chunks) => chunks,
    directory,
    cluster: 'killed',
    now: () => new Date(Date.UTC(2026, 0, 1, (hour += 1))),
    seal: async () => undefined,
  });
  const folder = dirname(await store.save(database('one')));
  await store.save(database('two'));
  await writeFile(join(folder, 'etcd-2026-01-01T02-30-00.tar.part'), 'half');

  await store.save(database('three'));

  expect((await readdir(folder)).toSorted()).toEqual([1, 2, 3].map((at) => `etcd-2026-01-01T0${at}-00-00.tar`));
});

test('copies that a person has made stay, and so does the new one when the clock was set back', async () => {
  const hours = [5, 6, 7, 1];
  const now = (): Date => new Date(Date.UTC(2026, 0, 1, hours.shift()));
  const store = createSnapshotFiles({
    pack: (chunks) => chunks,
    directory,
    cluster: 'copies',
    now,
    seal: async () => undefined,
  });
  const folder = dirname(await store.save(database('one')));
  const copies = ['etcd-0-keep.db', 'etcd-2026-01-01T05-00-00.db.good', 'etcd-before-move.db.age'];
  for (const name of copies) await writeFile(join(folder, name), 'mine');

  for (const text of ['two', 'three', 'four']) await store.save(database(text));

  const own = [1, 6, 7].map((at) => `etcd-2026-01-01T0${at}-00-00.tar`);
  expect((await readdir(folder)).toSorted()).toEqual([...copies, ...own].toSorted());
});

test('one that is cut off leaves no file', async () => {
  const store = createSnapshotFiles({
    pack: (chunks) => chunks,
    directory,
    cluster: 'cut',
    now: () => new Date(0),
    seal: async () => undefined,
  });
  const cut = async function* (): AsyncGenerator<Uint8Array> {
    yield Buffer.from('half');
    throw new Error('the connection broke');
  };

  await expect(store.save(cut())).rejects.toThrow('the connection broke');
  expect(await readdir(join(directory, 'snapshots', 'cut'))).toEqual([]);
});

test('runs that go on with an upgrade push out no snapshot from before it', async () => {
  let hour = 0;
  const now = () => new Date(Date.UTC(2026, 0, 1, (hour += 1)));
  const store = createSnapshotFiles({
    pack: (chunks) => chunks,
    directory,
    cluster: 'resumed',
    now,
    seal: async () => undefined,
  });

  const first = await store.save(database('before'));
  for (const text of ['one', 'two', 'three']) await store.save(database(text), { isResumed: true });

  expect((await readdir(dirname(first))).toSorted()).toEqual([
    'etcd-2026-01-01T01-00-00.tar',
    'etcd-2026-01-01T04-00-00-resumed.tar',
  ]);
});
