import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync, utimesSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { createScratchFolder, noteProgram, REHEARSAL_SCRATCH, removeAbandonedFolders } from './scratch-folder.ts';

function emptyPlace(): string {
  const place = mkdtempSync(join(tmpdir(), 'ichor-scratch-test-'));
  onTestFinished(() => rmSync(place, { recursive: true }));
  return place;
}

function folderOfEndedRun(place: string): string {
  return mkdtempSync(join(place, `ichor-rehearsal-${spawnSync('true').pid}-`));
}

test('the folder of a killed rehearsal goes, and that of a running one stays', () => {
  const place = emptyPlace();
  const withoutId = mkdtempSync(join(place, 'ichor-rehearsal-'));
  utimesSync(withoutId, 0, 0);
  const folders = [folderOfEndedRun(place), withoutId, createScratchFolder(place, REHEARSAL_SCRATCH)];

  removeAbandonedFolders(REHEARSAL_SCRATCH, [place]);

  expect(folders.map((folder) => existsSync(folder))).toEqual([false, false, true]);
});

test.runIf(process.platform === 'linux').each([true, false])(
  'a noted program is ended only if it names the folder: %s',
  async (namesFolder) => {
    const place = emptyPlace();
    const folder = folderOfEndedRun(place);
    const program = spawn('sh', ['-c', 'echo started; read line', `--data-dir=${namesFolder ? folder : place}`]);

    // Linux shows the arguments only a moment after the spawn.
    await once(program.stdout, 'data');
    noteProgram(folder, program.pid ?? 0);

    removeAbandonedFolders(REHEARSAL_SCRATCH, [place]);

    program.stdin.on('error', () => undefined).end();
    expect((await once(program, 'exit'))[1]).toBe(namesFolder ? 'SIGKILL' : null);
  },
);
