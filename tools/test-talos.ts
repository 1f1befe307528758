// `npm run test:talos [-- [--talos VERSION] [--simulator | --attach] [--shuffle SEED] [--list] [NAME …]]`: the scenarios of test/talos/scenarios/ on a real Talos cluster.
// With `--file`, the scenarios of test/talos/given/ on the machines of that file.
import { spawnSync } from 'node:child_process';
import { parseArgs } from 'node:util';
import { ensurePackages, root } from './install.js';

if (process.argv.some((word) => /^(?:--file(?:=|$)|-f$)/.test(word))) {
  ensurePackages();
  // In this process, so that it gets the signals.
  await import('../test/talos/given/main.ts');
  await new Promise((resolve) => process.stdout.write('', resolve));
  process.exit();
}

const options = {
  talos: { type: 'string' },
  simulator: { type: 'boolean' },
  attach: { type: 'boolean' },
  shuffle: { type: 'string' },
  list: { type: 'boolean' },
} as const;
const { values, positionals } = parseArgs({ options, allowPositionals: true });
ensurePackages();
const env = { ...process.env, ICHOR_SCENARIOS: JSON.stringify({ ...values, names: positionals }) };
if (values.list) process.exit(listScenarios());
// After a failure the next scenario needs a new cluster, for which CI has no time.
const bail = positionals.includes('ci') ? ['--bail=1'] : [];
const order = values.shuffle === undefined ? [] : ['--sequence.shuffle.tests', `--sequence.seed=${values.shuffle}`];
const summary = process.env['ICHOR_FAILURES'] === undefined ? [] : ['--reporter=./tools/file-times.ts'];
const { status } = spawnSync(
  'npx',
  ['--no-install', 'vitest', 'run', '--project=talos', '--reporter=verbose', ...summary, ...bail, ...order],
  { cwd: root, stdio: 'inherit', env },
);
process.exit(status ?? 130);

/** Prints the name and title of each chosen scenario, and starts none. Returns the exit code. */
function listScenarios(): number {
  // The scenarios are registered in a loop, which Vitest cannot see without running the file.
  const listed = spawnSync('npx', ['--no-install', 'vitest', 'list', '--project=talos', '--no-static-parse'], {
    cwd: root,
    stdio: ['ignore', 'pipe', 'inherit'],
    encoding: 'utf8',
    env,
  });
  process.stdout.write(listed.stdout.replaceAll(/^.*\.test\.ts > /gm, ''));

  return listed.status ?? 130;
}
