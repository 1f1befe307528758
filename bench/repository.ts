/**
 * `ichor rehearse` and `ichor plan` of three nodes whose chain is in a Flux repository: with the chain's releases alone, with 150, and with
 * 1,500. The figures are processor time, since a rehearsal also waits for simulated machines.
 */
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { inMaintenance, said, startIchor } from './command.ts';
import { CHAIN_KEYS, CHAIN_SIZE, fluxRepository } from './flux-repository.ts';
import { median, type BenchResult } from './measure.ts';
import { specOf } from './simulated-cluster.ts';
import { processorSeconds } from './processor-time.ts';

const USUAL = 150;
const LARGE = 1_500;
const ROUNDS = 3;
const SPEC = `${specOf(3).replace('network: { ', 'network: { cni: none, ')}${CHAIN_KEYS}`;

export async function benchRepository(): Promise<readonly BenchResult[]> {
  const top = mkdtempSync(join(tmpdir(), 'ichor-bench-'));
  const folders = [CHAIN_SIZE, USUAL, LARGE].map((size) => written(join(top, String(size)), size));
  const [first = ''] = folders;

  try {
    const rehearsals = await inTurn(folders, ['rehearse', '--speed', '200'], 0);
    const simulator = startIchor(first, 'sim', '--world', 'world.json', '--speed', '200');

    try {
      await said(simulator, 'SIMULATED');
      await inMaintenance(join(first, 'world.json'), 3);
      const plans = await inTurn(folders, ['plan', '--world', join(first, 'world.json')], 2);
      return [...resultsOf('rehearse', rehearsals), ...resultsOf('plan', plans)];
    } finally {
      simulator.kill('SIGINT');
      await once(simulator, 'close');
    }
  } finally {
    rmSync(top, { recursive: true, force: true });
  }
}

function written(folder: string, releases: number): string {
  for (const [file, text] of [...fluxRepository(releases), ['cluster.yaml', SPEC] as const]) {
    mkdirSync(dirname(join(folder, file)), { recursive: true });
    writeFileSync(join(folder, file), text);
  }
  return folder;
}

function resultsOf(command: string, [alone = 0, usual = 0, large = 0]: readonly number[]): readonly BenchResult[] {
  const result = (name: string, more: number, less: number, atMost: number): BenchResult => ({
    name: `ichor ${command}, ${name}`,
    value: more / less,
    unit: 'ratio',
    limit: { atMost },
    detail: `${more.toFixed(1)} and ${less.toFixed(1)} s of processor time`,
  });
  return [
    result(`${USUAL} releases against the chain's ${CHAIN_SIZE}`, usual, alone, 2),
    result(`${LARGE} releases against ${USUAL}`, large, usual, 10),
  ];
}

/** The median for each folder. They take turns, since the speed of a shared host changes. */
async function inTurn(folders: readonly string[], words: readonly string[], exit: number): Promise<readonly number[]> {
  const all = folders.map((): number[] => []);
  for (let round = 0; round < ROUNDS; round += 1)
    for (const [index, folder] of folders.entries())
      all[index]?.push(await processorSeconds(folder, [process.execPath, resolve('bin/ichor.js'), ...words], exit));
  return all.map(median);
}
