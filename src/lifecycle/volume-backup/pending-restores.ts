/** Decides what a run does with the restores that an interrupted one has left. */
import { posix } from 'node:path';
import { historiesOf, parseHistoryMark } from '../../backup/volumes/histories.ts';
import type { VolumeBackup } from '../../backup/volumes/port.ts';
import type { DueRestore } from '../../kubernetes/volumes/volume-losses.ts';
import type { ClaimFolder } from '../../observe/facts/claim-folder.ts';
import { nodeIn, valueOf } from '../../observe/facts/observation.ts';
import { deadVolumeAt } from '../../observe/facts/working-volumes.ts';
import type { Plan } from '../core/plan/plan.ts';
import { nodeOfHost } from '../core/step/claim-places.ts';
import type { PlanInput } from '../core/step/draft.ts';
import { traitsOf } from '../core/step/step-kind.ts';
import { backupFor } from './due-restores.ts';
import { lastBackupsInUse } from './find-losses.ts';
import { readFolder, type KnownClaims } from './known-claims.ts';

/** The state of a PVC whose restore is pending. */
export type PendingState =
  /** It has those files, or the restore no longer applies to it. */
  | { readonly kind: 'settled' }
  /** It has no directory, so nothing has been written to it. */
  | { readonly kind: 'unplaced' }
  | { readonly kind: 'empty' }
  | { readonly kind: 'has-new-files'; readonly node: string }
  /** The plan's other steps may bring back what could not be read. */
  | { readonly kind: 'unread'; readonly why: string }
  | { readonly kind: 'blocked'; readonly why: string };

export async function readPendingState(restore: DueRestore, plan: Plan, known: KnownClaims): Promise<PendingState> {
  const { input, backups, bound } = known;
  if (backups === undefined) return { kind: 'blocked', why: 'its backups cannot be listed' };

  const backup = backupFor(restore, backups);
  if (backup === undefined && !restore.isMoved) return { kind: 'settled' };
  if (plan.steps.some((step) => traitsOf(step).startsEtcd === 'empty')) return { kind: 'unplaced' };
  if (bound === undefined) return { kind: 'unread', why: 'the PVCs cannot be read' };

  // Within one cluster, another directory belongs to a later PVC of that name.
  const volume = bound.find(({ claim }) => claim === restore.claim);
  if (volume === undefined) return { kind: restore.isMoved ? 'unplaced' : 'settled' };
  if (!restore.isMoved && posix.basename(volume.path) !== backup?.folder) return { kind: 'settled' };

  const node = nodeOfHost(volume.host, input);
  if (node === undefined) return { kind: 'settled' };

  const dead = deadVolumeAt(volume.path, nodeIn(input.observation, node)?.facts);
  if (dead !== undefined) return { kind: 'unread', why: `the volume ${dead} on ${node} does not work` };

  const folder = await readFolder(node, volume.path, known);
  if (folder === undefined) return { kind: 'unread', why: `its directory on ${node} cannot be read` };
  if (backup !== undefined && isSettled(backup, folder, backups)) return { kind: 'settled' };

  return folder.kind === 'files' ? { kind: 'has-new-files', node } : { kind: 'empty' };
}

function isSettled(backup: VolumeBackup, folder: ClaimFolder, backups: readonly VolumeBackup[]): boolean {
  // The PVC has had newer files since, and has lost those too. Which of them it gets is for the user to say.
  if (folder.kind !== 'files')
    return historiesOf(backups, backup.claim).find(({ isReplaced }) => !isReplaced)?.id !== backup.history;

  const mark = parseHistoryMark(folder.mark);
  return mark?.history === backup.history || (mark?.isRestored === true && mark.since > backup.since);
}

/** Holds from the end of a rebuild's wipes until its marks are removed. */
export function isRebuildUnfinished({ steps }: Plan, { observation }: PlanInput): boolean {
  return (
    observation.nodes.some(({ facts }) => valueOf(facts.config)?.rebuiltFor === 'cluster') ||
    steps.some((step) => traitsOf(step).continuesRebuild === true)
  );
}

/** Until the new cluster has the record, the backups from before it was created say what a rebuild has erased. */
export function erasedByRebuild(
  backups: readonly VolumeBackup[],
  bornAt: number,
  input: PlanInput,
): readonly DueRestore[] {
  const former = backups.filter(({ since }) => since < bornAt);

  return lastBackupsInUse(former, input).map(({ claim, history, takenAt }) => ({
    claim,
    history,
    after: takenAt,
    isMoved: true,
  }));
}
