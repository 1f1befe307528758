/** Every stored format, as a later version of Ichor might write it. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { tryFileLock } from '../../../src/base/file-lock.ts';
import { parseWorld } from '../../../src/base/world.ts';
import { readObservationFile } from '../../../src/cli/observation-file.ts';
import { readPlanFile } from '../../../src/cli/plan-file.ts';
import { readBundle } from '../../../src/images/bundle/bundle.ts';
import { openDiskStateStore } from '../../../src/netboot/boot/disk-state.ts';
import { readTimelines } from '../../../src/netboot/boot/timeline-journal.ts';
import { openServerJournal } from '../../../src/netboot/http/journal.ts';
import { createFileJournal } from '../../../src/store/file-journal.ts';
import { CommandFolder } from '../../support/cli-in-process.ts';

const NEWER = '{"v":2,"shape":"unknown"}\n';
const cluster = { name: 'lab', id: 'a' };
const owner = { pid: 1, host: 'a', since: 0, command: 'ichor' };
let folder: CommandFolder;
const journal = () => createFileJournal(folder.path());

beforeEach(() => {
  folder = new CommandFolder();
});
afterEach(() => folder.remove());

it.each<[string, () => unknown]>([
  ['plan.json', () => readPlanFile(folder.path(), 'plan.json')],
  ['seen.json', () => readObservationFile(folder.path(), 'seen.json', 'lab')],
  ['world.json', () => parseWorld(NEWER, 'world.json')],
  ['bundle.json', () => readBundle(folder.path())],
  ['lock', () => tryFileLock(folder.path('lock'), owner, () => true)],
  ['lab/runs/0123.ndjson', () => journal().read('lab', '0123')],
  ['lab/runs/netboot.ndjson', () => openDiskStateStore({ journal: journal(), cluster, now: () => 0 })],
  ['lab/runs/netboot-machines.ndjson', () => readTimelines(journal(), 'lab')],
  ['lab/runs/config-server.ndjson', () => openServerJournal(journal(), cluster)],
])('%s of a newer Ichor is refused by name, and left as it is', async (file, read) => {
  mkdirSync(dirname(folder.path(file)), { recursive: true });
  writeFileSync(folder.path(file), NEWER);

  await expect(async () => read()).rejects.toThrow(`${file} was written by a newer Ichor: it has format 2`);

  expect(readFileSync(folder.path(file), 'utf8')).toBe(NEWER);
});

it('a lock without a version is still understood', async () => {
  writeFileSync(folder.path('lock'), JSON.stringify(owner));

  expect(await tryFileLock(folder.path('lock'), { ...owner, pid: 2 }, () => false)).toEqual({ kind: 'taken', owner });
});
