// @ts-check
// Makes node_modules match package-lock.json, and does nothing when it already does: so that both commands of the README work
// on a bare clone, and offline from the second time on. The files of the first install are JavaScript, so that a Node.js that is too old gets
// as far as npm's check of `engines`.
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { join } from 'node:path';

export const root = fileURLToPath(new URL('../', import.meta.url));

export function ensurePackages() {
  if (!arePackagesInstalled(root)) installPackages();
}

/**
 * Whether node_modules has every package of the lock file in its version, whoever installed them. Optional packages are for some systems only.
 * @param {string} folder
 */
export function arePackagesInstalled(folder) {
  /** @param {string[]} path */
  const read = (...path) => JSON.parse(readFileSync(join(folder, ...path), 'utf8'));
  // npm writes this file last: an install that was interrupted has none.
  if (!existsSync(join(folder, 'node_modules/.package-lock.json'))) return false;

  return Object.entries(read('package-lock.json').packages).every(([path, { version, optional }]) => {
    if (path === '') return true;
    return existsSync(join(folder, path, 'package.json')) ? read(path, 'package.json').version === version : optional;
  });
}

export function installPackages() {
  process.stderr.write('Installing the npm packages …\n');
  runNpmIn(root, ['ci', '--include=dev']);
}

/**
 * Ends this process when npm fails.
 * @param {string} folder
 * @param {readonly string[]} args
 */
function runNpmIn(folder, args) {
  // An npm that runs this script passes its own settings on in the environment, such as --global.
  const { npm_config_include: _, ...inherited } = process.env;
  const here = ['--global=false', '--location=project', `--prefix=${folder}`];

  // On Windows npm is a batch file, which needs a shell. `npm run` names the script behind it.
  const script = process.env.npm_execpath;
  const [npm = 'npm', ...first] = process.platform === 'win32' && script ? [process.execPath, script] : [];
  const result = spawnSync(npm, [...first, ...args, ...here, '--no-audit', '--no-fund', '--loglevel=error'], {
    cwd: folder,
    stdio: ['ignore', 'ignore', 'inherit'],
    // Who needs the packages builds what it needs itself.
    env: { ...inherited, ICHOR_PREPARE: 'no' },
  });
  if (result.status === 0) return;

  process.stderr.write(`npm ${args[0]} failed: its message above says why.\n`);
  process.exit(3);
}

/**
 * Runs a command with its output shown; ends this process with its code when it fails.
 * @param {string} command
 * @param {readonly string[]} args
 */
export function run(command, args) {
  const result = spawnSync(command, args, { cwd: root, stdio: 'inherit' });
  if (result.error) {
    process.stderr.write(`${command}: ${result.error.message}\n`);
    process.exit(3);
  }
  if (result.status !== 0) process.exit(result.status ?? 130);
}
