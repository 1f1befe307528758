import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { gunzipSync } from 'node:zlib';
import { expect, onTestFinished, test } from 'vitest';
import { generateIdentity } from '../secrets/age.ts';
import type { SnapshotOccasion } from '../store/snapshots.ts';
import { saveAutomaticCopy } from './automatic-copies.ts';
import { openStoredDatabase } from './database-file.ts';
import { markerName } from './missing-key.ts';
import { createFolderPlace } from './places/folder.ts';
import type { BackupPlace } from './places/port.ts';
import type { BackupSettings } from './write-backup.ts';

const SNAPSHOT = gunzipSync(readFileSync(new URL('../../test/fixtures/etcd/snapshot.db.gz', import.meta.url)));
const named = (hour: number, ending = '.tar'): string => `etcd-2026-01-01T0${hour}-00-00${ending}`;
const THREE = [named(1), named(2), named(3)];

function folderWith(names: readonly string[]) {
  const folder = mkdtempSync(join(tmpdir(), 'ichor-copies-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const name of names) writeFileSync(join(folder, name), 'earlier');
  const place = createFolderPlace(folder);
  const save = (hour: number, more: Partial<BackupSettings> & SnapshotOccasion = {}, snapshot: Buffer = SNAPSHOT) =>
    saveAutomaticCopy(Readable.from([snapshot]), more, {
      cluster: 'home',
      place,
      project: { files: [], notIncluded: [] },
      now: Date.UTC(2026, 0, 1, hour),
      recipients: [],
      findMissingKey: async () => undefined,
      signal: new AbortController().signal,
      ...more,
    });

  return { place, save, left: () => readdirSync(folder).toSorted() };
}

test('a copy is private and encrypted, and the last three are kept, including copies from an older Ichor', async () => {
  const { identity, recipient } = await generateIdentity();
  const { place, save, left } = folderWith([named(1, '.db'), named(2, '.db.age'), named(3), named(3, '.tar.part')]);

  const { location } = await save(4, { recipients: [recipient] });

  expect(left()).toEqual([named(2, '.db.age'), named(3), named(4, '.tar.age')]);
  expect(statSync(location).mode & 0o777).toBe(0o600);
  const stored = openStoredDatabase(place, named(4, '.tar.age'), {
    identities: async () => ({ keys: [identity], looked: [] }),
  });
  expect(await stored.look()).toMatchObject({ kind: 'whole', isEncrypted: true });
});

test("pruning keeps the user's copies, and keeps the new copy even if the clock was set back", async () => {
  const others = ['etcd-0-keep.db', named(1, '.db.good'), 'etcd-before-move.db.age', named(1, '-before-wipe.tar')];
  const { save, left } = folderWith([...THREE, ...others]);

  await save(0);

  expect(left()).toEqual([...others, named(0), named(2), named(3)].toSorted());
});

test('resuming an upgrade does not evict the copies from before the upgrade', async () => {
  const { save, left } = folderWith(THREE);

  for (const hour of [4, 5]) await save(hour, { isResumed: true });

  expect(left()).toEqual([...THREE, named(5, '-resumed.tar')]);
});

test.each([{ isBeforeWipe: true }, { isBeforeRecovery: true }])(
  'a copy with %o neither deletes nor replaces other copies',
  async (occasion) => {
    const { save, left } = folderWith(THREE);

    for (const hour of [4, 4]) await save(hour, occasion);

    expect(left()).toHaveLength(5);
  },
);

test('a truncated snapshot is not stored, and no older copy is deleted', async () => {
  const { save, left } = folderWith(THREE);

  await expect(save(4, {}, SNAPSHOT.subarray(0, 100_000))).rejects.toThrow('is truncated');

  expect(left()).toEqual(THREE);
});

test.each([
  ['loses the file', () => undefined, named(4)],
  ['drops its end', (bytes: Buffer) => bytes.subarray(0, -1), 'differs from the data written'],
  ['changes a byte', (bytes: Buffer) => bytes.fill(1, bytes.length - 1), 'differs from the data written'],
])('if the storage reports success but %s, the backup fails and no good copy is deleted', async (_, spoil, message) => {
  const { place, save, left } = folderWith(THREE);
  const write: BackupPlace['write'] = async (name, chunks) => {
    const bytes = spoil(await buffer(Readable.from(chunks)));
    if (bytes !== undefined) await place.write(name, Readable.from([bytes]));
  };

  await expect(save(4, { place: { ...place, write } })).rejects.toThrow(message);

  expect(left()).toEqual(THREE);
});

test('a copy whose bundle lacks a key is stored, prunes nothing, and does not count towards the three kept', async () => {
  const { save, left } = folderWith(THREE);

  await save(4, { findMissingKey: async () => 'secretbox key key3' });
  expect(left()).toEqual([...THREE, named(4), markerName(named(4))]);

  await save(5);
  expect(left()).toEqual([named(2), named(3), named(5)]);
});
