/** Collects the problems that a node reports. Waits, `ichor status` and `ichor services` all take their causes from here. */
import type { CallOptions, TalosNodeSession } from '../../talos-api/port.ts';
import { readEtcdProblems } from './etcd.ts';
import { readDiagnostics, readLabelProblems, readTimeProblems, readVolumeProblems } from './machine.ts';
import type { NodeProblem, ProblemReader } from './problem.ts';
import { readPullProblems, readServiceProblems } from './services.ts';
import { readPodProblems } from './static-pods.ts';

/** Listed in boot order, since an earlier problem can cause later problems. */
const READERS: readonly ProblemReader[] = [
  readVolumeProblems,
  readTimeProblems,
  readPullProblems,
  readServiceProblems,
  readEtcdProblems,
  readPodProblems,
  readDiagnostics,
  readLabelProblems,
];

/** The node must be configured. Rejects if it does not answer. */
export async function readNodeProblems(
  session: TalosNodeSession,
  options: CallOptions,
): Promise<readonly NodeProblem[]> {
  const source = { session, options, services: await session.serviceList(options) };
  return (await Promise.all(READERS.map((reader) => reader(source)))).flat();
}
