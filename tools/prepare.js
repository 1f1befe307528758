// @ts-check
// What npm runs when this repository is installed from Git, packed, or set up by `npm install`: it builds dist/, unless that was built from these very
// sources. A fresh clone that is packed has no packages yet: they are installed first.
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { undoLinkToClone } from './global-install.js';
import { ensurePackages, root, run } from './install.js';

const namesDev = (setting = '') => /\bdev\b/.test(setting);
const isWithoutTools = namesDev(process.env.npm_config_omit) && !namesDev(process.env.npm_config_include);
if (process.env.ICHOR_PREPARE === 'no' || isWithoutTools) process.exit(0);

undoLinkToClone(process.env);
// npm would pack without a bundled dependency that is missing, even though the library needs it.
/** @type {{ bundleDependencies: string[] }} */
const { bundleDependencies } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
const lacksBundle = bundleDependencies.some((name) => !existsSync(join(root, 'node_modules', name)));
const stampFile = join(root, 'dist/.sources');
const stamp = sourcesDigest();
if (lacksBundle || !existsSync(stampFile) || readFileSync(stampFile, 'utf8') !== stamp) {
  ensurePackages();
  run(process.execPath, ['tools/build.ts']);
  writeFileSync(stampFile, stamp);
}

function sourcesDigest() {
  const files = ['src', 'ui']
    .flatMap((folder) => readdirSync(join(root, folder), { recursive: true, withFileTypes: true }))
    .filter((entry) => entry.isFile() && !entry.name.endsWith('.test.ts'))
    .map((entry) => join(entry.parentPath, entry.name));
  const others = [
    'package.json',
    'package-lock.json',
    'tools/build.ts',
    'tools/build-ui.ts',
    'tsconfig.json',
    'tsconfig.build.json',
  ];
  const hash = createHash('sha256').update(process.version);
  for (const path of [...files.toSorted(), ...others.map((name) => join(root, name))])
    hash.update(path.slice(root.length)).update('\0').update(readFileSync(path));

  return hash.digest('hex');
}
