/** Warns that another run is changing the cluster, so the output may soon be out of date. */
import type { Lifecycle } from '../../lifecycle/lifecycle.ts';
import type { IchorContext } from '../context.ts';

/** Empty if no other run is known. */
export async function concurrentRunLines(
  { signal }: IchorContext,
  lifecycle: Pick<Lifecycle, 'otherRun'>,
): Promise<readonly string[]> {
  const run = await lifecycle.otherRun(signal);

  return run === undefined ? [] : [`Another run is changing this cluster: ${run}.`];
}
