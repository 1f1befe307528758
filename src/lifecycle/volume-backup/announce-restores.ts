/** Adds to a plan of `apply` or `rebuild` the restore of the PVCs that it loses, and of those that an interrupted run has lost. */
import { groupBy } from '../../base/node-names.ts';
import { timeoutSignal } from '../../base/system.ts';
import { listLocalPathClaims } from '../../kubernetes/volumes/local-path-claims.ts';
import { NO_LOSSES, readVolumeLosses, type DueRestore } from '../../kubernetes/volumes/volume-losses.ts';
import { valueOf } from '../../observe/facts/observation.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { dataLoss, SKIP_RESTORE } from '../core/consent/consent.ts';
import type { Plan } from '../core/plan/plan.ts';
import { erasesCluster, readFact, unreadVolumes } from '../core/runner/claim-backups.ts';
import type { RunDeps } from '../core/runner/operation.ts';
import { draftOf, requestConsent, type Draft, type PlanInput } from '../core/step/draft.ts';
import { criticalPathMs } from '../core/step/estimates.ts';
import { traitsOf } from '../core/step/step-kind.ts';
import type { Step } from '../core/step/step.ts';
import { serverOf } from '../core/step/volume-task.ts';
import { findUnacceptedLosses } from './accept-losses.ts';
import { withAcceptStep, withRestoreSteps } from './announcing-steps.ts';
import { decideRestore, type PlannedRestore } from './decide-restore.ts';
import { backupFor, memoryOf, readLocalNote } from './due-restores.ts';
import { lossesOf, lossesWithoutApi, mayLoseClaims, type ClaimLoss } from './find-losses.ts';
import type { KnownClaims } from './known-claims.ts';
import { HAS_NEW_FILES, leftOutText, type LeftOut } from './left-out.ts';
import { erasedByRebuild, isRebuildUnfinished, readPendingState } from './pending-restores.ts';
import { findUnsavedSurvivors } from './surviving-files.ts';

const LIST_TIMEOUT_MS = 60_000;

interface Situation extends KnownClaims {
  readonly deps: RunDeps;
  readonly input: PlanInput;
  readonly plan: Plan;
  /** The PVCs that this plan loses. */
  readonly losses: readonly ClaimLoss[];
  /** The restores that earlier runs have left. */
  readonly pending: readonly DueRestore[];
}

/** A plan that loses nothing, in a cluster without pending restores, costs one request. */
export async function withRestores(deps: RunDeps, plan: Plan, signal: AbortSignal, input: PlanInput): Promise<Plan> {
  const { tools } = deps;
  const { volumeBackups } = tools;
  const memory = memoryOf(deps);
  const losing = plan.steps.filter((step) => mayLoseClaims(step, input));
  if (volumeBackups === undefined || (memory.isOver && losing.length === 0)) return plan;

  const isApiUp = input.observation.kubernetes.kind === 'read';
  const record = await readFact(
    async () => (isApiUp ? readVolumeLosses(serverOf(tools), { signal }) : undefined),
    signal,
  );
  const stored = valueOf(record) ?? NO_LOSSES;
  memory.accepted = valueOf(record)?.accepted.length ? stored.accepted : memory.accepted;
  memory.record = isApiUp && record.kind === 'read' ? { stored, waiting: [] } : undefined;

  const noted = await readLocalNote(deps);
  const isSkipped = input.confirmed?.has(SKIP_RESTORE) === true;
  const isDerived = valueOf(record) === undefined && memory.own.length === 0 && isRebuildUnfinished(plan, input);
  const unreadRecord = record.kind === 'unread' ? [warnOfUnreadRecord(record.why)] : [];
  if (!isSkipped && !isDerived && [losing, stored.due, memory.own, noted].every(({ length }) => length === 0))
    return { ...plan, findings: [...plan.findings, ...unreadRecord] };

  const [listed, claims] = await Promise.all([
    readFact(() => volumeBackups.list(timeoutSignal(LIST_TIMEOUT_MS, signal)), signal),
    readFact(async () => listLocalPathClaims(serverOf(tools), { signal }), signal),
  ]);
  const known = { tools, input, signal, backups: valueOf(listed), bound: valueOf(claims), accepted: stored.accepted };
  const losses = await readLosses(losing, known, input);
  const pending = isDerived ? erasedByRebuild(known.backups ?? [], await readBirth(known), input) : stored.due;

  const isReported = plan.findings.some(({ rule }) => rule === 'volumes-unread');
  const unread = isReported || losing.length === 0 ? [] : unreadVolumes(claims, input);
  const warned = { ...plan, findings: [...plan.findings, ...unread, ...unreadRecord] };
  const situation = { ...known, deps, plan: warned, losses, pending };

  return isSkipped ? withAcceptance(situation, losing.length > 0) : withDueRestores(situation, noted);
}

function warnOfUnreadRecord(why: string): Finding {
  return {
    ...byRule('volume-restore-left-to-you'),
    message: `Ichor cannot read whether an interrupted run has left a restore of PVCs pending (${why})`,
    hint: '`ichor status` reports a PVC that has lost its files.',
  };
}

/** When the cluster was created. One that does not tell is taken to be younger than every backup. */
async function readBirth({ tools, signal }: KnownClaims): Promise<number> {
  return valueOf(await readFact(async () => tools.kubernetes?.()?.bornAt({ signal }), signal)) ?? Infinity;
}

async function readLosses(
  losing: readonly Step[],
  known: KnownClaims,
  input: PlanInput,
): Promise<readonly ClaimLoss[]> {
  const { bound, backups = [] } = known;
  const losses = bound
    ? losing.flatMap((step) => lossesOf(step, bound, input))
    : [...(await findUnsavedSurvivors(losing, known, input)), ...lossesWithoutApi(losing, backups, input)];

  return [...groupBy(losses, ({ claim }) => claim).values()].map(([first]) => first);
}

/** A run that loses nothing itself accepts the losses that the cluster has. Any other accepts only those of its own PVCs. */
async function withAcceptance(situation: Situation, isLosing: boolean): Promise<Plan> {
  const { deps, input, plan, losses, pending, backups, bound } = situation;
  const { givenUp } = memoryOf(deps);
  if (backups === undefined) return plan;

  const saved = losses.filter(({ claim, isSavedFirst }) => isSavedFirst || backups.some((one) => one.claim === claim));
  const takesAll = !isLosing && givenUp === undefined && bound !== undefined;
  const others = takesAll ? await findUnacceptedLosses(situation) : (givenUp ?? []);
  const claims = [...new Set([...others, ...[...saved, ...pending].map(({ claim }) => claim)])];

  return claims.length === 0 ? plan : withSteps(plan, withAcceptStep(plan.steps, claims, input));
}

async function withDueRestores(situation: Situation, noted: readonly DueRestore[]): Promise<Plan> {
  const { deps, input, plan, losses, pending, backups = [] } = situation;
  const memory = memoryOf(deps);
  const endsCluster = plan.steps.some((step) => erasesCluster(step, input));
  const isOwn = ({ claim }: { readonly claim: string }): boolean => memory.own.some((one) => one.claim === claim);

  const decisions = losses.filter((loss) => !isOwn(loss)).map((loss) => decideRestore(loss, situation, endsCluster));
  const fresh = (await Promise.all(decisions)).flat();
  const restores: PlannedRestore[] = [...memory.own, ...fresh.flatMap((one) => ('why' in one ? [] : one))];

  const draft = draftOf(input);
  const leftOut: LeftOut[] = [];
  const waiting: DueRestore[] = [];

  for (const restore of pending.filter((one) => !isOwn(one))) {
    const history = backupFor(restore, backups)?.history;
    const newer = restores.find(({ claim }) => claim === restore.claim);
    const decision = newer ? undefined : await decidePending(restore, situation, draft);

    if (newer !== undefined && history !== undefined && history !== newer.history)
      leftOut.push({ claim: restore.claim, history, why: 'it has had newer files since', isSuperseded: true });
    else if (typeof decision === 'string') {
      leftOut.push({ claim: restore.claim, history, why: decision });
      waiting.push(restore);
    } else if (decision !== undefined) restores.push(endsCluster ? { ...restore, isMoved: true } : decision);
  }

  memory.record &&= { ...memory.record, waiting };

  const isRestored = ({ claim }: { readonly claim: string }): boolean => restores.some((one) => one.claim === claim);
  const ofNote = await Promise.all(noted.filter((one) => !isRestored(one)).map((one) => reportNoted(one, situation)));
  const warnings = [
    ...fresh.flatMap((one) => ('why' in one && !isRestored(one) ? one : [])),
    ...leftOut,
    ...ofNote.flat(),
  ];
  const reported = {
    ...plan,
    findings: [...plan.findings, ...warnings.map(warnOf)],
    ...(draft.consents.length > 0 && { consents: [...(plan.consents ?? []), ...draft.consents] }),
  };

  return restores.length === 0
    ? reported
    : withSteps(reported, withRestoreSteps(plan.steps, restores, { input, backups, endsCluster }));
}

/** Resolves with the restore, with the reason why it has to wait, or with nothing if it is no longer due. */
async function decidePending(
  restore: DueRestore,
  situation: Situation,
  draft: Draft,
): Promise<PlannedRestore | string | undefined> {
  const { plan } = situation;
  const state = await readPendingState(restore, plan, situation);

  switch (state.kind) {
    case 'settled':
      return undefined;
    case 'unplaced':
      return restore;
    case 'empty':
      return { ...restore, keepsFiles: true };
    case 'unread':
      return plan.steps.some((step) => traitsOf(step).cleansUp !== true) ? { ...restore, keepsFiles: true } : state.why;
    case 'blocked':
      return state.why;
    case 'has-new-files': {
      const loss = dataLoss(state.node, `the files that the PVC ${restore.claim} has gained since an interrupted run`);
      const isGiven = requestConsent(draft, {
        action: 'erase',
        subject: `pvc/${restore.claim}`,
        need: 'optional',
        ...loss,
      });

      return isGiven ? restore : HAS_NEW_FILES;
    }
  }
}

async function reportNoted(restore: DueRestore, situation: Situation): Promise<readonly LeftOut[]> {
  const { kind } = await readPendingState(restore, situation.plan, situation);
  if (kind === 'settled') return [];

  const history = backupFor(restore, situation.backups ?? [])?.history;
  return [{ claim: restore.claim, history, why: 'Ichor 0.9.0 noted a restore of it, which may be out of date' }];
}

function warnOf(leftOut: LeftOut): Finding {
  return { ...byRule('volume-restore-left-to-you'), ...leftOutText(leftOut) };
}

function withSteps(plan: Plan, steps: readonly Step[]): Plan {
  return { ...plan, steps, estimateMs: criticalPathMs(steps) };
}
