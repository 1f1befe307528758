import { expect, test } from 'vitest';
import type { VolumeBackup } from '../../backup/volumes/port.ts';
import { lastFilesOf } from './last-directory.ts';

const BACKUP = { since: 100 } as VolumeBackup;
const unmarked = (folder: string, modifiedMs: number, hasFiles = true) => ({
  node: 'w-1',
  folder,
  hasFiles,
  mark: undefined,
  modifiedMs,
});
const marked = (folder: string, since: number) => ({
  ...unmarked(folder, 0),
  mark: { history: '0a1b2c3d', since, isRestored: false },
});

test.each([
  ['no directory is left', [], 'in-backup'],
  ['the directory of the backup is left', [marked('a', 100)], 'a'],
  ['only an earlier directory is left', [marked('a', 50)], 'in-backup'],
  ['a restore has filled a later one', [marked('a', 100), marked('b', 200)], 'b'],
  ['one has no backup yet', [marked('a', 100), unmarked('b', 0)], 'b'],
  ['two have no backup yet', [unmarked('a', 1), unmarked('b', 2)], 'b'],
  ['their times do not tell', [unmarked('a', 1), unmarked('b', 1)], 'unknown'],
  ['the later one is empty', [marked('a', 100), unmarked('b', 300, false)], 'a'],
])('the last files of a PVC if %s', (_, directories, expected) => {
  const last = lastFilesOf(directories, BACKUP);

  expect(last.kind === 'on-disk' ? last.directory.folder : last.kind).toBe(expected);
});
