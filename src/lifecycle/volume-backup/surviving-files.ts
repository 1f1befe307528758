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
import { lastFilesOf, type LeftDirectory } from './last-directory.ts';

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

    const left = valueOf(await readFact(() => readDirectories(node, () => true, known), known.signal)) ?? [];
    return left
      .filter(({ hasFiles, mark }) => hasFiles && mark === undefined)
      .map(({ folder }) => ({ claim: claimOf(folder), node, step, isSavedFirst: false, survives: true }))
      .filter(({ claim }) => coverageOf(cluster, node, { claim, path: '' }) !== 'excluded');
  });

  return (await Promise.all(found)).flat();
}

function claimOf(folder: string): string {
  return folder.replace(CLAIM_FOLDER, '$1/$2');
}

type Access = Pick<KnownClaims, 'tools' | 'input' | 'signal'>;

/** Undefined if the node does not answer. */
async function readDirectories(
  node: string,
  isWanted: (folder: string) => boolean,
  { tools, input, signal }: Access,
): Promise<readonly LeftDirectory[] | undefined> {
  const volume = backedUpNode(input.cluster, node)?.folder;
  if (volume === undefined) return [];

  const open = await openNode(node, { ...tools, signal });
  if (open === undefined) return undefined;

  const directories: LeftDirectory[] = [];
  for (const { path, modifiedMs } of (await open.session.listFiles(volume, open.options)) ?? []) {
    const folder = posix.basename(path);
    if (!CLAIM_FOLDER.test(folder) || !isWanted(folder)) continue;

    const found = await readClaimFolder(open.session, path, open.options);
    const mark = found.kind === 'files' ? parseHistoryMark(found.mark) : undefined;
    directories.push({ node, folder, modifiedMs, mark, hasFiles: found.kind === 'files' });
  }

  return directories;
}

/**
 * Backs up the files that PVCs of the former cluster have left on the disks. Resolves with each restore, which then names their history, or
 * with the reason why it is left out. Rejects if Kubernetes or a node cannot be read.
 */
export async function saveSurvivingFiles(
  { parts: { tools, emit }, input, signal }: Run,
  due: readonly DueRestore[],
  backups: readonly VolumeBackup[],
): Promise<readonly (DueRestore | LeftOut)[]> {
  // The backup before this run's wipe has the PVC's last files for certain.
  const isOpen = (restore: DueRestore): boolean => {
    const backup = backupFor(restore, backups);
    return restore.isMoved && !(backup?.occasion === 'before-wipe' && backup.takenAt > restore.after);
  };
  const open = new Set(due.filter(isOpen).map(({ claim }) => claim));
  if (open.size === 0) return due;

  const access = { tools, input, signal };
  const bound = new Set(
    (await listLocalPathClaims(serverOf(tools), { signal })).map(({ path }) => posix.basename(path)),
  );
  const isLeft = (folder: string): boolean => open.has(claimOf(folder)) && !bound.has(folder);
  const byNode = new Map<string, readonly LeftDirectory[] | undefined>();
  for (const { name } of input.cluster.nodes) byNode.set(name, await readDirectories(name, isLeft, access));

  const save = async (restore: DueRestore): Promise<DueRestore | LeftOut> => {
    const { claim } = restore;
    const backup = backupFor(restore, backups);
    const leftOut = (why: string): LeftOut => ({ claim, history: backup?.history, why, staysDue: true });
    if (backup !== undefined && byNode.has(backup.node) && byNode.get(backup.node) === undefined)
      return leftOut(`newer files may still be on ${backup.node}, which does not answer`);

    const own = [...byNode.values()].flatMap((all = []) => all.filter(({ folder }) => claimOf(folder) === claim));
    const last = lastFilesOf(own, backup);
    if (last.kind !== 'on-disk') return last.kind === 'unknown' ? { claim, why: last.why } : restore;

    const { node, folder } = last.directory;
    emit({ kind: 'step-progress', message: `backing up the files of ${claim} that are still on ${node}` });
    const why = await runVolumeTask({ node, task: 'save', items: [[folder, 'before-wipe']] }, { ...tools, signal });
    if (why !== undefined) return leftOut(`its newest files are still on ${node}, and could not be backed up (${why})`);

    const [saved] = (await readDirectories(node, (name) => name === folder, access)) ?? [];
    return saved?.mark ? { ...restore, history: saved.mark.history } : leftOut(`${node} no longer shows its files`);
  };

  const results: (DueRestore | LeftOut)[] = [];
  for (const restore of due) results.push(open.has(restore.claim) ? await save(restore) : restore);

  return results;
}
