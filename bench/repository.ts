/**
 * `ichor rehearse` and `ichor plan` of three nodes whose chain is in a Flux repository: with the chain's releases alone, with 150, and with
 * 1,500. The figures are processor time, since a rehearsal also waits for simulated machines.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { inMaintenance, said, startIchor } from './command.ts';
import { CHAIN_KEYS, CHAIN_SIZE, fluxRepository } from './flux-repository.ts';
import { benchEnvironment, median, type BenchResult } from './measure.ts';
import { specOf } from './simulated-cluster.ts';

const [USUAL, LARGE] = [150, 1_500];
const ROUNDS = 3;
const SPEC = `${specOf(3).replace('network: { ', 'network: { cni: none, ')}${CHAIN_KEYS}`;

export async function benchRepository(): Promise<readonly BenchResult[]> {
  const top = mkdtempSync(join(tmpdir(), 'ichor-bench-'));
  const folders = [CHAIN_SIZE, USUAL, LARGE].map((size) => written(join(top, String(size)), size));
  const [first = ''] = folders;
  try {
    const rehearsals = await inTurn(folders, ['rehearse', '--speed', '200'], 0);
    const simulator = startIchor(first, 'sim', '--speed', '200');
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
    for (const [index, folder] of folders.entries()) all[index]?.push(await processorSeconds(folder, words, exit));
  return all.map(median);
}

/** The last line of the shell's `times` has the user and system time of its children. */
async function processorSeconds(cwd: string, words: readonly string[], exit: number): Promise<number> {
  const script = '"$@" >&2; code=$?; times; exit $code';
  const child = spawn('sh', ['-c', script, 'sh', process.execPath, resolve('bin/ichor.js'), ...words], {
    cwd,
    env: { ...benchEnvironment(), XDG_STATE_HOME: join(cwd, 'state') },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  let [times, output] = ['', ''];
  child.stdout.on('data', (chunk: Buffer) => (times += chunk.toString()));
  child.stderr.on('data', (chunk: Buffer) => (output += chunk.toString()));
  const [code] = await once(child, 'close');
  if (code !== exit) throw new Error(`ichor ${words.join(' ')} ended with ${String(code)}: ${output.slice(-1_500)}`);
  const parts = [...times.matchAll(/(\d+)m([\d.]+)s/g)].slice(-2);
  return parts.reduce((sum, [, minutes, seconds]) => sum + Number(minutes) * 60 + Number(seconds), 0);
}
