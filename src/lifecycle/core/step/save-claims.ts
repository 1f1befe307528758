/** Backs up the PVCs that a run is about to erase, after their pods have stopped. */
import { posix } from 'node:path';
import type { VolumeBackup } from '../../../backup/volumes/port.ts';
import { IchorError, messageOf } from '../../../base/errors.ts';
import { monotonic, sleep } from '../../../base/system.ts';
import { podName } from '../../../kubernetes/drain/pods.ts';
import {
  listClaimUsers,
  listLocalPathClaims,
  type LocalPathClaim,
} from '../../../kubernetes/volumes/local-path-claims.ts';
import { readClaimFolder } from '../../../observe/facts/claim-folder.ts';
import { confirmText, type ConsentToken } from '../consent/consent.ts';
import { openNode } from './change-node.ts';
import type { StepContext } from './step-context.ts';
import type { Step, Texts } from './step.ts';
import { readBackupJob, runVolumeTask, serverOf } from './volume-task.ts';

const POLL_MS = 1_000;
/** This says how long a pod may outlast its grace period. */
const STOP_MARGIN_MS = 60_000;

/**
 * Returns the PVCs that a step backs up before it erases them, as NAMESPACE/NAME. `runner/claim-backups.ts` adds them
 * to a step of any kind.
 */
export function claimsSavedBy({ args }: Step): Texts {
  const { savesClaims } = args;

  return typeof savesClaims === 'object' ? savesClaims : [];
}

/** Returns the local-path PVCs that a step erases. */
export function claimsErasedBy({ args }: Step): Texts {
  const { erasesClaims } = args;

  return typeof erasesClaims === 'object' ? erasesClaims : [];
}

/** `first`: the run takes one before the wipe. A number is the time of the last one. `none` also holds if only another tool has one. */
export type ErasedBackup = 'first' | 'none' | 'unknown' | number;

export function erasedClaimsOf(step: Step): readonly { readonly claim: string; readonly backup: ErasedBackup }[] {
  const { erasedBackups } = step.args;

  return claimsErasedBy(step).map((claim, index) => {
    const text = typeof erasedBackups === 'object' ? erasedBackups[index] : undefined;
    return { claim, backup: text === 'first' || text === 'none' ? text : Number(text) || 'unknown' };
  });
}

export function isSavedFirst(step: Step, claim: string): boolean {
  return erasedClaimsOf(step).some((erased) => erased.claim === claim && erased.backup === 'first');
}

/** Says whether the run backs up all PVCs that a step erases. The result is `none` in a cluster without the feature. */
export function claimBackupOf({ args }: Step): 'all' | 'not-all' | 'none' {
  const { claimBackup } = args;

  return claimBackup === 'all' || claimBackup === 'not-all' ? claimBackup : 'none';
}

export function skipSaveToken(node: string): ConsentToken {
  return `skip:volume-backup/${node}`;
}

/** Throws if the backup cannot succeed. Call it before anything is stopped for it. */
export async function requireSavable(node: string, context: StepContext): Promise<void> {
  await listBackups(node, context);

  if ((await readBackupJob(serverOf(context), node, context.signal)) === undefined)
    throw unsavedError(node, 'volume-backup is not installed there yet (`ichor apply` installs it)');
}

/**
 * Stops the pods that use the PVCs, runs restic, and reads the new backups from the store with the password of this computer's file. Rejects
 * unless every folder with files is saved. `cordon` is called before a pod is stopped.
 */
export async function saveClaims(
  { node, claims, cordon }: { readonly node: string; readonly claims: Texts; readonly cordon: () => Promise<void> },
  context: StepContext,
): Promise<void> {
  const { signal, report } = context;
  const earlier = new Set((await listBackups(node, context)).map(({ id }) => id));
  await stopUsers({ node, claims, cordon }, context);

  const filled = await claimsWithFiles(node, claims, context);
  const empty = claims.filter((name) => !filled.some(({ claim }) => claim === name));
  if (empty.length > 0)
    report(`skipped the backup of ${empty.join(', ')}, because ${node} has no files to back up`, 'notice');
  if (filled.length === 0) return;

  const items = filled.map(({ path }) => [posix.basename(path), 'before-wipe'] as const);
  const why = await runVolumeTask({ node, task: 'save', items }, context);
  signal.throwIfAborted();
  if (why !== undefined) throw unsavedError(node, why);

  const fresh = (await listBackups(node, context)).filter(({ id }) => !earlier.has(id));
  const absent = filled.find(({ claim }) => !fresh.some((backup) => backup.claim === claim));
  if (absent !== undefined)
    throw unsavedError(node, `the new backup of ${absent.claim} is not in ${context.volumeBackups?.location}`);

  report(`backed up ${filled.map(({ claim }) => claim).join(', ')}`, 'notice');
}

function listBackups(node: string, { volumeBackups, signal }: StepContext): Promise<readonly VolumeBackup[]> {
  if (volumeBackups === undefined) throw unsavedError(node, 'the cluster file has no bucket for them');

  return volumeBackups.list(signal).catch((reason: unknown) => {
    signal.throwIfAborted();
    throw unsavedError(node, messageOf(reason), reason instanceof IchorError ? reason.hint : undefined);
  });
}

/** The pods would stop with the node anyway. One without a controller keeps running, since a failed backup must cost nothing. */
async function stopUsers(
  { node, claims, cordon }: Parameters<typeof saveClaims>[0],
  context: StepContext,
): Promise<void> {
  const { clock, signal, report } = context;
  const users = (await listClaimUsers(serverOf(context), claims, { signal })).filter((pod) => pod.node !== undefined);
  const stopping = users.filter(({ controller }) => controller !== undefined);

  for (const pod of users.filter((user) => !stopping.includes(user)))
    report(
      `warning: the pod ${podName(pod)} keeps running during the backup, because no controller would restart it`,
      'notice',
    );

  if (stopping.length === 0) return;

  await cordon();
  for (const { namespace, name, uid } of stopping)
    await serverOf(context).remove({ apiVersion: 'v1', plural: 'pods', namespace, name }, uid, { signal });

  const deadline = monotonic(clock) + Math.max(...stopping.map(({ graceMs }) => graceMs)) + STOP_MARGIN_MS;
  for (; ; await sleep(clock, POLL_MS, signal)) {
    const present = await listClaimUsers(serverOf(context), claims, { signal });
    const left = present.find(({ uid }) => stopping.some((pod) => pod.uid === uid));

    if (left === undefined) return;
    if (monotonic(clock) > deadline) throw unsavedError(node, `the pod ${podName(left)} does not stop`);
  }
}

/** A missing folder may only be hidden by a volume that is not mounted, so the pod is asked about it too. It fails in that case. */
async function claimsWithFiles(node: string, claims: Texts, context: StepContext): Promise<readonly LocalPathClaim[]> {
  const { signal } = context;
  const bound = (await listLocalPathClaims(serverOf(context), { signal })).filter(({ claim }) =>
    claims.includes(claim),
  );
  const open = await openNode(node, context);
  if (open === undefined) throw unsavedError(node, 'its Talos API is unreachable');

  const folders = await Promise.all(bound.map(({ path }) => readClaimFolder(open.session, path, open.options)));
  const filled = bound.filter((_, index) => folders[index]?.kind === 'files');
  const why = filled.length === 0 ? await runVolumeTask({ node, task: 'tidy' }, context) : undefined;
  if (why !== undefined) throw unsavedError(node, why);

  return filled;
}

function unsavedError(node: string, why: string, cure = 'Fix the cause, and run this again.'): IchorError {
  return new IchorError('failed', `the PVCs of ${node} could not be backed up: ${why}`, {
    hint: `Nothing was erased on ${node}. ${cure} To continue with the existing backups, add ${confirmText([skipSaveToken(node)])}.`,
  });
}
