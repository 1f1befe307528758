/** What every place of backups must do: a folder, and S3. */
import { createHash, randomBytes } from 'node:crypto';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { describe, expect, test } from 'vitest';
import type { BackupPlace } from '../../../src/backup/places/port.ts';

const write = (place: BackupPlace, name: string, ...chunks: Buffer[]) => place.write(name, Readable.from(chunks));
const read = (place: BackupPlace, name: string) => buffer(Readable.from(place.read(name)));
const names = async (place: BackupPlace) => (await place.list()).map(({ name }) => name).toSorted();
const digest = (bytes: Buffer) => createHash('sha256').update(bytes).digest('hex');

/** `open` gives the place at a path such as `a/b`, in which nothing was written yet. */
export function describeBackupPlace(title: string, open: (path: string) => BackupPlace): void {
  describe(`a place of backups: ${title}`, () => {
    test('a place is empty before its first file, and has no file to find or read', async () => {
      const place = open('empty');

      expect(await place.list()).toEqual([]);
      expect(await place.find('a')).toBeUndefined();
      await expect(read(place, 'a')).rejects.toMatchObject({ code: 'not-found' });
      await expect(place.remove('a')).resolves.toBeUndefined();
    });

    test.each([1, 5 * 2 ** 20, 10 * 2 ** 20 + 1])('a file of %i bytes comes back as it was written', async (size) => {
      const place = open(`size-${size}`);
      const bytes = randomBytes(size);

      await write(place, 'a', bytes.subarray(0, 70_001), bytes.subarray(70_001));

      expect(digest(await read(place, 'a'))).toBe(digest(bytes));
      expect(await place.list()).toMatchObject([{ name: 'a', sizeBytes: size }]);
    });

    test('a name with the colons and the plus of talos-backup is written, found and removed', async () => {
      const place = open('odd names');
      const name = 'home-2026-03-04T05:06:07+02:00.snap.age';
      await write(place, name, Buffer.from('one'));
      await write(place, `${name}.other`, Buffer.from('other'));

      expect(await place.find(name)).toMatchObject({ name, sizeBytes: 3 });
      expect(String(await read(place, name))).toBe('one');
      await place.remove(name);
      expect(await names(place)).toEqual([`${name}.other`]);
    });

    test('a list has neither the files below the place nor those of a place with a longer name', async () => {
      for (const path of ['near', 'near/below', 'nearby']) await write(open(path), path.slice(-2), Buffer.from('x'));

      expect(await names(open('near'))).toEqual(['ar']);
    });

    test('a source that fails leaves no file, keeps the earlier one, and its error is passed on', async () => {
      const place = open('failing');
      const failure = new Error('the source broke');

      async function* failing(): AsyncGenerator<Buffer> {
        yield Buffer.alloc(6 * 2 ** 20);
        expect(await names(place)).toEqual(['old']);
        throw failure;
      }

      await write(place, 'old', Buffer.from('old'));

      for (const name of ['new', 'old']) await expect(place.write(name, failing())).rejects.toBe(failure);

      expect(await names(place)).toEqual(['old']);
      expect(String(await read(place, 'old'))).toBe('old');
    });

    test('a file that is replaced by one of the same size has another version', async () => {
      const place = open('versions');
      await write(place, 'a', Buffer.from('one'));
      const before = await place.find('a');

      await write(place, 'a', Buffer.from('two'));

      expect((await place.find('a'))?.version).not.toBe(before?.version);
    });
  });
}
