/** Before `recover` or `restore` empties etcd: the newest database that the control planes have is saved. */
import { IchorError } from '../../base/errors.ts';
import { saveNewestDatabase } from '../actions/save-database.ts';
import { confirmText } from '../consent/consent.ts';
import { hasEtcd } from '../facts/node-state.ts';
import { valueOf, type Observation } from '../facts/observation.ts';
import type { Run } from '../runner/operation.ts';

/** Control planes that have etcd data. One that is being wiped can no longer be read: a killed run has saved its database. */
export function survivorsIn({ nodes }: Observation): readonly string[] {
  return nodes
    .filter((node) => hasEtcd(node) && valueOf(node.facts.stage)?.stage !== 'resetting')
    .map(({ node }) => node);
}

/**
 * Throws unless the newest database is saved, or a person has given up each one that could not be. `saveSource` writes it where the
 * recovery will read it; without that it becomes a backup on this computer.
 */
export async function savePresent(
  { parts: { tools, snapshots }, request, signal }: Pick<Run, 'parts' | 'request' | 'signal'>,
  nodes: readonly string[],
  saveSource?: (chunks: AsyncIterable<Uint8Array>) => Promise<string>,
): Promise<void> {
  const saveCopy = async (chunks: AsyncIterable<Uint8Array>): Promise<string> => {
    if (snapshots === undefined) throw new IchorError('failed', 'there is no folder for snapshots');
    return snapshots.save(chunks, { isBeforeRecovery: true });
  };
  const save = saveSource ?? saveCopy;
  const newest = await saveNewestDatabase({ reach: tools.reach, nodes, save, signal }, (node, why) => {
    const message = `the etcd database of ${node} could not be saved (${why})`;
    if (saveSource !== undefined && nodes.length === 1)
      throw new IchorError('failed', message, {
        hint: 'Nothing was changed. Run this again, or name a snapshot that was saved before with `--snapshot`.',
      });
    if (!tools.confirmed.has(`skip:backup/${node}`))
      throw new IchorError('refused', message, {
        hint: `Nothing was changed. It may hold the newest data. To wipe it without a copy, add ${confirmText([`skip:backup/${node}`])}.`,
      });
  });
  if (newest === undefined) return;
  request.onNote?.(`The etcd database of ${newest.node} is saved as ${newest.path}.`);
  tools.noteSaved?.({ what: 'etcd backup', path: newest.path });
}
