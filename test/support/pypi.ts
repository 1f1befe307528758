/** Real programs from PyPI (test/real/pypi.json), each package in a virtual environment of its own in the user's cache. */
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { join, resolve } from 'node:path';

const LIST = 'test/real/pypi.json';

/** The package of each program, as `NAME==VERSION`. */
export function pypiPackages(): Readonly<Record<string, string>> {
  const file = resolve(LIST);
  return existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : {};
}

/** Where the program lies or would lie; undefined for one that does not come from there. `python` lies beside it. */
export function pypiPath(name: string, cache: string): string | undefined {
  const wanted = pypiPackages()[name];
  return wanted === undefined ? undefined : join(prefixOf(wanted, cache), 'ready', name);
}

/** An environment cannot be moved, so the link `ready` marks one that is complete. Returns the folder of its programs. */
export function installPypiPackage(wanted: string, cache: string): string {
  const prefix = prefixOf(wanted, cache);
  const ready = join(prefix, 'ready');
  if (existsSync(ready)) return ready;

  rmSync(prefix, { recursive: true, force: true });
  for (const [program = '', ...args] of [
    ['python3', '-m', 'venv', prefix],
    [
      join(prefix, 'bin', 'pip'),
      'install',
      '--quiet',
      '--no-compile',
      '--disable-pip-version-check',
      ...wanted.split(' '),
    ],
  ]) {
    const { status } = spawnSync(program, args, { stdio: ['ignore', 'ignore', 'inherit'] });
    if (status !== 0)
      throw new Error(`${program} ${args.join(' ')} failed: it needs Python 3 with venv (Debian: python3-venv)`);
  }

  symlinkSync('bin', ready);
  return ready;
}

function prefixOf(wanted: string, cache: string): string {
  return join(cache, `pypi-${wanted.replaceAll(/==| /g, '-')}`);
}
