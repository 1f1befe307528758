import {
  chmodSync,
  closeSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { writeConfigs, type ConfigFile } from './write-configs.ts';

let parent = '';
let folder = '';
beforeEach(() => {
  parent = mkdtempSync(join(tmpdir(), 'ichor-configs-'));
  folder = join(parent, 'out');
});
afterEach(() => rmSync(parent, { recursive: true, force: true }));

const CONFIGS: readonly ConfigFile[] = [
  { path: 'cp-1.yaml', config: 'machine: {}\n' },
  { path: 'w-1.yaml', config: `# ${'é'.repeat(100_000)}\n` },
];

function mode(path: string): string {
  return (statSync(path).mode & 0o777).toString(8);
}

describe('writing configs', () => {
  it('creates an owner-only folder with exactly one file per node', async () => {
    expect(await writeConfigs(folder, CONFIGS)).toBe(2);

    expect(readdirSync(folder)).toEqual(['cp-1.yaml', 'w-1.yaml']);
    for (const { path, config } of CONFIGS) expect(readFileSync(join(folder, path), 'utf8')).toBe(config);
    expect([mode(folder), mode(join(folder, 'cp-1.yaml')), mode(join(folder, 'w-1.yaml'))]).toEqual([
      '700',
      '600',
      '600',
    ]);
  });

  it('creates owner-only subfolders', async () => {
    await writeConfigs(folder, [{ path: 'worker/w-1.yaml', config: 'machine: {}\n' }]);

    expect(mode(join(folder, 'worker'))).toBe('700');
    expect(readdirSync(join(folder, 'worker'))).toEqual(['w-1.yaml']);
  });

  it('skips a file that is already up to date', async () => {
    await writeConfigs(folder, CONFIGS);
    const { ino } = statSync(join(folder, 'cp-1.yaml'));

    expect(await writeConfigs(folder, CONFIGS)).toBe(2);
    expect(statSync(join(folder, 'cp-1.yaml')).ino).toBe(ino);

    await writeConfigs(folder, [{ path: 'cp-1.yaml', config: 'machine: []\n' }]);
    expect(readFileSync(join(folder, 'cp-1.yaml'), 'utf8')).toBe('machine: []\n');
  });

  it('replaces a world-readable file with an owner-only file', async () => {
    mkdirSync(folder);
    writeFileSync(join(folder, 'cp-1.yaml'), 'old', { mode: 0o644 });
    chmodSync(join(folder, 'cp-1.yaml'), 0o644);

    await writeConfigs(folder, CONFIGS);

    expect(mode(join(folder, 'cp-1.yaml'))).toBe('600');
    expect(readFileSync(join(folder, 'cp-1.yaml'), 'utf8')).toBe('machine: {}\n');
  });

  it('lets a reader that has the old file open still see the old content', async () => {
    mkdirSync(folder);
    writeFileSync(join(folder, 'cp-1.yaml'), 'old');
    const open = openSync(join(folder, 'cp-1.yaml'), 'r');

    await writeConfigs(folder, CONFIGS);

    expect(readFileSync(open, 'utf8')).toBe('old');
    closeSync(open);
  });

  it('leaves the folder unchanged if a later config fails to render', async () => {
    mkdirSync(folder);
    writeFileSync(join(folder, 'cp-1.yaml'), 'old');

    function* failing(): Generator<ConfigFile> {
      yield* CONFIGS;
      throw new Error('this patch does not fit');
    }

    await expect(writeConfigs(folder, failing())).rejects.toThrow('this patch does not fit');

    expect(readdirSync(folder)).toEqual(['cp-1.yaml']);
    expect(readFileSync(join(folder, 'cp-1.yaml'), 'utf8')).toBe('old');
  });

  it('names the file that cannot be written, and leaves no temporary files', async () => {
    mkdirSync(join(folder, 'w-1.yaml'), { recursive: true });

    await expect(writeConfigs(folder, CONFIGS)).rejects.toThrow(
      expect.objectContaining({
        code: 'invalid-input',
        message: expect.stringContaining('w-1.yaml cannot be written'),
      }),
    );

    expect(readdirSync(folder).filter((name) => name.startsWith('.'))).toEqual([]);
  });

  it('writes through a symbolic link and keeps it', async () => {
    mkdirSync(folder);
    writeFileSync(join(parent, 'elsewhere.yaml'), 'old');
    symlinkSync('../elsewhere.yaml', join(folder, 'cp-1.yaml'));

    await writeConfigs(folder, CONFIGS);

    expect(lstatSync(join(folder, 'cp-1.yaml')).isSymbolicLink()).toBe(true);
    expect(readFileSync(join(parent, 'elsewhere.yaml'), 'utf8')).toBe('machine: {}\n');
    expect(readdirSync(parent).toSorted()).toEqual(['elsewhere.yaml', 'out']);
  });
});
