/** Edits and daily commands on one real cluster, beside the previous release. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse, stringify } from 'yaml';
import type { RealCluster } from '../test/talos/cluster/cluster.ts';
import { BASELINE, buildBaseline, withSameAddresses } from './baseline.ts';
import { onLabCluster } from './lab-cluster.ts';
import { median, type BenchResult } from './measure.ts';

/** The words that start a release of Ichor. */
type Program = readonly string[];

interface Task {
  readonly name: string;
  readonly rounds: number;
  readonly words: readonly string[];
  /** Returns a patch that differs for each number. */
  readonly patch?: (number: number) => object;
  /** The bound of the ratio, if the task must be faster than before. */
  readonly atMost?: number;
}

const APPLY = ['apply', '--yes'];
const TASKS: readonly Task[] = [
  { name: '`ichor status`', rounds: 9, words: ['status'] },
  { name: '`ichor doctor`', rounds: 9, words: ['doctor'] },
  {
    name: 'a label',
    rounds: 5,
    words: APPLY,
    patch: (number) => ({ machine: { nodeLabels: { rack: `r${number}` } } }),
  },
  {
    name: 'a sysctl on two nodes',
    rounds: 3,
    words: APPLY,
    patch: (number) => ({ machine: { sysctls: { 'net.ipv4.tcp_keepalive_time': String(600 + number) } } }),
    atMost: 0.7,
  },
  {
    name: 'a kubelet edit on two nodes',
    rounds: 3,
    words: APPLY,
    patch: (number) => ({ machine: { kubelet: { extraConfig: { containerLogMaxSize: `${20 + number}Mi` } } } }),
  },
];
/** The spread of two runs of the same program. */
const NO_SLOWER = 1.1;

export function benchTalosEdits(): Promise<readonly BenchResult[]> {
  const baseline = buildBaseline();

  return onLabCluster(
    (cluster) => measure(new Timer(cluster), baseline),
    { controlPlanes: 1, workers: 1 },
    withSameAddresses,
  );
}

async function measure(timer: Timer, baseline: Program): Promise<readonly BenchResult[]> {
  const results: BenchResult[] = [];

  for (const task of TASKS) {
    const own: number[] = [];
    const previous: number[] = [];

    for (let round = 0; round < task.rounds; round += 1) {
      previous.push(await timer.time(baseline, task));
      own.push(await timer.time(['ichor'], task));
    }

    results.push(compared(task, median(own), median(previous)));
  }

  return results;
}

function compared({ name, atMost = NO_SLOWER }: Task, ownMs: number, previousMs: number): BenchResult {
  return {
    name: `${name}, against ${BASELINE.version}`,
    value: ownMs / previousMs,
    unit: 'ratio',
    limit: { atMost },
    detail: `${(ownMs / 1000).toFixed(1)} and ${(previousMs / 1000).toFixed(1)} s`,
  };
}

class Timer {
  readonly #cluster: RealCluster;
  readonly #path: string;
  readonly #file: { readonly patches: readonly object[] };
  readonly #patches = new Map<Task, object>();
  #edits = 0;

  constructor(cluster: RealCluster) {
    this.#cluster = cluster;
    this.#path = join(cluster.folder, 'cluster.yaml');
    this.#file = parse(readFileSync(this.#path, 'utf8'));
  }

  async time(program: Program, task: Task): Promise<number> {
    this.#edit(task);

    const start = performance.now();
    await this.#cluster.output(...program, ...task.words);

    return performance.now() - start;
  }

  #edit(task: Task): void {
    if (task.patch === undefined) return;

    this.#edits += 1;
    this.#patches.set(task, task.patch(this.#edits));
    writeFileSync(
      this.#path,
      stringify({ ...this.#file, patches: [...this.#file.patches, ...this.#patches.values()] }),
    );
  }
}
