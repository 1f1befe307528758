/** Tells who changes the same cluster at present: what is shown may be different a minute later. */
import type { Lifecycle } from '../../lifecycle/lifecycle.ts';
import type { IchorContext } from '../context.ts';
import { say } from '../output.ts';

export async function sayOtherRun(context: IchorContext, lifecycle: Pick<Lifecycle, 'otherRun'>): Promise<void> {
  const run = await lifecycle.otherRun(context.signal);
  if (run !== undefined) say(context, `Another run changes this cluster now: ${run}.`);
}
