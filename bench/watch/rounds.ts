/**
 * `rounds.ts CLUSTERS ROUNDS`: runs `ichor watch` in one process with simulated machines, which answer without sockets, and prints what a
 * round costs. After the timed rounds, it continues until it has run ROUNDS.
 */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { simulatedFleet } from '../../test/support/simulated-fleet.ts';
import { ownMilliseconds } from './own-time.ts';

const NODES = 50;
const WARM_UP_POLLS = 40;
/** The doctor's rules run in every tenth round, so any ten rounds in a row do the same work. */
const TIMED_ROUNDS = 10;

export interface Watched {
  /** Ichor's own processor time for one round. */
  readonly cpuMs: number;
  /** The heap before the command, which holds the simulator and the code of both. */
  readonly idleBytes: number;
  /** The heap after the timed rounds, and after the last round if that is later. */
  readonly earlyBytes: number;
  readonly lateBytes?: number;
}

/** A round is one look at each cluster, and one scrape of /metrics. */
async function watchFor(clusters: number, count: number): Promise<Watched> {
  const fleet = await simulatedFleet(
    Object.fromEntries(Array.from({ length: clusters }, (_, index) => [`c${index}`, NODES])),
  );
  const idleBytes = liveBytes();
  let looks = 0;
  let address = '';
  const command = fleet.start('watch clusters --listen 127.0.0.1:0 --log-level debug --timeout 86400', {
    onLine(line) {
      const { event, listen, level } = JSON.parse(line);
      if (event === 'looked') looks += 1;
      if (event === 'listening') address = listen;
      if (level === 'error') throw new Error(line);
    },
  });
  let rounds = 0;

  const runRounds = async (more: number): Promise<void> => {
    for (const last = rounds + more; rounds < last;) {
      rounds += 1;
      await fleet.clock.until(() => looks >= rounds * clusters);

      const metrics = await (await fetch(`http://${address}/metrics`)).text();
      if (metrics.match(/^ichor_node_ready\{.*\} 1$/gm)?.length !== clusters * NODES || /^ichor_problem/m.test(metrics))
        throw new Error(`round ${rounds} has not seen all nodes healthy`);
    }
  };

  try {
    // The first polls also open the secrets, render the configs, connect, and warm the compiler up.
    await runRounds(WARM_UP_POLLS / clusters);

    const cpuMs = (await ownMilliseconds(() => runRounds(TIMED_ROUNDS))) / TIMED_ROUNDS;
    const early = { cpuMs, idleBytes, earlyBytes: liveBytes() };
    if (rounds >= count) return early;

    await runRounds(count - rounds);

    return { ...early, lateBytes: liveBytes() };
  } finally {
    await command.stop();
    fleet.close();
  }
}

/** The heap after full collections, with the buffers that it holds. */
function liveBytes(): number {
  setFlagsFromString('--expose-gc');
  const collect: () => void = runInNewContext('gc');
  collect();
  collect();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

process.stdout.write(JSON.stringify(await watchFor(Number(process.argv[2]), Number(process.argv[3]))));
