/** `ichor render` of 1,000 nodes against `talhelper genconfig` of the same cluster, as whole processes in turn: without patches, and with. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { buildReal } from '../test/support/real.ts';
import { patched, sparse, type BenchCluster } from './clusters.ts';
import { benchEnvironment, median, type BenchResult } from './measure.ts';

const NODES = 1_000;
const ROUNDS = 5;

/** The command as people run it, but for the network. */
export const GENCONFIG: readonly string[] =
  'genconfig -c talconfig.yaml -s secrets.yaml -o clusterconfig --offline-mode'.split(' ');

export interface Program {
  readonly command: string;
  readonly args: readonly string[];
}

export async function benchRender(): Promise<readonly BenchResult[]> {
  // talhelper reads its `.gitignore` again for every node. That would be most of its time, and says nothing about rendering.
  const talhelper = { command: await buildReal('talhelper-3.1.16'), args: [...GENCONFIG, '--no-gitignore'] };
  const folder = mkdtempSync(join(tmpdir(), 'ichor-bench-'));

  try {
    run(ichor('secrets', 'generate', '--plaintext', '-o', 'secrets.yaml'), folder);
    return [sparse, patched].map((cluster) => compare(cluster, talhelper, folder));
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function compare(cluster: BenchCluster, talhelper: Program, folder: string): BenchResult {
  writeFileSync(join(folder, 'cluster.yaml'), cluster.ichor(NODES));
  writeFileSync(join(folder, 'talconfig.yaml'), cluster.talhelper(NODES));
  const rounds = Array.from({ length: ROUNDS }, () => {
    for (const output of ['out', 'clusterconfig']) rmSync(join(folder, output), { recursive: true, force: true });
    return { ours: run(ichor('render', '--to', 'out'), folder), theirs: run(talhelper, folder) };
  });
  const ms = (side: 'ours' | 'theirs'): string => median(rounds.map((round) => round[side])).toFixed(0);

  return {
    name: `talhelper genconfig --no-gitignore over ichor render, ${NODES} ${cluster.name} nodes`,
    value: median(rounds.map(({ ours, theirs }) => theirs / ours)),
    unit: 'ratio',
    limit: { atLeast: 2.5 },
    detail: `medians of ${ROUNDS} rounds: talhelper ${ms('theirs')} ms, ichor ${ms('ours')} ms`,
  };
}

export function ichor(...words: readonly string[]): Program {
  return { command: process.execPath, args: [resolve('bin/ichor.js'), ...words] };
}

/** How many milliseconds the program took; throws when it failed. */
export function run({ command, args }: Program, cwd: string): number {
  const start = performance.now();
  const result = spawnSync(command, args, { cwd, env: benchEnvironment(), encoding: 'utf8' });
  if (result.status !== 0)
    throw new Error(`${command} ${args.join(' ')} ended with ${result.status}: ${result.stderr.slice(-2000)}`);
  return performance.now() - start;
}
