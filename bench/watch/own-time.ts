/** Measures the processor time that Ichor takes in a process which also runs the simulator. */
import type { Profiler } from 'node:inspector';
import { Session } from 'node:inspector/promises';

const SIMULATOR = /\/(src\/sim|test\/support)\//;

/** The main thread's processor time during `work`, without the simulator's share of it in a profile. */
export async function ownMilliseconds(work: () => Promise<void>): Promise<number> {
  const session = new Session();
  session.connect();
  await session.post('Profiler.enable');
  await session.post('Profiler.setSamplingInterval', { interval: 10_000 });
  await session.post('Profiler.start');

  const before = process.threadCpuUsage();
  await work();
  const { user, system } = process.threadCpuUsage(before);

  const { profile } = await session.post('Profiler.stop');
  session.disconnect();

  return ((user + system) / 1000) * ownShare(profile);
}

/** The garbage collector works for both, so it is shared in the same proportion as the code. */
function ownShare({ nodes }: Profiler.Profile): number {
  const byId = new Map(nodes.map((node) => [node.id, node]));
  const samples = { own: 0, simulator: 0 };

  const count = (node: Profiler.ProfileNode | undefined, isCalledBySimulator: boolean): void => {
    if (node === undefined) return;

    const { callFrame, hitCount = 0, children = [] } = node;
    const isSimulator = isCalledBySimulator || SIMULATOR.test(callFrame.url);
    const isOfEngine = /^\((garbage collector|idle|program)\)$/.test(callFrame.functionName);
    if (!isOfEngine) samples[isSimulator ? 'simulator' : 'own'] += hitCount;

    for (const id of children) count(byId.get(id), isSimulator);
  };
  count(nodes[0], false);

  return samples.own / (samples.own + samples.simulator);
}
