import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { createManualClock, type ManualClock } from '../../../test/support/manual-clock.ts';
import { FileCache, type CachedFileHandle } from './held-files.ts';

const content = Buffer.from(Array.from({ length: 9 * 2 ** 20 }, (_, index) => (index * 31) >> 3));
let folder: string;
let clock: ManualClock;
let held: FileCache;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'ichor-held-'));
  writeFileSync(join(folder, 'image'), content);
  clock = createManualClock();
  held = new FileCache(clock);
});

afterEach(() => {
  held.close();
  rmSync(folder, { recursive: true, force: true });
});

const file = (sizeBytes = content.length): { path: string; sizeBytes: number; tag: string } => ({
  path: join(folder, 'image'),
  sizeBytes,
  tag: 'one',
});

async function read(taken: CachedFileHandle | undefined, from: number, to: number): Promise<Buffer> {
  const pieces: Buffer[] = [];
  for await (const piece of taken?.read(from, to) ?? []) pieces.push(piece);
  return Buffer.concat(pieces);
}

test('the cache serves any range of a file to concurrent readers', async () => {
  const parts = [
    [0, content.length - 1],
    [2 ** 22 - 1, 2 ** 22],
    [content.length - 1, content.length - 1],
    [5, 2 ** 23 + 5],
  ] as const;
  const given = await Promise.all(parts.map(([from, to]) => read(held.take(file()), from, to)));

  for (const [index, [from, to]] of parts.entries())
    expect(given[index]?.equals(content.subarray(from, to + 1)), `${from}-${to}`).toBe(true);
});

test('a file is evicted a minute after its last download, and never during a download', async () => {
  const first = held.take(file());
  const second = held.take(file());
  const old = await read(first, 0, 9);
  first?.release();
  await clock.advance(120_000);
  writeFileSync(join(folder, 'image'), Buffer.alloc(content.length));

  expect((await read(second, 0, 9)).equals(old)).toBe(true);
  second?.release();
  await clock.advance(59_000);
  const third = held.take(file());
  expect((await read(third, 0, 9)).equals(old)).toBe(true);

  third?.release();
  await clock.advance(60_000);
  expect((await read(held.take(file()), 0, 9)).equals(old)).toBe(false);
});

test('the cache refuses a file above its size limit, and reports a truncated file', async () => {
  expect(held.take(file(600 * 2 ** 20))).toBeUndefined();
  await expect(read(held.take(file(content.length + 1)), 0, content.length)).rejects.toThrow('was truncated');
});

test('a failed open is retried, even while other downloads still hold the file', async () => {
  const path = join(folder, 'image');
  const moved = join(folder, 'moved');
  renameSync(path, moved);
  const first = held.take(file());
  await expect(read(first, 0, 9)).rejects.toThrow('ENOENT');

  renameSync(moved, path);

  expect(await read(held.take(file()), 0, 9)).toHaveLength(10);
});
