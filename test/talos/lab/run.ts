/** One command of Ichor in the lab, which does the manual steps itself. */
import { machineOf } from '../cluster/site.ts';
import { followRun, type ManualTask, type Operator, type Run } from '../shared/run.ts';
import type { Backend, Machines } from './backend.ts';

export { hasEvents, type Outcome, type Run } from '../shared/run.ts';

export function startRun(
  backend: Backend,
  args: readonly string[],
  log: (line: string) => void,
  computer?: string,
): Run {
  const operator: Operator = {
    ichor: (words, onLine) => backend.ichor(words, onLine, computer),
    doByHand: (node, task) => doByHand(backend.machines, machineOf(node), task),
  };
  return followRun(operator, args, log);
}

export async function doByHand(machines: Machines, node: string, { action, wipe }: ManualTask): Promise<void> {
  if (wipe.length > 0)
    await machines.erase(
      node,
      (['STATE', 'EPHEMERAL'] as const).filter((name) => wipe.includes(name)),
    );
  else await machines.stop(node);
  if (action === 'restart') await machines.start(node);
}
