import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { createFileJournal } from '../../store/file-journal.ts';
import { openServerJournal } from './journal.ts';

const folder = mkdtempSync(join(tmpdir(), 'ichor-server-journal-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

it('an `armed` event whose first write failed does not rearm a node that has since been served', async () => {
  const journal = await openServerJournal(createFileJournal(folder), { name: 'home', id: 'id' });
  const machine = { mac: '00:23:24:00:00:11', address: '10.0.4.250' };
  writeFileSync(join(folder, 'home'), 'a file where a folder should be');
  await expect(journal.keep({ v: 1, time: 1, kind: 'armed', node: 'w-1', until: 9_999 })).rejects.toThrow();

  rmSync(join(folder, 'home'));

  await journal.keep({ v: 1, time: 2, kind: 'sending', node: 'w-1', machine, by: 'window' });

  expect((await journal.latest()).get('w-1')).toEqual({ until: 9_999, servedAt: 2, servedTo: machine });
});
