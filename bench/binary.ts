/** The start of the single executable against that of the npm package, both built with the running Node.js. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buildBinary } from '../test/support/binary.ts';
import { sparse } from './clusters.ts';
import { median, type BenchResult } from './measure.ts';
import { ichor, run } from './process.ts';

const ROUNDS = 41;

export async function benchBinary(): Promise<readonly BenchResult[]> {
  const binary = await buildBinary();
  const folder = mkdtempSync(join(tmpdir(), 'ichor-bench-'));

  try {
    writeFileSync(join(folder, 'cluster.yaml'), sparse.ichor(5));
    return ['--version', 'check'].map((word) => {
      const rounds = Array.from({ length: ROUNDS }, () => ({
        single: run({ command: binary, args: [word] }, folder),
        npm: run(ichor(word), folder),
      }));
      const ms = (side: 'single' | 'npm'): string => median(rounds.map((round) => round[side])).toFixed(0);

      return {
        name: `ichor ${word}, single executable over npm package`,
        value: median(rounds.map(({ single, npm }) => single / npm)),
        unit: 'ratio',
        // Equal programs differ by this much between runs.
        limit: { atMost: 1.05 },
        detail: `medians of ${ROUNDS} rounds: ${ms('single')} ms, ${ms('npm')} ms`,
      };
    });
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
