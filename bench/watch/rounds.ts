/** `rounds.ts CLUSTERS ROUNDS`: runs `ichor watch` in one process with simulated machines, which answer without sockets. Prints what each round has cost. */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { simulatedFleet } from '../../test/support/simulated-fleet.ts';

const NODES = 50;

interface Round {
  readonly cpuMs: number;
  /** After rounds 10 and 100. */
  readonly heapBytes: number | undefined;
}

export interface Watched {
  readonly rounds: readonly Round[];
  /** Before the command: the simulator, and the code of both. */
  readonly idleBytes: number;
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
  const rounds: Round[] = [];

  try {
    for (let round = 1; round <= count; round += 1) {
      const before = process.cpuUsage();
      await fleet.clock.until(() => looks >= round * clusters);
      const metrics = await (await fetch(`http://${address}/metrics`)).text();
      const { user, system } = process.cpuUsage(before);
      if (metrics.match(/^ichor_node_ready\{.*\} 1$/gm)?.length !== clusters * NODES || /^ichor_problem/m.test(metrics))
        throw new Error(`round ${round} has not seen all nodes healthy`);

      rounds.push({
        cpuMs: (user + system) / 1000,
        heapBytes: round === 10 || round === 100 ? liveBytes() : undefined,
      });
    }
    return { rounds, idleBytes };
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
