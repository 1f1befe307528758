/** What comparing before and after costs: edits and daily commands on one real cluster, beside the release before the comparison. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parse, stringify } from 'yaml';
import type { RealCluster } from '../test/talos/cluster/cluster.ts';
import { onLabCluster } from './lab-cluster.ts';
import { median, type BenchResult } from './measure.ts';

const BASELINE = { version: '0.8.0', commit: '3c5c0854' };

/** The words that start a release of Ichor. */
type Program = readonly string[];

interface Task {
  readonly name: string;
  readonly rounds: number;
  readonly words: readonly string[];
  /** Returns a patch that differs for each number. */
  readonly patch?: (number: number) => object;
}

const APPLY = ['apply', '--yes'];
const SHORT_TASKS: readonly Task[] = [
  { name: '`ichor status`', rounds: 9, words: ['status'] },
  { name: '`ichor doctor`', rounds: 9, words: ['doctor'] },
  {
    name: 'a label',
    rounds: 5,
    words: APPLY,
    patch: (number) => ({ machine: { nodeLabels: { rack: `r${number}` } } }),
  },
  {
    name: 'a kubelet edit on two nodes',
    rounds: 3,
    words: APPLY,
    patch: (number) => ({ machine: { kubelet: { extraConfig: { containerLogMaxSize: `${20 + number}Mi` } } } }),
  },
];
const API_SERVER_EDITS: Task = {
  name: 'four edits in a row of a lone API server',
  rounds: 4,
  words: APPLY,
  patch: (number) => ({ cluster: { apiServer: { extraArgs: { 'event-ttl': `${2 + number}h` } } } }),
};
/** The spread of two runs of the same program. */
const NO_SLOWER = 1.1;

export function benchTalosEdits(): Promise<readonly BenchResult[]> {
  const baseline = buildBaseline();

  return onLabCluster((cluster) => measure(new Timer(cluster), baseline), { controlPlanes: 1, workers: 1 });
}

async function measure(timer: Timer, baseline: Program): Promise<readonly BenchResult[]> {
  const results: BenchResult[] = [];

  for (const task of SHORT_TASKS) {
    const own: number[] = [];
    const former: number[] = [];

    for (let round = 0; round < task.rounds; round += 1) {
      former.push(await timer.time(baseline, task));
      own.push(await timer.time(['ichor'], task));
    }

    results.push(compared(task, [median(own)], [median(former)], NO_SLOWER));
  }

  // The baseline goes last, since it leaves the controllers in a long back-off.
  const own = await timer.timeInARow(['ichor'], API_SERVER_EDITS);
  const former = await timer.timeInARow(baseline, API_SERVER_EDITS);

  return [...results, compared(API_SERVER_EDITS, own, former, 0.5)];
}

function compared({ name }: Task, own: readonly number[], former: readonly number[], atMost: number): BenchResult {
  const sum = (times: readonly number[]): number => times.reduce((total, one) => total + one, 0);
  const seconds = (times: readonly number[]): string => `${times.map((ms) => (ms / 1000).toFixed(1)).join(' + ')} s`;

  return {
    name: `${name}, against ${BASELINE.version}`,
    value: sum(own) / sum(former),
    unit: 'ratio',
    limit: { atMost },
    detail: `${seconds(own)}, and ${seconds(former)}`,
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

  async timeInARow(program: Program, task: Task): Promise<readonly number[]> {
    const times: number[] = [];
    while (times.length < task.rounds) times.push(await this.time(program, task));

    return times;
  }

  /** This checkout must succeed. The baseline may give up on a slow cluster, which only shortens its time. */
  async time(program: Program, task: Task): Promise<number> {
    this.#edit(task);

    const start = performance.now();
    await this.#cluster.output(...program, ...task.words).catch((reason: unknown) => {
      if (program[0] === 'ichor') throw reason;
      process.stderr.write(`${BASELINE.version} failed: ${String(reason).slice(-400)}\n`);
    });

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

/** Builds the baseline from this repository's history, once. */
function buildBaseline(): Program {
  const folder = resolve('tmp', `ichor-${BASELINE.version}`);
  const program = join(folder, 'dist/cli/main.cjs');

  if (!existsSync(program)) {
    mkdirSync(folder, { recursive: true });
    execFileSync('sh', ['-c', `git archive ${BASELINE.commit} | tar -x -C "$0"`, folder]);
    execFileSync('npm', ['ci', '--ignore-scripts'], { cwd: folder });
    execFileSync(process.execPath, ['tools/build.js', '--cli'], { cwd: folder });
  }

  return [process.execPath, program];
}
