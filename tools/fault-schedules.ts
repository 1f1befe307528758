// `npm run test:faults`: random clusters and changes, with calls that fail, machines that restart and runs that are killed, on all processors.
// `-- 300` tries 300 schedules in place of 10,000, `-- --from 20001` others, and `-- --seed 4711` one again.
import { spawn } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { ensurePackages, root } from './install.js';

interface Share {
  /** The test file, and a part of the test's title. */
  readonly property: Property;
  /** Seeds, such as `1-49`. */
  readonly ranges: string[];
}

type Property = readonly [file: string, title: string];

const PROPERTIES: readonly Property[] = [
  ['test/contract/lifecycle/apply/lifecycle-properties.test.ts', 'one etcd, created on the first control plane'],
  ['test/contract/lifecycle/config/config-change-properties.test.ts', 'quorum and limits hold'],
  ['test/contract/lifecycle/apply/lifecycle-properties.test.ts', 'a rebuild around workers'],
  ['test/contract/lifecycle/apply/node-change-properties.test.ts', 'quorum, limits and windows hold'],
  ['test/contract/lifecycle/kubernetes-upgrade/kubernetes-upgrade-properties.test.ts', 'skips a minor'],
  ['test/contract/lifecycle/core/operation-properties.test.ts', 'with any operation'],
];
/** So many seeds in a row belong to one property. */
const BLOCK = 50;
/** Ends a schedule that hangs. It is long because `npm test -- --all` runs the schedules at the lowest priority, beside everything else. */
const BLOCK_TIMEOUT_MS = 90 * 60_000;
/** A process takes seconds to start, to bring up the clusters that its schedules begin with, and to become fast. */
const BLOCKS_OF_PROCESS = 10;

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
const results = join(notes, 'results');
const shares = sharesOf(from, from + count - 1);
const stop = new AbortController();
let isBroken = false;
process.once('SIGTERM', () => {
  stop.abort();
  rmSync(notes, { recursive: true, force: true });
  process.exit(143);
});

/** A seed belongs to the same property in whatever range it is tried. */
function sharesOf(start: number, end: number): Share[] {
  const all = new Map<string, Share>();
  for (let block = Math.floor(start / BLOCK); block * BLOCK <= end; block += 1) {
    const property = PROPERTIES[block % PROPERTIES.length];
    if (property === undefined) continue;

    const key = `${Math.floor(block / (PROPERTIES.length * BLOCKS_OF_PROCESS))} ${property.join()}`;
    const { ranges } = all.getOrInsert(key, { property, ranges: [] });
    ranges.push(`${Math.max(start, block * BLOCK)}-${Math.min(end, (block + 1) * BLOCK - 1)}`);
  }

  return [...all.values()];
}

async function work(): Promise<void> {
  for (let share = shares.shift(); share !== undefined; share = shares.shift()) {
    const output = await run(share);
    if (output !== undefined) process.stdout.write(`${output}\n`);
  }
}

/** Resolves with what was printed, if something failed. */
function run({ property: [file, title], ranges }: Share): Promise<string | undefined> {
  const args = [
    'run',
    '--project',
    'contract',
    file,
    '-t',
    title,
    '--testTimeout',
    String(ranges.length * BLOCK_TIMEOUT_MS),
  ];
  const child = spawn(process.execPath, [join(root, 'node_modules/vitest/vitest.mjs'), ...args], {
    cwd: root,
    signal: stop.signal,
    env: {
      ...process.env,
      ICHOR_SEEDS: ranges.join(','),
      ICHOR_SEED_RESULTS: results,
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

function report(): { readonly tried: number; readonly failed: readonly number[] } {
  const lines = existsSync(results) ? readFileSync(results, 'utf8').split('\n').filter(Boolean) : [];
  const failed = lines.filter((line) => line.endsWith(' failed')).map((line) => Number.parseInt(line, 10));
  const seeds = failed.length === 0 ? '' : `: ${failed.join(', ')}`;
  process.stdout.write(`${lines.length} of ${count} schedules tried, ${failed.length} failed${seeds}\n`);
  return { tried: lines.length, failed };
}

function finish(): never {
  const { tried, failed } = report();
  for (const seed of failed)
    process.stdout.write(`FAILED seed ${seed}: \`npm run test:faults -- --seed ${seed}\` tries it again\n`);
  rmSync(notes, { recursive: true, force: true });
  process.exit(isBroken || failed.length > 0 || tried < count ? 1 : 0);
}

setInterval(report, 60_000);
await Promise.all(Array.from({ length: Math.min(shares.length, availableParallelism()) }, work));
finish();
