/**
 * Brings up 5 and 100 simulated nodes in real time, with the simulator in its own process. The machines take as long as those that were
 * measured, with a minute for the install. The rest of the run, from machines that wait in maintenance to the last health condition, is the
 * cost of the orchestration itself: keys, looks, calls, and changes that are noticed late.
 */
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ichor, inMaintenance, said, startIchor } from './command.ts';
import type { BenchResult } from './measure.ts';
import { bringUpSimulated, specOf } from './simulated-cluster.ts';

const LATENCIES = { install: 60_000 };
/** The simulator shares the processors with Ichor, so its own work for 100 machines counts as overhead. */
const CASES = [
  { size: 5, maxPercent: 5 },
  { size: 100, maxPercent: 15 },
];

export async function benchBringUp(): Promise<readonly BenchResult[]> {
  const results: BenchResult[] = [];
  for (const { size, maxPercent } of CASES) results.push(await bringUp(size, maxPercent));
  return results;
}

async function bringUp(size: number, maxPercent: number): Promise<BenchResult> {
  const folder = mkdtempSync(join(tmpdir(), 'ichor-bench-'));
  const { ownMs } = await bringUpSimulated(specOf(size), LATENCIES);
  writeFileSync(join(folder, 'latencies.json'), JSON.stringify(LATENCIES));
  writeFileSync(join(folder, 'cluster.yaml'), specOf(size));
  const simulator = startIchor(folder, 'sim', '--world', 'world.json', '--latencies', 'latencies.json');

  try {
    await said(simulator, 'SIMULATED');
    await inMaintenance(join(folder, 'world.json'), size);
    const apply = await ichor(folder, 'apply', '--yes', '--plaintext', '--output', 'json');

    return {
      name: `orchestration overhead, ${size} nodes`,
      value: ((apply.totalMs - ownMs) / ownMs) * 100,
      unit: 'percent',
      limit: { atMost: maxPercent },
      detail: `${seconds(apply.totalMs)} in all, ${seconds(ownMs)} of them the machines' own; ${seconds(apply.firstMs)} until the run began (start, an RSA key of 4096 bits, rendering)`,
    };
  } finally {
    simulator.kill('SIGINT');
    await once(simulator, 'close');
    rmSync(folder, { recursive: true, force: true });
  }
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}
