// `npm run test:talos [-- [--talos VERSION] [--simulator | --attach] [--shuffle SEED] [NAME …]]`: the scenarios of test/talos/scenarios/ on a real Talos cluster.
import { spawnSync } from 'node:child_process';
import { parseArgs } from 'node:util';
import { ensurePackages, root } from './install.js';

const options = {
  talos: { type: 'string' },
  simulator: { type: 'boolean' },
  attach: { type: 'boolean' },
  shuffle: { type: 'string' },
};
const { values, positionals } = parseArgs({ options, allowPositionals: true });
ensurePackages();
// After a failure the next scenario needs a new cluster, for which CI has no time.
const bail = positionals.includes('ci') ? ['--bail=1'] : [];
const order = values.shuffle === undefined ? [] : ['--sequence.shuffle.tests', `--sequence.seed=${values.shuffle}`];
const summary = process.env.ICHOR_FAILURES === undefined ? [] : ['--reporter=./tools/file-times.js'];
const { status } = spawnSync(
  'npx',
  ['--no-install', 'vitest', 'run', '--project=talos', '--reporter=verbose', ...summary, ...bail, ...order],
  {
    cwd: root,
    stdio: 'inherit',
    env: { ...process.env, ICHOR_SCENARIOS: JSON.stringify({ ...values, names: positionals }) },
  },
);
process.exit(status ?? 130);
