/**
 * Running clusters of 100 and 1,000 simulated nodes: how long it takes to observe them. The machines
 * answer over TLS in real time, all from this one process, so the figures include their work.
 */
import type { RunEvent } from '../src/lifecycle/core/engine/event.ts';
import { ichor } from './command.ts';
import { median, type BenchResult } from './measure.ts';
import { withCluster } from './served-cluster.ts';

const FEW = 100;
const MANY = 1_000;

export async function benchRunning(): Promise<readonly BenchResult[]> {
  const { few, many } = await withCluster(MANY, (large) => withCluster(FEW, (small) => lookInTurn(small, large)));

  return [
    {
      name: `observing ${MANY} nodes against ${FEW}`,
      value: many.observeMs / few.observeMs,
      unit: 'ratio',
      limit: { atMost: 12 },
      detail: `every fact of every node, over new connections: ${many.observeMs.toFixed(0)} and ${few.observeMs.toFixed(0)} ms`,
    },
    {
      name: `ichor status, ${FEW} nodes`,
      value: few.statusMs,
      unit: 'ms',
      detail: `with the start of the program, rendering, the plan and all conditions of health; ${MANY} nodes: ${many.statusMs.toFixed(0)} ms`,
    },
  ];
}

interface Looks {
  /** From the event `run-started` to `observed`, in an `ichor apply` that has nothing to do. */
  readonly observeMs: number;
  readonly statusMs: number;
}

/** Medians. The speed of a shared host changes within minutes, so the small cluster is looked at before and after each look at the large one. */
async function lookInTurn(small: string, large: string): Promise<{ readonly few: Looks; readonly many: Looks }> {
  const few: Looks[] = [await look(small)];
  const many: Looks[] = [];

  for (let round = 0; round < 3; round += 1) {
    few.push(await look(small));
    many.push(await look(large));
    few.push(await look(small));
  }

  const mediansOf = (all: readonly Looks[]): Looks => ({
    observeMs: median(all.map(({ observeMs }) => observeMs)),
    statusMs: median(all.map(({ statusMs }) => statusMs)),
  });

  return { few: mediansOf(few), many: mediansOf(many) };
}

/** Both commands end with 0 only when every node has answered and the cluster is healthy. */
async function look(folder: string): Promise<Looks> {
  const { totalMs: statusMs } = await ichor(folder, 'status', '--output', 'json');
  const { stdout } = await ichor(folder, 'apply', '--yes', '--output', 'json');
  const events = stdout
    .trim()
    .split('\n')
    .map((line): RunEvent => JSON.parse(line));
  const timeOf = (wanted: RunEvent['kind']): number => events.find(({ kind }) => kind === wanted)?.time ?? Number.NaN;

  return { observeMs: timeOf('observed') - timeOf('run-started'), statusMs };
}
