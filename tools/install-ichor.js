// @ts-check
// `npm run install:global`: builds the npm package and installs it, without root. The installed copy does not depend on this clone.
import { accessSync, constants, existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { run } from './install.js';

const QUIET = ['--no-audit', '--no-fund', '--loglevel=error'];

const prefix = choosePrefix(process.env.npm_config_global_prefix);
const folder = mkdtempSync(join(tmpdir(), 'ichor-package-'));
process.once('exit', () => rmSync(folder, { recursive: true, force: true }));
run('npm', ['pack', '--pack-destination', folder, ...QUIET]);
const [packed = ''] = readdirSync(folder);
run('npm', ['install', '--global', '--prefix', prefix, '--ignore-scripts', ...QUIET, join(folder, packed)]);

const bin = join(prefix, 'bin');
process.stdout.write(`Installed ${join(bin, 'ichor')}.\n`);
if (!process.env.PATH?.split(delimiter).includes(bin))
  process.stdout.write(
    `That folder is not on your PATH. Add this to your shell's profile: export PATH="${bin}:$PATH"\n`,
  );

/**
 * npm's own prefix belongs to root if Node.js comes from a distribution or from the installer for macOS.
 * @param {string | undefined} ofNpm
 */
function choosePrefix(ofNpm) {
  const isUsable = ofNpm !== undefined && ['bin', 'lib/node_modules'].every((name) => canWriteIn(join(ofNpm, name)));
  return isUsable ? ofNpm : join(homedir(), '.local');
}

/**
 * @param {string} path
 * @returns {boolean}
 */
function canWriteIn(path) {
  if (!existsSync(path)) return canWriteIn(dirname(path));
  try {
    accessSync(path, constants.W_OK | constants.X_OK);
    return true;
  } catch {
    return false;
  }
}
