// Builds the web view: one script, one style sheet, the page and its icon.
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { build, type RolldownOutput } from 'rolldown';
import { root } from './install.js';

/** Resolves with what Rolldown made of the script. */
export async function buildUi(folder: string): Promise<RolldownOutput> {
  const source = join(root, 'ui');
  const script = await build({
    cwd: source,
    input: 'app.tsx',
    transform: { target: 'es2023' },
    output: { dir: folder, format: 'esm', minify: true, comments: false },
  });

  // Rolldown does not bundle CSS, and app.css only imports the other style sheets.
  const read = (name: string): string => readFileSync(join(source, name), 'utf8');
  const styles = read('app.css').replaceAll(/^@import '(.+)';$/gm, (_, name: string) => read(name));
  writeFileSync(join(folder, 'app.css'), styles);
  for (const name of ['index.html', 'icon.svg']) copyFileSync(join(source, name), join(folder, name));

  return script;
}
