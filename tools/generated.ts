// Generated files must be what their sources make: each generator runs, and any difference is a failure.
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './install.js';

/** npm script → the files it writes. Generators that need Go run in their own suite (test/conformance). */
const QUICK_GENERATORS = {
  'gen:schema': ['schema'],
  'gen:lint': ['.oxlintrc.json'],
  'gen:docs': ['docs/reference'],
};
/** The report of the public types takes longer than all others, so only the stage `package` asks for it. */
const isApi = process.argv.includes('--api');
const GENERATORS: Readonly<Record<string, readonly string[]>> = isApi ? { 'gen:api': ['api'] } : QUICK_GENERATORS;

const { scripts } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
const state = (paths: readonly string[]): string =>
  spawnSync('git', ['status', '--porcelain', '--', ...paths], { cwd: root, encoding: 'utf8' }).stdout +
  spawnSync('git', ['diff', '--', ...paths], { cwd: root, encoding: 'utf8' }).stdout;
let failed = !isApi && !isProtoFresh();
for (const [script, paths] of Object.entries(GENERATORS)) {
  if (scripts[script] === undefined) continue;

  const before = state(paths);
  const result = spawnSync('npm', ['run', '--silent', script], { cwd: root, encoding: 'utf8' });

  if (result.status !== 0) {
    process.stderr.write(`npm run ${script} failed:\n${result.stdout}${result.stderr}\n`);
    failed = true;
  } else if (state(paths) !== before) {
    process.stderr.write(
      `npm run ${script} changed ${paths.join(', ')}: the committed files are stale. Commit what it wrote.\n`,
    );
    failed = true;
  }
}
process.exit(failed ? 1 : 0);

/** Generates into tmp/, because the type check reads src/ at the same time. */
function isProtoFresh(): boolean {
  const passes = (command: string, ...args: readonly string[]): boolean =>
    spawnSync(command, args, { cwd: root, stdio: 'inherit' }).status === 0;
  if (!passes('npm', 'run', '--silent', 'gen:proto', '--', '--output', 'tmp/proto')) return false;
  if (passes('git', 'diff', '--no-index', '--quiet', 'src/gen/proto', 'tmp/proto/src/gen/proto')) return true;
  process.stderr.write('src/gen/proto is stale. Run `npm run gen:proto`, and commit what it writes.\n');
  return false;
}
