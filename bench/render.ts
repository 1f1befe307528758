/**
 * `ichor render` and `ichor check` against another tool that renders the same cluster, as whole processes in turn. The
 * bounds are about wall time, in which every program may use a second processor. Processor time is printed too.
 */
import { mkdtempDisposableSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { patched, sparse, type BenchCluster } from './clusters.ts';
import { median, type BenchResult } from './measure.ts';
import { childrenMs, ichor, run } from './process.ts';
import { buildTalhelper, givenTopf, writeProjects, type Rival } from './rivals.ts';

interface Scale {
  readonly nodes: number;
  readonly rounds: number;
}

const LARGE: Scale = { nodes: 1_000, rounds: 5 };
/** What people wait for at every save. */
const SMALL: Scale = { nodes: 5, rounds: 60 };

export async function benchRender(): Promise<readonly BenchResult[]> {
  return [sparse, patched].flatMap((cluster) => compare(cluster, LARGE, givenTopf(), { render: 1 / 2 }));
}

export async function benchSmall(): Promise<readonly BenchResult[]> {
  return compare(sparse, SMALL, givenTopf(), { render: 2.5, check: 2.5 });
}

export async function benchTalhelper(): Promise<readonly BenchResult[]> {
  // talhelper reads its `.gitignore` again for every node. That would be most of its time, and says nothing about rendering.
  const withoutGitignore = await buildTalhelper('--no-gitignore');

  return [
    ...compare(sparse, SMALL, await buildTalhelper(), { render: 1.5, check: 1.5 }),
    ...[sparse, patched].flatMap((cluster) => compare(cluster, LARGE, withoutGitignore, { render: 1 / 2.5 })),
  ];
}

/** The longest time of each command, as a multiple of the rival's. */
interface Bounds {
  readonly render: number;
  readonly check?: number;
}

/** Without a rival, Ichor's times are only reported. */
function compare(
  cluster: BenchCluster,
  scale: Scale,
  rival: Rival | undefined,
  bounds: Bounds,
): readonly BenchResult[] {
  const times = measure(cluster, scale, rival);
  const theirs = rival && times.get(rival.name);
  const all = [...times].map(
    ([name, { wallMs, processorMs }]) => `${name} ${wallMs.toFixed(0)} (${processorMs.toFixed(0)}) ms`,
  );
  const detail = `${scale.rounds} rounds, median wall time (mean processor time): ${all.join(', ')}`;

  return (['render', 'check'] as const).map((command) => {
    const ours = times.get(command)?.wallMs ?? Number.NaN;
    const name = `ichor ${command} of ${scale.nodes} ${cluster.name} nodes`;
    if (theirs === undefined) return { name, value: ours, unit: 'ms', detail };

    const atMost = bounds[command];
    const limit = atMost === undefined ? undefined : { atMost };
    return { name: `${name} over ${rival?.name}`, value: ours / theirs.wallMs, unit: 'ratio', limit, detail };
  });
}

interface Times {
  readonly wallMs: number;
  readonly processorMs: number;
}

function measure(
  cluster: BenchCluster,
  { nodes, rounds }: Scale,
  rival: Rival | undefined,
): ReadonlyMap<string, Times> {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'ichor-bench-'));
  writeProjects(folder.path, cluster, nodes, rival);

  const programs = {
    render: ichor('render', '--to', 'ours'),
    check: ichor('check'),
    ...(rival && { [rival.name]: rival.render }),
  };
  const samples = Array.from({ length: rounds }).flatMap(() => {
    for (const output of ['ours', 'theirs']) rmSync(join(folder.path, output), { recursive: true, force: true });

    return Object.entries(programs).map(([name, program]) => {
      const before = childrenMs();
      return { name, wallMs: run(program, folder.path), processorMs: childrenMs() - before };
    });
  });

  const summary = (own: readonly Times[]): Times => ({
    wallMs: median(own.map(({ wallMs }) => wallMs)),
    processorMs: own.reduce((sum, { processorMs }) => sum + processorMs, 0) / rounds,
  });

  return new Map([...Map.groupBy(samples, ({ name }) => name)].map(([name, own]) => [name, summary(own)]));
}
