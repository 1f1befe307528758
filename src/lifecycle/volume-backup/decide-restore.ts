/** Chooses the files that a run brings back for a PVC that it loses: the newest of that very PVC. */
import { posix } from 'node:path';
import { historiesOf, parseHistoryMark, withoutAccepted } from '../../backup/volumes/histories.ts';
import type { VolumeBackup } from '../../backup/volumes/port.ts';
import { listLiveReplicas, readClaimUses, stoppableTitles } from '../../kubernetes/volumes/stopped-workloads.ts';
import type { DueRestore } from '../../kubernetes/volumes/volume-losses.ts';
import { nodeObjectName } from '../../observe/facts/kubernetes-nodes.ts';
import { serverOf } from '../core/step/volume-task.ts';
import type { ClaimLoss } from './find-losses.ts';
import { readFolder, type KnownClaims } from './known-claims.ts';
import type { LeftOut } from './left-out.ts';

export interface PlannedRestore extends DueRestore {
  readonly loss?: ClaimLoss;
  /** Those that can be held back. */
  readonly workloads?: readonly string[];
  /** An earlier run has erased the PVC, so this one may replace no file in it. */
  readonly keepsFiles?: boolean;
}

/** Empty for a PVC whose files have no backup, and get none. */
export async function decideRestore(
  loss: ClaimLoss,
  known: KnownClaims,
  endsCluster: boolean,
): Promise<readonly (PlannedRestore | LeftOut)[]> {
  const { claim, node, path, isSavedFirst, survives } = loss;
  const volume = known.bound?.find((one) => one.claim === claim)?.path;
  const directory = volume && posix.basename(volume);
  const histories = historiesOf(known.backups ?? [], claim).filter(({ isReplaced }) => !isReplaced);
  const after = Math.max(0, ...histories.map(({ newest }) => newest.takenAt));
  const due = { claim, after, isMoved: endsCluster, loss };
  if (survives) return [{ ...due, history: '' }];

  // A directory that cannot be read may have files, and the backup before the wipe then names their history.
  const folder = path === undefined ? undefined : await readFolder(node, path, known);
  const mayHaveFiles = folder === undefined ? isSavedFirst : folder.kind === 'files';
  const marked = folder?.kind === 'files' ? parseHistoryMark(folder.mark)?.history : undefined;
  const [latest] = withoutAccepted(histories.slice(0, 1), known.accepted, directory);
  const history = mayHaveFiles ? marked : latest?.id;

  const hasBackup = (isSavedFirst && mayHaveFiles) || histories.some(({ id }) => id === history);
  if (!hasBackup) return known.backups === undefined ? [{ claim, why: 'its backups cannot be listed' }] : [];

  // A deleted PVC of the same name has left its backups too.
  const isOwn = (backup: VolumeBackup): boolean => backup.history === history && backup.folder === directory;
  if (directory !== undefined && !mayHaveFiles && known.backups?.some(isOwn) !== true)
    return [{ claim, history, why: 'its only backups are of an earlier PVC of that name' }];

  const restore = { ...due, history: history ?? '' };
  if (known.bound === undefined) return [restore];

  const server = serverOf(known.tools);
  const options = { signal: known.signal };
  const uses = await readClaimUses(server, [claim], options);
  const [obstacle] = uses.flatMap((use) => use.obstacle ?? []);
  if (obstacle !== undefined) return [{ claim, history, why: obstacle.why }];

  const host = nodeObjectName(node, known.input.observation);
  const replicas = endsCluster ? [] : await listLiveReplicas(server, uses, options);
  const other = replicas.find(({ pod }) => pod.node !== host);
  if (other !== undefined) return [{ claim, history, why: `${other.title} has a live replica on another node` }];

  return [{ ...restore, workloads: stoppableTitles(uses) }];
}
