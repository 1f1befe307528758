/** What the tasks of the feature `volume-backup` promise. It runs on the simulator, and on the feature's script with real restic. */
import { describe, expect, test } from 'vitest';
import {
  chooseBackup,
  historiesOf,
  parseHistoryMark,
  unrestoredHistory,
} from '../../../src/backup/volumes/histories.ts';
import type { VolumeBackup } from '../../../src/backup/volumes/port.ts';
import { HISTORY_MARK, HISTORY_MARKS } from '../../../src/catalog/features/volume-backup-script.ts';

type Files = Readonly<Record<string, string>>;

/** A node with the options `{ retention: { daily: 1 }, exclude: [cache] }`, and an empty store. */
export interface BackedUpVolume {
  /** Adds files to a folder, which it creates if needed. */
  write(folder: string, files: Files): Promise<void>;
  read(folder: string): Promise<Files>;
  remove(folder: string): Promise<void>;
  unmount(): Promise<void>;
  /** Resolves with the reason if the task fails. */
  run(task: string, ...items: readonly (readonly (string | number)[])[]): Promise<string | undefined>;
  backups(): Promise<readonly VolumeBackup[]>;
}

export const NOTES = 'pvc-1111_default_notes';
const CLAIM = 'default/notes';

export async function restoreInto(
  volume: BackedUpVolume,
  folder: string,
  backup: VolumeBackup | undefined,
): Promise<void> {
  const { id = '', folder: saved = '', history = '' } = backup ?? {};

  expect(await volume.run('fetch', [folder, id, saved, history, 'restored', 1])).toBeUndefined();
  expect(await volume.run('swap', [folder, 'replace'])).toBeUndefined();
}

async function markOf(volume: BackedUpVolume, folder: string) {
  return parseHistoryMark((await volume.read(HISTORY_MARKS))[folder] ?? '');
}

export function describeVolumeTasks(name: string, open: () => Promise<BackedUpVolume>): void {
  describe(`the tasks of volume-backup, ${name}`, { timeout: 240_000 }, () => {
    test('an application that starts afresh on a new disk never displaces its predecessor', async () => {
      const volume = await open();
      await volume.write(NOTES, { note: 'precious' });
      await volume.run('nightly');

      for (const lost of [NOTES, '.ichor']) await volume.remove(lost);
      await volume.write(NOTES, { note: 'precious'.replaceAll(/./g, '0') });
      for (const _ of ['first', 'second']) expect(await volume.run('nightly')).toBeUndefined();

      // Every backup of the last two days is kept.
      const backups = await volume.backups();
      const histories = historiesOf(backups, CLAIM);
      const choice = chooseBackup(histories, [], await markOf(volume, NOTES));
      expect(backups.map(({ isFresh }) => isFresh)).toEqual([true, true, true]);
      expect(choice).toMatchObject({ kind: 'open', histories: { length: 2 } });

      await restoreInto(volume, NOTES, choice.kind === 'open' ? choice.suggested?.newest : undefined);
      expect(await volume.read(NOTES)).toMatchObject({ note: 'precious' });
      expect(unrestoredHistory(histories, await markOf(volume, NOTES))).toBeUndefined();
    });

    test('an inner mark is taken over, and its history outlasts an application that cleans its folder', async () => {
      const volume = await open();
      await volume.write(NOTES, { note: 'first', [HISTORY_MARK]: `0123abcd 1700000000 ${NOTES} new\n` });
      expect(await volume.run('nightly')).toBeUndefined();
      expect(await volume.read(NOTES)).toEqual({ note: 'first' });

      await volume.remove(NOTES);
      await volume.write(NOTES, { note: 'second' });
      expect(await volume.run('nightly')).toBeUndefined();

      const taken = { history: '0123abcd', since: 1_700_000_000_000 };
      expect(await volume.backups()).toMatchObject([taken, taken]);
      expect(await volume.read(HISTORY_MARKS)).toEqual({ [NOTES]: `0123abcd 1700000000 ${NOTES} unknown\n` });
    });

    test('a folder that a rebuild has left behind never wins over the one that was restored from it', async () => {
      const volume = await open();
      // The job takes the folders by name, so the old one gets the later backup.
      const next = 'pvc-0000_default_notes';
      await volume.write(NOTES, { note: 'old' });
      await volume.run('nightly');
      await restoreInto(volume, next, (await volume.backups())[0]);

      await volume.write(next, { note: 'new' });
      await volume.run('nightly');

      expect(historiesOf(await volume.backups(), CLAIM)).toMatchObject([{ newest: { folder: next } }]);
    });

    test('an unmounted volume fails, and an empty, deleted or excluded folder keeps what it has', async () => {
      const volume = await open();
      await volume.write(NOTES, { note: 'kept' });
      await volume.write('pvc-2222_cache_images', { image: 'large' });
      await volume.run('nightly');
      const before = await volume.backups();

      await volume.remove(NOTES);
      await volume.write(NOTES, {});
      expect(await volume.run('nightly')).toBeUndefined();
      expect(await volume.read(NOTES)).toEqual({});

      await volume.unmount();
      expect(await volume.run('nightly')).toContain('is not mounted');

      expect(before).toMatchObject([{ claim: CLAIM }]);
      expect(await volume.backups()).toEqual(before);
    });

    test('the files that a restore replaces are kept, and no later restore takes them unasked', async () => {
      const volume = await open();
      await volume.write(NOTES, { note: 'good' });
      await volume.run('nightly');
      const [good] = await volume.backups();
      await volume.write(NOTES, { note: 'damaged', added: 'since' });

      await volume.run('fetch', [NOTES, good?.id ?? '', NOTES, good?.history ?? '', 'restored', 1]);
      expect(await volume.run('swap', [NOTES, 'keep'])).toContain('has gained files');
      await volume.run('save', [NOTES, 'before-restore']);
      await volume.run('swap', [NOTES, 'replace']);

      expect(await volume.read(NOTES)).toEqual({ note: 'good' });
      const histories = historiesOf(await volume.backups(), CLAIM);
      expect(chooseBackup(histories, [], await markOf(volume, NOTES))).toEqual({ kind: 'chosen', backup: good });

      await restoreInto(volume, NOTES, histories.find(({ isReplaced }) => isReplaced)?.newest);
      expect(await volume.read(NOTES)).toMatchObject({ note: 'damaged', added: 'since' });
    });
  });
}
