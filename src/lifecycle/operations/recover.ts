/**
 * Recovers etcd from a saved database. No node is wiped before that file is verified and the newest database that the nodes have is saved.
 * Only the file must outlive a run that was killed: once it exists, the same call continues from the current state of the nodes.
 */
import type { DatabaseFile, DatabaseLook } from '../../backup/database-file.ts';
import { IchorError } from '../../base/errors.ts';
import { timeText } from '../../backup/names.ts';
import type { Observation } from '../facts/observation.ts';
import { hasEtcd, isResetting, hiddenEtcdText, mayHideEtcd } from '../facts/node-state.ts';
import { planRecovery } from '../plan/recover.ts';
import type { Operation } from '../runner/operation.ts';

export function recover({ snapshot }: { readonly snapshot: DatabaseFile }): Operation<DatabaseLook | undefined> {
  return {
    command: 'ichor recover',
    // Only a new machine gets one. Any other recovery must not fail over a feature's secret or a patch.
    sends: 'configs-if-planned',
    withoutLease: 'runs',
    read: () => snapshot.look(),
    plan: (input, saved) => planRecovery(input, snapshot.path, saved?.kind === 'whole' ? saved.revision : undefined),
    note: ({ observation }, saved) => sourceOf(snapshot.path, saved, observation),
    snapshot,
    end: () => ({
      exit: 0,
      message: `etcd runs again, with the data of ${snapshot.path}`,
      hint: 'Keep that file until the cluster is complete: `ichor apply` brings back what is still missing.',
    }),
  };
}

/** Where the data comes from, in a sentence. Throws where there is none. */
function sourceOf(path: string, saved: DatabaseLook | undefined, observation: Observation): string {
  const survivors = observation.nodes.filter((seen) => hasEtcd(seen) && !isResetting(seen)).map(({ node }) => node);
  const hiding = observation.nodes.filter(mayHideEtcd).map(({ node }) => node);
  if (saved === undefined && survivors.length === 0 && hiding.length > 0)
    throw new IchorError('not-found', `${path} does not exist, and ${hiddenEtcdText(hiding)}`, {
      hint: `Give it its config with \`ichor apply --node ${hiding.join(',')}\`, and stop that when it waits for etcd. Then run this again.`,
    });
  const present = `The ${survivors.length === 1 ? '' : 'newest '}database of ${survivors.join(', ')}`;
  if (saved === undefined) {
    if (survivors.length > 0) return `${present} is saved as ${path} first.`;
    throw new IchorError('not-found', `${path} does not exist, and no control plane has etcd data to save`, {
      hint: 'Name a snapshot that was saved before. Without one you can only start an empty cluster: `ichor apply`.',
    });
  }
  refuseUnusable(path, saved);
  const age =
    saved.takenAt === undefined
      ? `last modified on ${timeText(saved.modifiedAt)} (the snapshot in it may be older)`
      : `saved on ${timeText(saved.takenAt)}`;
  const others =
    survivors.length === 0
      ? ''
      : ` ${present} is saved on this computer first; to recover from that one, name a file that does not exist.`;
  return `The data comes from ${path}, ${age}: what was written later is lost.${others}`;
}

function refuseUnusable(path: string, look: DatabaseLook): void {
  if (look.kind === 'whole') return;
  throw new IchorError('invalid-input', `${path} ${look.why}`, {
    hint: 'Nothing was changed. Name another snapshot. To use the database that a control plane still has, name a file that does not exist.',
  });
}
