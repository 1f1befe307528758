import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { readOptionalFile } from './private-file.ts';

const folder = mkdtempSync(join(tmpdir(), 'ichor-stored-'));
afterAll(() => rmSync(folder, { recursive: true }));

const TEXT = 'secret: ä\n';

test.each([
  ['UTF-8', Buffer.from(TEXT)],
  ['UTF-16 with a mark', Buffer.from(`\uFEFF${TEXT}`, 'utf16le')],
  ['UTF-16 without a mark', Buffer.from(TEXT, 'utf16le')],
  ['UTF-16 without a mark, high bytes first', Buffer.from(TEXT, 'utf16le').swap16()],
])('a stored secrets file in %s opens', async (_form, bytes) => {
  const path = join(folder, 'secrets.yaml');
  writeFileSync(path, bytes);

  expect(await readOptionalFile(path)).toBe(TEXT);
});
