/** What ten minutes of `ichor watch` cost with the default settings, beside the previous release. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as wait } from 'node:timers/promises';
import { parse, stringify } from 'yaml';
import { BASELINE, buildBaseline, withSameAddresses } from './baseline.ts';
import { benchEnvironment, type BenchResult } from './measure.ts';
import { withServedCluster } from './served-cluster.ts';
import { specOf } from './simulated-cluster.ts';

const NODES = 5;
/** The first polls open the secrets, take the daily backup and warm the compiler up. */
const WARM_UP_MS = 100_000;
const MEASURED_MS = 10 * 60_000;

export function benchWatchCost(): Promise<readonly BenchResult[]> {
  const programs = [buildBaseline(), [process.execPath, resolve('bin/ichor.js')]];

  return withServedCluster(stringify(withSameAddresses(parse(specOf(NODES)))), async (folder) => {
    const [previous = 0, own = 0] = await Promise.all(
      programs.map((program, index) => secondsOf(program, folder, index)),
    );

    return [
      {
        name: `processor time of ichor watch on ${NODES} nodes over ten minutes, against ${BASELINE.version}`,
        value: own / previous,
        unit: 'ratio',
        limit: { atMost: 1.5 },
        detail: `${own.toFixed(1)} and ${previous.toFixed(1)} s`,
      },
    ];
  });
}

async function secondsOf([program = '', ...words]: readonly string[], cwd: string, index: number): Promise<number> {
  const env = { ...benchEnvironment(), ICHOR_WORLD: 'world.json', XDG_STATE_HOME: join(cwd, `state-${index}`) };
  const child = spawn(program, [...words, 'watch', '--listen', '127.0.0.1:0'], {
    cwd,
    env,
    stdio: ['ignore', 'pipe', 'inherit'],
  });

  try {
    const address = await listeningAddress(child.stdout);
    await wait(WARM_UP_MS);
    const before = await spentSeconds(address);
    await wait(MEASURED_MS);

    return (await spentSeconds(address)) - before;
  } finally {
    child.kill();
    await once(child, 'close');
  }
}

function listeningAddress(log: NodeJS.ReadableStream): Promise<string> {
  const { promise, resolve: found, reject } = Promise.withResolvers<string>();

  createInterface(log)
    .on('line', (line) => line.includes('"listening"') && found(JSON.parse(line).listen))
    .on('close', () => reject(new Error('ichor watch has ended')));

  return promise;
}

async function spentSeconds(address: string): Promise<number> {
  const metrics = await (await fetch(`http://${address}/metrics`)).text();
  if (!/^ichor_cluster_healthy\{.*\} 1$/m.test(metrics)) throw new Error('ichor watch does not see a healthy cluster');

  return Number(/^ichor_process_cpu_seconds_total (\S+)/m.exec(metrics)?.[1]);
}
