/** Warns that another run is changing the cluster, so the output may soon be out of date. */
import type { Lifecycle } from '../../lifecycle/lifecycle.ts';
import type { IchorContext } from '../context.ts';
import { say } from '../output.ts';

export async function warnOfConcurrentRun(
  context: IchorContext,
  lifecycle: Pick<Lifecycle, 'otherRun'>,
): Promise<void> {
  const run = await lifecycle.otherRun(context.signal);
  if (run !== undefined) say(context, `Another run is changing this cluster: ${run}.`);
}
