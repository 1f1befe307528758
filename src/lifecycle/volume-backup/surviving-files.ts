/** Backs up the folders that have outlived their PVCs, as on a data disk that a rebuild keeps. They are newer than the last nightly backup. */
import { posix } from 'node:path';
import { parseHistoryMark } from '../../backup/volumes/histories.ts';
import type { VolumeBackup } from '../../backup/volumes/port.ts';
import { listLocalPathClaims } from '../../kubernetes/volumes/local-path-claims.ts';
import { readClaimFolder } from '../../observe/facts/claim-folder.ts';
import { backedUpNode } from '../../spec/volume-backup.ts';
import type { Run } from '../core/runner/operation.ts';
import { openNode } from '../core/step/change-node.ts';
import { runVolumeTask, serverOf } from '../core/step/volume-task.ts';
import type { LeftOut } from './left-out.ts';

/**
 * `chosen` are the backups that the run would restore. Resolves with the PVCs that it must leave out, because their newer files may still be
 * on a disk and could not be saved. Rejects if Kubernetes or a node cannot be read.
 */
export async function saveSurvivingFiles(run: Run, chosen: readonly VolumeBackup[]): Promise<readonly LeftOut[]> {
  const { parts, signal } = run;
  const bound = await listLocalPathClaims(serverOf(parts.tools), { signal });
  const orphans = chosen.filter(({ folder }) => !bound.some(({ path }) => posix.basename(path) === folder));
  const leftOut: LeftOut[] = [];

  for (const backup of orphans) {
    const why = await saveIfPresent(run, backup);
    if (why !== undefined) leftOut.push({ claim: backup.claim, history: backup.history, why });
  }

  return leftOut;
}

async function saveIfPresent({ parts, input, signal }: Run, backup: VolumeBackup): Promise<string | undefined> {
  const { claim, node, folder, history } = backup;
  const volume = backedUpNode(input.cluster, node)?.folder;
  if (volume === undefined) return undefined;

  const tools = { ...parts.tools, signal };
  const open = await openNode(node, tools);
  if (open === undefined) return `newer files may still be on ${node}, which does not answer`;

  const found = await readClaimFolder(open.session, posix.join(volume, folder), open.options);
  if (found.kind !== 'files' || parseHistoryMark(found.mark)?.history !== history) return undefined;

  parts.emit({ kind: 'step-progress', message: `backing up the files of ${claim} that are still on ${node}` });
  const why = await runVolumeTask({ node, task: 'save', items: [[folder, 'before-wipe']] }, tools);

  return why && `its newest files are still on ${node}, and could not be backed up (${why})`;
}
