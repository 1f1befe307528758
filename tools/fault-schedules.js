// `npm run test:faults`: random clusters and changes, with calls that fail, machines that restart and runs that are killed, on all processors.
// `-- 300` tries 300 schedules in place of 10,000, `-- --from 20001` others, and `-- --seed 4711` one again.
import { spawn } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { ensurePackages, root } from './install.js';

const PROPERTIES = [
  ['test/contract/lifecycle-properties.test.ts', 'one etcd, created on the first control plane'],
  ['test/contract/config-change-properties.test.ts', 'quorum and limits hold'],
  ['test/contract/lifecycle-properties.test.ts', 'a rebuild around workers'],
  ['test/contract/node-change-properties.test.ts', 'quorum, limits and windows hold'],
  ['test/contract/kubernetes-upgrade-properties.test.ts', 'skips a minor'],
];
/** Seeds of one process: it takes seconds to start, and brings up the clusters that its schedules begin with. */
const SHARE = 50;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { seed: { type: 'string' }, from: { type: 'string' } },
});
const isReplay = values.seed !== undefined;
const from = Number(values.seed ?? values.from ?? 1);
const count = isReplay ? 1 : Number(positionals[0] ?? 10_000);
if (!Number.isInteger(from) || from < 0 || !Number.isInteger(count) || count < 1) {
  process.stderr.write('usage: npm run test:faults -- [COUNT] [--from SEED] [--seed SEED]\n');
  process.exit(1);
}

ensurePackages();
const notes = mkdtempSync(join(tmpdir(), 'ichor-faults-'));
const failures = join(notes, 'failed');
const end = from + count - 1;
const shares = [];
// A seed belongs to the same property in whatever range it is tried.
for (let first = from; first <= end; first = (Math.floor(first / SHARE) + 1) * SHARE)
  shares.push([first, Math.min(end, (Math.floor(first / SHARE) + 1) * SHARE - 1)]);
let tried = 0;
let isBroken = false;

async function work() {
  for (let share = shares.shift(); share !== undefined; share = shares.shift()) {
    const [first, last] = share;
    const output = await run(first, last);
    tried += last - first + 1;
    if (output !== undefined) process.stdout.write(`${output}\n`);
    process.stdout.write(`${tried} of ${count} schedules tried, ${failedSeeds().length} failed\n`);
  }
}

/** Resolves with what was printed, if something failed. */
function run(first, last) {
  const [file, title] = PROPERTIES[Math.floor(first / SHARE) % PROPERTIES.length];
  const args = ['--no-install', 'vitest', 'run', '--project', 'contract', file, '-t', title, '--testTimeout', '0'];
  const child = spawn('npx', args, {
    cwd: root,
    env: {
      ...process.env,
      ICHOR_SEEDS: `${first}-${last}`,
      ICHOR_FAILED_SEEDS: failures,
      ...(isReplay && { ICHOR_TRACE: '1' }),
    },
  });
  let text = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (data) => (text += data));
  return new Promise((resolve) => {
    child.on('close', (code) => {
      if (code !== 0) isBroken = true;
      resolve(code === 0 ? undefined : text);
    });
  });
}

function failedSeeds() {
  return existsSync(failures) ? readFileSync(failures, 'utf8').split('\n').filter(Boolean) : [];
}

await Promise.all(Array.from({ length: Math.min(shares.length, availableParallelism()) }, work));
for (const seed of failedSeeds())
  process.stdout.write(`FAILED seed ${seed}: \`npm run test:faults -- --seed ${seed}\` tries it again\n`);
rmSync(notes, { recursive: true, force: true });
process.exit(isBroken ? 1 : 0);
