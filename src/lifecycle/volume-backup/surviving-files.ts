/** Finds and backs up the folders that outlive their PVCs, as on a data disk that a rebuild keeps. They are newer than the last nightly backup. */
import { posix } from 'node:path';
import { parseHistoryMark } from '../../backup/volumes/histories.ts';
import type { VolumeBackup } from '../../backup/volumes/port.ts';
import { listLocalPathClaims } from '../../kubernetes/volumes/local-path-claims.ts';
import type { DueRestore } from '../../kubernetes/volumes/volume-losses.ts';
import { readClaimFolder } from '../../observe/facts/claim-folder.ts';
import { nodeIn, valueOf } from '../../observe/facts/observation.ts';
import { backedUpNode, coverageOf } from '../../spec/volume-backup.ts';
import { erasesCluster, readFact } from '../core/runner/claim-backups.ts';
import type { Run } from '../core/runner/operation.ts';
import { openNode } from '../core/step/change-node.ts';
import type { PlanInput } from '../core/step/draft.ts';
import type { Step } from '../core/step/step.ts';
import { wipedPathMatcher } from '../core/step/volume-paths.ts';
import { runVolumeTask, serverOf } from '../core/step/volume-task.ts';
import { backupFor } from './due-restores.ts';
import type { ClaimLoss } from './find-losses.ts';
import type { KnownClaims } from './known-claims.ts';
import type { LeftOut } from './left-out.ts';

/** local-path names a folder `VOLUME_NAMESPACE_NAME`. */
const CLAIM_FOLDER = /^pvc-[a-z0-9-]+_([a-z0-9-]+)_([a-z0-9.-]+)$/;

/**
 * Without Kubernetes, only the disks show the PVCs that were created since the last backup. Resolves with those whose files stay on their
 * disk although these steps end the cluster.
 */
export async function findUnsavedSurvivors(
  steps: readonly Step[],
  known: KnownClaims,
  input: PlanInput,
): Promise<readonly ClaimLoss[]> {
  const { cluster, observation } = input;
  const step = steps.find((candidate) => erasesCluster(candidate, input));
  if (step === undefined) return [];

  const found = cluster.nodes.map(async ({ name: node }) => {
    const { folder: volume } = backedUpNode(cluster, node) ?? {};
    const seen = nodeIn(observation, node);
    if (volume === undefined || seen?.reached.kind !== 'secure') return [];
    if (steps.some((one) => one.node === node && wipedPathMatcher(one, seen.facts)(volume))) return [];

    const unsaved = valueOf(await readFact(() => listUnsavedFolders(node, volume, known), known.signal)) ?? [];
    return unsaved
      .map((survivor) => ({
        claim: survivor.replace(CLAIM_FOLDER, '$1/$2'),
        node,
        step,
        isSavedFirst: false,
        survivor,
      }))
      .filter(({ claim }) => coverageOf(cluster, node, { claim, path: '' }) !== 'excluded');
  });

  return (await Promise.all(found)).flat();
}

/** A folder gets its mark with its first backup. */
async function listUnsavedFolders(node: string, volume: string, known: KnownClaims): Promise<readonly string[]> {
  const open = await openNode(node, { ...known.tools, signal: known.signal });
  if (open === undefined) return [];

  const entries = (await open.session.listFiles(volume, open.options)) ?? [];
  const names = entries.map(({ path }) => posix.basename(path)).filter((name) => CLAIM_FOLDER.test(name));
  const unsaved: string[] = [];

  for (const name of names) {
    const folder = await readClaimFolder(open.session, posix.join(volume, name), open.options);
    if (folder.kind === 'files' && parseHistoryMark(folder.mark) === undefined) unsaved.push(name);
  }

  return unsaved;
}

/**
 * Resolves with the PVCs that the run must leave out, because their newer files may still be on a disk and could not be saved. Rejects if
 * Kubernetes or a node cannot be read.
 */
export async function saveSurvivingFiles(
  run: Run,
  due: readonly DueRestore[],
  backups: readonly VolumeBackup[],
): Promise<readonly LeftOut[]> {
  const { parts, signal } = run;
  const bound = await listLocalPathClaims(serverOf(parts.tools), { signal });
  const leftOut: LeftOut[] = [];

  for (const restore of due) {
    const { claim, survivor } = restore;
    const unsaved = { node: posix.dirname(survivor), folder: posix.basename(survivor), history: undefined };
    const place = backupFor(restore, backups) ?? (survivor === '' ? undefined : unsaved);
    if (place === undefined || bound.some(({ path }) => posix.basename(path) === place.folder)) continue;

    const why = await saveIfPresent(run, { ...place, claim });
    if (why !== undefined) leftOut.push({ claim, history: place.history, why, staysDue: true });
  }

  return leftOut;
}

type FormerPlace = Pick<VolumeBackup, 'claim' | 'node' | 'folder'> & { readonly history: string | undefined };

async function saveIfPresent({ parts, input, signal }: Run, place: FormerPlace): Promise<string | undefined> {
  const { claim, node, folder, history } = place;
  const volume = backedUpNode(input.cluster, node)?.folder;
  if (volume === undefined) return undefined;

  const tools = { ...parts.tools, signal };
  const open = await openNode(node, tools);
  if (open === undefined) return `newer files may still be on ${node}, which does not answer`;

  const found = await readClaimFolder(open.session, posix.join(volume, folder), open.options);
  if (found.kind !== 'files' || (history !== undefined && parseHistoryMark(found.mark)?.history !== history))
    return undefined;

  parts.emit({ kind: 'step-progress', message: `backing up the files of ${claim} that are still on ${node}` });
  const why = await runVolumeTask({ node, task: 'save', items: [[folder, 'before-wipe']] }, tools);

  return why && `its newest files are still on ${node}, and could not be backed up (${why})`;
}
