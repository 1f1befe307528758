/** What the everyday commands cost on a small simulated cluster, beside the previous release. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { parse, stringify } from 'yaml';
import type { Simulation } from '../src/sim/simulation.ts';
import { requestsDuring } from '../test/support/kubernetes-requests.ts';
import { BASELINE, buildBaseline, withSameAddresses } from './baseline.ts';
import { benchEnvironment, median, type BenchResult } from './measure.ts';
import { processorSeconds } from './processor-time.ts';
import { withServedCluster } from './served-cluster.ts';
import { specOf } from './simulated-cluster.ts';

const NODES = 5;
const ROUNDS = 7;
const AGAINST = `on ${NODES} nodes, against ${BASELINE.version}`;
const WATCH = 'watch cluster.yaml --listen 127.0.0.1:0 --log-level debug --interval 5'.split(' ');

/** The words that start a release. */
type Program = readonly string[];

interface Both<T> {
  readonly own: T;
  readonly previous: T;
}

export function benchDaily(): Promise<readonly BenchResult[]> {
  const programs = { own: [process.execPath, resolve('bin/ichor.js')], previous: buildBaseline() };

  async function inTurn<T>(measure: (program: Program) => Promise<T>): Promise<Both<T>> {
    return { own: await measure(programs.own), previous: await measure(programs.previous) };
  }

  return withServedCluster(stringify(withSameAddresses(parse(specOf(NODES)))), async (folder, simulation) => {
    const results: BenchResult[] = [];

    for (const command of ['status', 'plan', 'check']) {
      const run = (program: Program) =>
        processorSeconds(folder, ['env', 'ICHOR_WORLD=world.json', ...program, command], 0);

      // This round also fills the compile caches, so it is not timed.
      const requests = await inTurn(async (program) => (await requestsDuring(simulation, () => run(program))).length);
      if (command !== 'check') results.push(requestResult(`ichor ${command}`, requests));

      const rounds: Both<number>[] = [];
      while (rounds.length < ROUNDS) rounds.push(await inTurn(run));
      results.push(timeResult(`ichor ${command}`, rounds));
    }

    const polls = await inTurn((program) => requestsOfPoll(program, folder, simulation));

    return [...results, requestResult('a poll of ichor watch', polls)];
  });
}

/** Counts the third poll, since the first also connects, and the second also runs the doctor's rules. */
async function requestsOfPoll(program: Program, cwd: string, simulation: Simulation): Promise<number> {
  const child = spawn('sh', ['-c', 'exec "$@" 2>&1', 'sh', ...program, ...WATCH], {
    cwd,
    env: { ...benchEnvironment(), ICHOR_WORLD: 'world.json', XDG_STATE_HOME: join(cwd, 'tmp/state') },
    stdio: ['ignore', 'pipe', 'inherit'],
    timeout: 60_000,
  });
  const closed = once(child, 'close');
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();

  async function endOfPoll(): Promise<void> {
    let output = '';

    while (!output.includes('"event":"looked"')) {
      const { done, value } = await lines.next();
      if (done === true) throw new Error(`ichor watch has ended: ${output}`);
      output += `${value}\n`;
    }
  }

  try {
    await endOfPoll();
    await endOfPoll();

    return (await requestsDuring(simulation, endOfPoll)).length;
  } finally {
    child.kill();
    await closed;
  }
}

function timeResult(what: string, rounds: readonly Both<number>[]): BenchResult {
  const own = median(rounds.map((round) => round.own));
  const previous = median(rounds.map((round) => round.previous));

  return {
    name: `processor time of ${what} ${AGAINST}`,
    value: own / previous,
    unit: 'ratio',
    limit: { atMost: 1.1 },
    detail: `${own.toFixed(2)} and ${previous.toFixed(2)} s, without the simulator's`,
  };
}

function requestResult(what: string, { own, previous }: Both<number>): BenchResult {
  return {
    name: `Kubernetes requests of ${what} ${AGAINST}`,
    value: own / previous,
    unit: 'ratio',
    detail: `${own} and ${previous} requests`,
  };
}
