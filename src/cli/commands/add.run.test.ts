import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { runInProcess } from '../../../test/support/cli-in-process.ts';
import { SOUND } from '../../../test/support/cluster-file.ts';

const MAC = '00:23:24:00:00:99';
let folder: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'ichor-add-'));
  writeFileSync(join(folder, 'cluster.yaml'), SOUND);
});
afterEach(() => rmSync(folder, { recursive: true }));

it('a machine is added to the file with its MAC, and an entry that would make the file invalid is refused', async () => {
  const refused = await runInProcess(['add', 'new-1', '--mac', MAC], folder);
  const before = readFileSync(join(folder, 'cluster.yaml'), 'utf8');
  const added = await runInProcess(['add', 'new-1', '--mac', MAC.replaceAll(':', '-'), '--disk', 'nvme'], folder);
  const again = await runInProcess(['add', 'new-1', '--mac', MAC, '--disk', 'nvme'], folder);

  expect([refused.code, before]).toEqual([1, SOUND]);
  expect(refused.stderr).toContain('Add --disk');
  expect(added.code, added.stderr).toBe(0);
  expect(readFileSync(join(folder, 'cluster.yaml'), 'utf8')).toContain(
    `  new-1: { role: worker, mac: "${MAC}", install: { disk: nvme } }\n`,
  );
  expect(again.stderr).toContain('already has a node new-1');
});

it('`ichor add` lists no new machines if none has contacted the boot server', async () => {
  const list = await runInProcess(['add'], folder);

  expect(list.stdout).toContain('No new machine');
});
