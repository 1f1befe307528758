import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { writeCredentialsFile } from './credentials-file.ts';

const folder = mkdtempSync(join(tmpdir(), 'ichor-test-'));
afterAll(() => rmSync(folder, { recursive: true }));
/** A pid that no process can have: the limit on Linux is 4,194,304. */
const GONE = 99_999_999;

test('credentials are written to an owner-only file, and removing the file also removes its folder', () => {
  const file = writeCredentialsFile('secret', { env: {}, folders: [folder] });
  const { mode } = statSync(file.path);
  const around = statSync(dirname(file.path)).mode;
  const content = readFileSync(file.path, 'utf8');
  file.remove();

  expect([mode & 0o777, around & 0o777, content]).toEqual([0o600, 0o700, 'secret']);
  expect(existsSync(dirname(file.path))).toBe(false);
});

test("the next run removes a killed run's credentials, but not those of a live run", () => {
  const left = join(folder, `ichor-credentials-${GONE}-abcdef`);
  const other = join(folder, 'something-else');
  for (const path of [left, other]) mkdirSync(path);
  const running = writeCredentialsFile('one', { env: {}, folders: [folder] });

  const next = writeCredentialsFile('two', { env: {}, folders: [folder] });

  expect([left, other, running.path].map((path) => existsSync(path))).toEqual([false, true, true]);
  running.remove();
  next.remove();
});
