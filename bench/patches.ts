/** `ichor check` of five nodes with 300 and with 3,000 one-line patches, on a Talos that converts them to documents. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { median, type BenchResult } from './measure.ts';
import { ichor, run } from './process.ts';
import { specOf } from './simulated-cluster.ts';

const FEW = 300;
const MANY = 3_000;
const ROUNDS = 3;

export async function benchPatches(): Promise<readonly BenchResult[]> {
  const folder = mkdtempSync(join(tmpdir(), 'ichor-bench-'));
  const timeOf = (count: number): number => {
    const patches = Array.from({ length: count }, (_, index) => `  - machine: { nodeLabels: { l${index}: v } }\n`);
    writeFileSync(join(folder, 'cluster.yaml'), `${specOf(5)}patches:\n${patches.join('')}`);

    return median(Array.from({ length: ROUNDS }, () => run(ichor('check'), folder)));
  };

  try {
    const few = timeOf(FEW);
    const many = timeOf(MANY);

    return [
      {
        name: `ichor check of ${MANY} patches over ${FEW}`,
        value: many / few,
        unit: 'ratio',
        limit: { atMost: MANY / FEW },
        detail: `medians of ${ROUNDS} rounds: ${few.toFixed(0)} and ${many.toFixed(0)} ms`,
      },
    ];
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
