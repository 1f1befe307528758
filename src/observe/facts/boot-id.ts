/** Identifies the current boot of a node: steps see by it that the node has rebooted. */
import { isContainer } from '../../catalog/platforms.ts';
import { readBootId, readStartTime } from '../../talos-api/resources/machine.ts';
import type { FactReaders } from './fact-reader.ts';
import { nodeIn, read, unread, valueOf, type NodeObservation, type Observation } from './observation.ts';

export const bootIdFact: FactReaders<'bootId'> = {
  async bootId({ node, session, mode, options }) {
    const id = await readBootId(session, { ...options, isSecure: mode === 'secure' });
    if (id === undefined) return unread('in maintenance this Talos does not tell it');
    if (node === undefined || !isContainer(node)) return read(id, 'boot id');
    // The kernel of the host goes on when a container restarts.
    const startedAt = await readStartTime(session, options);
    return startedAt === undefined ? unread('it is still starting') : read(`${id}@${startedAt}`, 'boot id, Versions');
  },
};

/** Whether the node is in another boot than right before this run made its call. An earlier reboot does not count. */
export function hasRebooted(node: NodeObservation, before: Observation | undefined): boolean {
  const earlier = before === undefined ? undefined : nodeIn(before, node.node);
  const was = earlier === undefined ? undefined : valueOf(earlier.facts.bootId);
  const is = valueOf(node.facts.bootId);
  return was !== undefined && is !== undefined && was !== is;
}
