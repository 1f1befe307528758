/** Adds to a plan of `apply` or `rebuild` the restore of the PVCs that it loses, and of those that an interrupted run has lost. */
import { posix } from 'node:path';
import { timeText } from '../../backup/names.ts';
import { historiesOf, parseHistoryMark } from '../../backup/volumes/histories.ts';
import type { VolumeBackup } from '../../backup/volumes/port.ts';
import { groupBy } from '../../base/node-names.ts';
import { timeoutSignal } from '../../base/system.ts';
import { listLocalPathClaims, type LocalPathClaim } from '../../kubernetes/volumes/local-path-claims.ts';
import { listLiveReplicas, readClaimUses, stoppableTitles } from '../../kubernetes/volumes/stopped-workloads.ts';
import { readClaimFolder, type ClaimFolder } from '../../observe/facts/claim-folder.ts';
import { nodeObjectName } from '../../observe/facts/kubernetes-nodes.ts';
import { valueOf, nodeIn } from '../../observe/facts/observation.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { SKIP_RESTORE } from '../core/consent/consent.ts';
import { whyNoLease } from '../core/engine/run-lease.ts';
import { withoutSteps, type Plan } from '../core/plan/plan.ts';
import { resumeGitOps } from '../core/precautions/resume-gitops.ts';
import { startStopped } from '../core/precautions/start-workloads.ts';
import { readFact, unreadVolumes, erasesCluster } from '../core/runner/claim-backups.ts';
import type { RunDeps } from '../core/runner/operation.ts';
import { openNode } from '../core/step/change-node.ts';
import { nodeOfHost } from '../core/step/claim-places.ts';
import { draftOf, type PlanInput } from '../core/step/draft.ts';
import { criticalPathMs } from '../core/step/estimates.ts';
import { traitsOf } from '../core/step/step-kind.ts';
import type { Step } from '../core/step/step.ts';
import { serverOf } from '../core/step/volume-task.ts';
import { backupFor, hasOwnRestores, readDueRestores, type DueRestore } from './due-restores.ts';
import { lossesOf, lossesWithoutApi, mayLoseClaims, type ClaimLoss } from './find-losses.ts';
import { leftOutText, type LeftOut } from './left-out.ts';
import { holdWorkloads, restoreLost } from './steps/run-restores.ts';

const LIST_TIMEOUT_MS = 60_000;

interface Known {
  readonly deps: RunDeps;
  readonly input: PlanInput;
  readonly signal: AbortSignal;
  /** Undefined if they cannot be listed. */
  readonly backups: readonly VolumeBackup[] | undefined;
  /** Undefined while Kubernetes does not answer. */
  readonly bound: readonly LocalPathClaim[] | undefined;
  readonly endsCluster: boolean;
}

interface PlannedRestore extends DueRestore {
  readonly loss?: ClaimLoss;
  /** Those that can be held back. */
  readonly workloads?: readonly string[];
}

/** A plan that loses nothing costs no call to the cluster or the store. */
export async function withRestores(deps: RunDeps, plan: Plan, signal: AbortSignal, input: PlanInput): Promise<Plan> {
  const { volumeBackups } = deps.tools;
  if (volumeBackups === undefined || input.confirmed?.has(SKIP_RESTORE)) return plan;

  const noted = await readDueRestores(deps);
  const losing = plan.steps.filter((step) => mayLoseClaims(step, input));
  if (noted.length + losing.length === 0) return plan;

  const [backups, claims] = await Promise.all([
    unlessFailed(() => volumeBackups.list(timeoutSignal(LIST_TIMEOUT_MS, signal)), signal),
    readFact(async () => listLocalPathClaims(serverOf(deps.tools), { signal }), signal),
  ]);
  const bound = valueOf(claims);
  const endsCluster = plan.steps.some((step) => erasesCluster(step, input));
  const known = { deps, input, signal, backups, bound, endsCluster };

  const earlier = (await Promise.all(noted.map((restore) => unlessSound(restore, known)))).flat();
  const losses = bound
    ? losing.flatMap((step) => lossesOf(step, bound, input))
    : lossesWithoutApi(losing, backups ?? [], input);

  // A PVC that is lost twice gets the files that it had first.
  const fresh = [...groupBy(losses, ({ claim }) => claim).values()]
    .map(([first]) => first)
    .filter(({ claim }) => !earlier.some((restore) => restore.claim === claim && !('why' in restore)));
  const decisions = [...earlier, ...(await Promise.all(fresh.map((loss) => decide(loss, known)))).flat()];

  const restores = decisions.flatMap((decision) => ('why' in decision ? [] : decision));
  const isReported = plan.findings.some(({ rule }) => rule === 'volumes-unread');
  const unread = isReported || losing.length === 0 ? [] : unreadVolumes(claims, input);
  const findings = [
    ...plan.findings,
    ...unread,
    ...decisions.flatMap((decision) => ('why' in decision ? warnOf(decision) : [])),
  ];
  if (restores.length === 0) return { ...plan, findings };

  const steps = withRestoreSteps(plan.steps, restores, known);
  return { ...plan, steps, findings, estimateMs: criticalPathMs(steps) };
}

async function unlessFailed<T>(task: () => Promise<T>, signal: AbortSignal): Promise<T | undefined> {
  try {
    return await task();
  } catch {
    signal.throwIfAborted();
    return undefined;
  }
}

/** The run that noted the restore may have stopped before its wipe. Only that run may replace files that were written since. */
async function unlessSound(restore: DueRestore, known: Known): Promise<readonly (DueRestore | LeftOut)[]> {
  const backup = known.backups && backupFor(restore, known.backups);
  if (backup === undefined) return known.backups === undefined ? [restore] : [];

  const { host, path = '' } = known.bound?.find(({ claim }) => claim === restore.claim) ?? {};
  const node = host && nodeOfHost(host, known.input);
  const folder = node === undefined ? undefined : await readFolder(node, path, known);

  if (folder?.kind !== 'files') return [restore];
  if (parseHistoryMark(folder.mark)?.history === backup.history) return [];
  if (hasOwnRestores(known.deps)) return [restore];

  const why = 'an interrupted run was to restore it, but it has new files by now';
  return [{ claim: restore.claim, history: backup.history, why }];
}

async function readFolder(node: string, path: string, known: Known): Promise<ClaimFolder | undefined> {
  const { deps, input, signal } = known;
  if (nodeIn(input.observation, node)?.reached.kind !== 'secure') return undefined;

  return unlessFailed(async () => {
    const open = await openNode(node, { ...deps.tools, signal });
    return open && readClaimFolder(open.session, path, open.options);
  }, signal);
}

/** Empty for a PVC whose files have no backup, and get none. */
async function decide(loss: ClaimLoss, known: Known): Promise<readonly (PlannedRestore | LeftOut)[]> {
  const { claim, node, path, isSavedFirst } = loss;
  const folder = path === undefined ? undefined : await readFolder(node, path, known);
  const histories = historiesOf(known.backups ?? [], claim).filter(({ isReplaced }) => !isReplaced);

  const history = folder?.kind === 'files' ? parseHistoryMark(folder.mark)?.history : histories[0]?.id;
  const hasBackup = (isSavedFirst && folder?.kind === 'files') || histories.some(({ id }) => id === history);
  if (!hasBackup) return known.backups === undefined ? [{ claim, why: 'its backups cannot be listed' }] : [];

  // A deleted PVC of the same name has left its backups too.
  const volume = known.bound?.find((one) => one.claim === claim)?.path;
  const isOwn = (backup: VolumeBackup): boolean =>
    backup.history === history && backup.folder === posix.basename(volume ?? '');
  if (volume !== undefined && folder?.kind !== 'files' && known.backups?.some(isOwn) !== true)
    return [{ claim, history, why: 'its only backups are of an earlier PVC of that name' }];

  const after = Math.max(0, ...histories.map(({ newest }) => newest.takenAt));
  const restore = { claim, history: history ?? '', after, loss };
  if (known.bound === undefined) return [restore];

  const server = serverOf(known.deps.tools);
  const options = { signal: known.signal };
  const uses = await readClaimUses(server, [claim], options);
  const [obstacle] = uses.flatMap((use) => use.obstacle ?? []);
  if (obstacle !== undefined) return [{ claim, history, why: obstacle.why }];

  const host = nodeObjectName(node, known.input.observation);
  const replicas = known.endsCluster ? [] : await listLiveReplicas(server, uses, options);
  const other = replicas.find(({ pod }) => pod.node !== host);
  if (other !== undefined) return [{ claim, history, why: `${other.title} has a live replica on another node` }];

  return [{ ...restore, workloads: stoppableTitles(uses) }];
}

function warnOf(leftOut: LeftOut): Finding {
  return { ...byRule('volume-restore-left-to-you'), ...leftOutText(leftOut) };
}

function withRestoreSteps(
  planned: readonly Step[],
  restores: readonly PlannedRestore[],
  { input, backups = [], endsCluster }: Known,
): readonly Step[] {
  // The restore itself starts what an earlier round has held back.
  let steps = withoutSteps(planned, ({ kind }) => kind !== startStopped.kind && kind !== resumeGitOps.kind);

  // The install of an add-on may wait for a sync, which a paused GitOps never makes.
  const canHold =
    !endsCluster && whyNoLease(input.observation) === undefined && !steps.some((step) => traitsOf(step).addon);
  for (const [id, own] of groupBy(canHold ? restores : [], ({ loss }) => loss?.step.id))
    steps = withHold(steps, id, [...new Set(own.flatMap(({ workloads = [] }) => workloads))], input);

  const timeOf = (restore: PlannedRestore): string => {
    const backup = restore.loss?.isSavedFirst === true ? undefined : backupFor(restore, backups);
    return backup === undefined ? 'its last backup' : timeText(backup.takenAt);
  };
  const restore = restoreLost.make(draftOf(input), {
    args: {
      claims: restores.map(({ claim }) => claim),
      histories: restores.map(({ history }) => history),
      afters: restores.map(({ after }) => String(after)),
      times: restores.map(timeOf),
    },
    because: 'the run loses the files of these PVCs, or an interrupted one has',
    impact: 'live',
    waitsFor: steps.map(({ id }) => id),
    waitingFor: 'the restore of the PVCs',
    estimateMs: 60_000,
  });

  return [...steps, restore];
}

/** The workloads run until the step that loses their PVCs is next. */
function withHold(
  steps: readonly Step[],
  id: string | undefined,
  workloads: readonly string[],
  input: PlanInput,
): readonly Step[] {
  if (workloads.length === 0) return steps;

  return steps.flatMap((step) => {
    if (step.id !== id) return step;

    const hold = holdWorkloads.make(draftOf(input), {
      item: id,
      args: { workloads },
      because: 'they would start without their files',
      impact: 'live',
      waitsFor: step.waitsFor,
      waitingFor: 'the workloads to be scaled down',
      estimateMs: 2_000,
    });

    return [hold, { ...step, waitsFor: [...step.waitsFor, hold.id] }];
  });
}
