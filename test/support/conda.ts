/**
 * Real programs that conda-forge has ready-made (test/real/conda.json), installed by micromamba into the user's cache, each package in a
 * folder of its own. They take seconds where a build of Kubernetes takes minutes.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';

const LIST = 'test/real/conda.json';

/** Where the program lies or would lie; undefined for one that does not come from there. `helm-3` is another version of `helm`. */
export function condaPath(name: string, cache: string): string | undefined {
  const wanted = condaPackages()[name];
  return wanted === undefined ? undefined : join(prefixOf(wanted, cache), 'bin', name.replace(/-[\d.]+$/, ''));
}

/** Installs `NAME=VERSION` unless it is there, and gives the folder of its programs. */
export function installCondaPackage(wanted: string, cache: string): string {
  const prefix = prefixOf(wanted, cache);
  if (existsSync(prefix)) return join(prefix, 'bin');
  if (!hasMicromamba())
    throw new Error(`${wanted} comes from conda-forge: install micromamba (https://mamba.readthedocs.io)`);

  const part = `${prefix}.${process.pid}.part`;
  const args = ['create', '--yes', '--quiet', '--prefix', part, '--channel', 'conda-forge', wanted];
  const result = spawnSync('micromamba', args, { stdio: ['ignore', 'ignore', 'inherit'] });
  if (result.status !== 0) {
    rmSync(part, { recursive: true, force: true });
    throw new Error(`micromamba ${args.join(' ')} ended with ${result.status ?? 'a signal'}`);
  }

  renameSync(part, prefix);
  return join(prefix, 'bin');
}

export function hasMicromamba(): boolean {
  return spawnSync('micromamba', ['--version']).status === 0;
}

/** The package of each program. */
export function condaPackages(): Readonly<Record<string, string>> {
  const file = resolve(LIST);
  return existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : {};
}

function prefixOf(wanted: string, cache: string): string {
  return join(cache, `conda-${wanted.replace('=', '-')}`);
}
