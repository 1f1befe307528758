/** Says which outages are planned: those of a run, and of a reboot that a node has announced. */
import type { PollResult } from './state.ts';

type Disruptions = Pick<PollResult, 'run' | 'rebooting'>;

export function isPlannedOutage({ run, rebooting = [] }: Disruptions, node: string): boolean {
  return rebooting.includes(node) || (run !== undefined && (run.nodes === 'any' || run.nodes.includes(node)));
}

/** True while a run is active, or a node is rebooting. */
export function isDisrupted({ run, rebooting = [] }: Disruptions): boolean {
  return run !== undefined || rebooting.length > 0;
}
