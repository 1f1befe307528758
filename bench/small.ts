/**
 * What people wait for at every save: `ichor check` and `ichor render` of five nodes, against `talhelper genconfig` of the same cluster.
 * The goal is about the time that passes, in which talhelper uses a second processor. Processor time is printed too.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buildReal } from '../test/support/real.ts';
import { sparse } from './clusters.ts';
import type { BenchResult } from './measure.ts';
import { GENCONFIG, ichor, run } from './render.ts';

const ROUNDS = 60;
const NODES = 5;

export async function benchSmall(): Promise<readonly BenchResult[]> {
  const talhelper = await buildReal('talhelper-3.1.16');
  const folder = mkdtempSync(join(tmpdir(), 'ichor-bench-'));

  try {
    run(ichor('secrets', 'generate', '--plaintext', '-o', 'secrets.yaml'), folder);
    writeFileSync(join(folder, 'cluster.yaml'), sparse.ichor(NODES));
    writeFileSync(join(folder, 'talconfig.yaml'), sparse.talhelper(NODES));
    writeFileSync(join(folder, 'empty.cjs'), '');
    const programs = {
      empty: { command: process.execPath, args: ['empty.cjs'] },
      check: ichor('check'),
      render: ichor('render', '--to', 'out'),
      talhelper: { command: talhelper, args: GENCONFIG },
    };
    const took = new Map<string, number>();
    const waited = new Map<string, number>();

    for (let round = 0; round < ROUNDS; round += 1)
      for (const [name, program] of Object.entries(programs)) {
        const before = childrenMs();
        waited.set(name, (waited.get(name) ?? 0) + run(program, folder) / ROUNDS);
        took.set(name, (took.get(name) ?? 0) + (childrenMs() - before) / ROUNDS);
      }

    return (['check', 'render'] as const).map((command) => resultOf(command, took, waited));
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function resultOf(
  command: 'check' | 'render',
  took: ReadonlyMap<string, number>,
  waited: ReadonlyMap<string, number>,
): BenchResult {
  const ours = waited.get(command) ?? Number.NaN;
  const theirs = waited.get('talhelper') ?? Number.NaN;
  const times = [...waited]
    .map(([name, ms]) => `${name} ${ms.toFixed(0)} (${took.get(name)?.toFixed(0)}) ms`)
    .join(', ');
  const detail = `means of ${ROUNDS} rounds, wall time (processor time): ${times}`;

  return {
    name: `ichor ${command} over talhelper genconfig, ${NODES} nodes`,
    value: ours / theirs,
    unit: 'ratio',
    limit: { atMost: 1.5 },
    detail,
  };
}

/** Processor time of the processes that have ended, which Linux counts in hundredths of a second: many rounds make up for that. */
function childrenMs(): number {
  const [, fields = ''] = readFileSync('/proc/self/stat', 'utf8').split(') ');
  const [user = 0, system = 0] = fields.split(' ').slice(13, 15).map(Number);
  return (user + system) * 10;
}
