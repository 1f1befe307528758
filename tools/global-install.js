// @ts-check
// Works around what npm does in `npm install -g git+URL`. To build a Git dependency it runs `npm install` in a temporary clone, and passes `--global` on.
// That inner run replaces the package's folder by a link to the clone, and the clone is deleted afterwards.
//
// The outer run must not unpack dependencies into that folder meanwhile: they would be lost, with a warning for each file. package.json therefore
// has one small entry in `bundleDependencies`, since npm unpacks a package with a bundle before it starts on any dependency.
import { mkdirSync, realpathSync, unlinkSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './install.js';

/**
 * Puts a real folder back in place of the link. It does nothing in any other kind of install: `npm link` keeps its link.
 * @param {NodeJS.ProcessEnv} env
 */
export function undoLinkToClone({ _PACOTE_NO_PREPARE_: cloned, npm_config_global_prefix: prefix }) {
  if (cloned === undefined || prefix === undefined) return;

  const folder = join(prefix, process.platform === 'win32' ? '' : 'lib', 'node_modules', 'ichor');
  try {
    if (realpathSync(folder) !== realpathSync(root)) return;
  } catch {
    return;
  }

  unlinkSync(folder);
  mkdirSync(folder, { recursive: true });
}
