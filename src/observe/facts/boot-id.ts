/** Identifies a node's current boot, so that steps can detect a reboot. */
import { isContainer } from '../../catalog/platforms.ts';
import { readBootId, readStartTime } from '../../talos-api/resources/machine.ts';
import type { FactReaders } from './fact-reader.ts';
import { nodeIn, read, unread, valueOf, type NodeObservation, type Observation } from './observation.ts';

export const bootIdFact: FactReaders<'bootId'> = {
  async bootId({ node, session, mode, options }) {
    const id = await readBootId(session, { ...options, isSecure: mode === 'secure' });
    if (id === undefined) return unread('this Talos version reports no boot id in maintenance mode');
    if (node === undefined || !isContainer(node)) return read(id, 'boot id');
    // The host kernel's boot id does not change when a container restarts, so add the start time.
    const startedAt = await readStartTime(session, options);
    return startedAt === undefined ? unread('it is still starting') : read(`${id}@${startedAt}`, 'boot id, Versions');
  },
};

/** Returns whether the node has rebooted since `before`, the observation taken just before this run's call. */
export function hasRebooted(node: NodeObservation, before: Observation | undefined): boolean {
  const earlier = before === undefined ? undefined : nodeIn(before, node.node);
  const was = earlier === undefined ? undefined : valueOf(earlier.facts.bootId);
  const is = valueOf(node.facts.bootId);
  return was !== undefined && is !== undefined && was !== is;
}
