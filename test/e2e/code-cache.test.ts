/** The code that V8 compiled is kept, and no copy of it that does not fit keeps the program from working. */
import { spawnSync } from 'node:child_process';
import {
  chmodSync,
  copyFileSync,
  cpSync,
  existsSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { PROGRAM, Sandbox } from '../support/cli.ts';
import { homeCluster } from '../support/home-cluster.ts';

const sandbox = new Sandbox();
const folder = sandbox.path('package', 'dist', 'cli');
const kept = sandbox.path('home', '.cache', 'ichor', 'code');

/** The package as it is where another Node.js built it: without a code cache that fits. */
beforeAll(() => {
  cpSync(dirname(PROGRAM), folder, { recursive: true });
  copyFileSync(fileURLToPath(new URL('../../package.json', import.meta.url)), sandbox.path('package', 'package.json'));
  for (const name of readdirSync(folder).filter((file) => file.endsWith('.cache'))) rmSync(join(folder, name));
  writeFileSync(sandbox.path('cluster.yaml'), homeCluster({ controlPlanes: 1 }));
});
afterAll(() => sandbox.remove());

function start(...args: readonly string[]) {
  const options = { cwd: sandbox.folder, env: sandbox.env, encoding: 'utf8' } as const;
  return spawnSync(process.execPath, [join(folder, 'main.cjs'), ...args], options);
}

function run(...args: readonly string[]): string {
  const { status, stdout, stderr } = start(...args);
  expect(status, stderr).toBe(0);
  return stdout + stderr;
}

function files(): readonly string[] {
  if (!existsSync(kept)) return [];
  return readdirSync(kept, { recursive: true, encoding: 'utf8' })
    .map((name) => join(kept, name))
    .filter((path) => statSync(path).isFile());
}

test('the build puts one beside the program', () => {
  const end = `${process.arch}-${process.versions.v8}.cache`;
  expect(readdirSync(dirname(PROGRAM))).toContain(`program-${end}`);
});

test('the first check keeps one for this Node.js, which is used and not made again; other commands leave no file', () => {
  run('secrets', 'generate', '--plaintext', '-o', 'other.yaml');
  expect(files()).toEqual([]);

  const first = run('check', 'cluster.yaml');
  const [path = '', ...others] = files();
  const { mtimeMs, mode, size } = statSync(path);

  expect(others).toEqual([]);
  expect(mode & 0o077).toBe(0);
  expect(size).toBeGreaterThan(100_000);
  expect(run('check', 'cluster.yaml')).toBe(first);
  expect(statSync(path).mtimeMs).toBe(mtimeMs);
});

test('the one that render makes is used by the next render', () => {
  rmSync(kept, { recursive: true });
  writeFileSync(sandbox.path('cluster.yaml'), homeCluster({ controlPlanes: 1, secrets: 'other.yaml' }));
  run('render', '--to', 'out');
  const [path = ''] = files();
  const { mtimeMs } = statSync(path);

  run('render', '--to', 'out');
  expect(statSync(path).mtimeMs).toBe(mtimeMs);
});

test('one with a few wrong bytes is not run, in the cache or beside the program: it would crash Node.js', () => {
  const said = run('check', 'cluster.yaml');
  const [path = ''] = files();
  const damaged = readFileSync(path);
  for (let at = 1000; at < damaged.length; at += 1000) damaged[at] = (damaged[at] ?? 0) ^ 0xff;
  const beside = join(folder, basename(path));
  writeFileSync(beside, damaged);
  writeFileSync(path, damaged);

  expect(run('check', 'cluster.yaml')).toBe(said);
  rmSync(beside);
  expect(readFileSync(path).equals(damaged)).toBe(false);
});

test('one that other users can write is made again, and nothing is kept in a folder that they can write', () => {
  run('check', 'cluster.yaml');
  const [path = ''] = files();
  const { mtimeMs } = statSync(path);
  chmodSync(path, 0o666);
  run('check', 'cluster.yaml');
  expect(statSync(path).mtimeMs).not.toBe(mtimeMs);
  expect(statSync(path).mode & 0o077).toBe(0);

  rmSync(path);
  chmodSync(dirname(path), 0o777);
  run('check', 'cluster.yaml');
  expect(files()).toEqual([]);
  chmodSync(dirname(path), 0o700);
});

test('one that is broken is made anew, and one that cannot be kept is done without', () => {
  const said = run('check', 'cluster.yaml');
  const [path = ''] = files();
  const { size } = statSync(path);
  writeFileSync(path, 'broken');

  run('check', 'cluster.yaml');
  expect(statSync(path).size).toBeGreaterThan(size / 2);

  rmSync(kept, { recursive: true });
  writeFileSync(kept, 'a file where the folder would be');
  expect(run('check', 'cluster.yaml')).toBe(said);
});

test('check --live finds what it needs of the other commands', () => {
  const { status, stderr } = start('check', 'cluster.yaml', '--live', '--world', 'none.json');

  expect(status).toBe(1);
  expect(stderr).toContain('none.json');
});

test('status, plan and doctor share one of all their files, which is written again only for a file that it lacks', () => {
  rmSync(kept, { recursive: true, force: true });
  const early = (command: string): string => start(command, '--world', 'none.json').stderr;
  const said = early('status');
  const [path = '', ...others] = files();
  const first = statSync(path);
  expect(said).toContain('none.json');
  expect(others).toEqual([]);

  expect(early('status')).toBe(said);
  expect(statSync(path).mtimeMs).toBe(first.mtimeMs);

  for (const command of ['plan', 'doctor']) early(command);
  const whole = statSync(path);
  expect(whole.size).toBeGreaterThan(first.size);

  for (const command of ['status', 'plan', 'doctor']) early(command);
  expect(statSync(path).mtimeMs).toBe(whole.mtimeMs);
  expect(files()).toEqual([path]);

  const damaged = readFileSync(path).map((byte, at) => (at % 1000 === 999 ? byte ^ 0xff : byte));
  writeFileSync(path, damaged);
  expect(early('status')).toBe(said);
  expect(readFileSync(path).equals(damaged)).toBe(false);
});
