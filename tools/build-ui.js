// Builds the web view: one script, one style sheet, the page and its icon.
import { join } from 'node:path';
import { build } from 'esbuild';
import { root } from './install.js';

/** Resolves with the paths of the sources that went into it. */
export async function buildUi(folder) {
  const { metafile } = await build({
    absWorkingDir: root,
    entryPoints: ['app.tsx', 'app.css', 'index.html', 'icon.svg'].map((name) => join('ui', name)),
    loader: { '.html': 'copy', '.svg': 'copy' },
    outdir: folder,
    bundle: true,
    minify: true,
    format: 'esm',
    target: 'es2023',
    metafile: true,
    logLevel: 'warning',
  });
  return Object.keys(metafile.inputs);
}
