// @ts-check
// Runs a TypeScript tool of this repository. It installs the packages first, since `npm run test:setup` or `npm run bench` may be the first command in a clone.
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { ensurePackages } from './install.js';

const [file, ...rest] = process.argv.slice(2);
if (file === undefined) {
  process.stderr.write('usage: node tools/run.js FILE.ts [ARGUMENT …]\n');
  process.exit(1);
}

if (!existsSync(new URL('../node_modules', import.meta.url))) ensurePackages();

const source = resolve(file);
process.argv = [process.execPath, source, ...rest];
await import(pathToFileURL(source).href);
