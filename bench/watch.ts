/** The processor time and memory of `ichor watch`. `--long` also watches the large fleet for 100 rounds. */
import { execFileSync } from 'node:child_process';
import { benchEnvironment, type BenchResult } from './measure.ts';
import type { Watched } from './watch/rounds.ts';

export async function benchWatch(): Promise<readonly BenchResult[]> {
  return resultsOf(watchFor(2, 100), watchFor(20, process.argv.includes('--long') ? 100 : 0));
}

function resultsOf(small: Watched, large: Watched): readonly BenchResult[] {
  const time: BenchResult = {
    name: 'processor time of a round of ichor watch, 1,000 nodes in 20 clusters against 100 in 2',
    value: large.cpuMs / small.cpuMs,
    unit: 'ratio',
    limit: { atMost: 12 },
    detail: `${large.cpuMs.toFixed(0)} and ${small.cpuMs.toFixed(0)} ms`,
  };

  return [time, ...memoryOf('100', small), ...memoryOf('1,000', large)];
}

function watchFor(clusters: number, rounds: number): Watched {
  const args = ['tools/run.js', 'bench/watch/rounds.ts', `${clusters}`, `${rounds}`];
  return JSON.parse(execFileSync(process.execPath, args, { encoding: 'utf8', env: benchEnvironment() }));
}

function memoryOf(nodes: string, { earlyBytes: early, lateBytes: late, idleBytes }: Watched): readonly BenchResult[] {
  if (late === undefined) return [];

  const mebibytes = (bytes: number): string => (bytes / 2 ** 20).toFixed(1);
  const detail = `${mebibytes(late)} and ${mebibytes(early)} MiB; ${mebibytes(idleBytes)} MiB before the command`;
  const name = `memory of ichor watch with ${nodes} nodes, after 100 rounds against the timed ones`;
  return [{ name, value: late / early, unit: 'ratio', limit: { atMost: 1.1 }, detail }];
}
