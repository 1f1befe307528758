// Runs a TypeScript tool of this repository: bundles it in memory with esbuild (Node 20 cannot strip types) and imports the result.
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { ensurePackages } from './install.js';

const [file, ...rest] = process.argv.slice(2);
if (file === undefined) {
  process.stderr.write('usage: node tools/run.js FILE.ts [ARGUMENT …]\n');
  process.exit(1);
}
// `npm run test:setup` or `npm run bench` may be the first command in a clone.
if (!existsSync(new URL('../node_modules/esbuild', import.meta.url))) ensurePackages();
const { build } = await import('esbuild');
const source = resolve(file);
const result = await build({
  entryPoints: [source],
  bundle: true,
  write: false,
  platform: 'node',
  format: 'esm',
  target: 'node20',
  packages: 'external',
  logLevel: 'warning',
  define: { 'import.meta.url': JSON.stringify(pathToFileURL(source).href) },
});
// Beside the source, so that packages resolve; removed as soon as it is loaded.
const bundle = join(dirname(source), `.${process.pid}.run.mjs`);
writeFileSync(bundle, result.outputFiles[0].text);
process.argv = [process.argv[0], source, ...rest];
process.once('exit', () => rmSync(bundle, { force: true }));
try {
  await import(pathToFileURL(bundle).href);
} finally {
  rmSync(bundle, { force: true });
}
