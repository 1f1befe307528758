/**
 * Runs an operation: observes, shows the plan, asks for consents and approval, and acts. A converging operation repeats this until nothing is
 * left. All changes go through the runner, which keeps no state between runs.
 */
import { BusyError, ERROR_CODES, IchorError, type IchorErrorCode } from '../../../base/errors.ts';
import { optional } from '../../../base/record.ts';
import { sleep } from '../../../base/system.ts';
import type { SavedFile, VipDrill } from '../step/step-context.ts';
import { consentToken, type Consent } from '../consent/consent.ts';
import { runSteps, type StepOutcome } from '../engine/engine.ts';
import { firstRefusal, isDisruption } from '../plan/invariants.ts';
import { preparingSteps, whyPlanIsStale, withoutSteps } from '../plan/plan.ts';
import { fleetOf } from '../step/draft.ts';
import { traitsOf } from '../step/step-kind.ts';
import type { Step } from '../step/step.ts';
import type { Ending, Operation, Progress, Reading, Run, RunDeps, RunRequest, RunResult } from './operation.ts';
import { readOperation, violationsIn } from './reading.ts';
import { needsLease, whyNoLease } from '../engine/run-lease.ts';

/** Several rounds may be needed, since some facts can be read only after an earlier round has reached the machine. */
const MAX_ROUNDS = 5;
/** A separate limit for harmless rounds in which every step was already done. They occur when a node answers slowly during planning. */
const MAX_IDLE_ROUNDS = 20;
const IDLE_PAUSE_MS = 1_000;
/** Extra rounds for an operation that first waits for machines and wipes them. */
const PREPARING_ROUNDS = 3;

/** Never rejects: the outcome is returned, and emitted as the last event. */
export async function runOperation(
  deps: RunDeps,
  operation: Operation,
  request: RunRequest,
  signal: AbortSignal,
): Promise<RunResult> {
  const progress: Progress = { outcomes: [], conditions: [] };
  deps.emit({
    kind: 'run-started',
    cluster: deps.cluster.name,
    command: request.command ?? operation.command,
    ...(request.commit !== undefined && { commit: request.commit }),
  });
  const hint = operation.stoppedHint ?? 'Nothing is lost: run the same command again to continue.';
  const noteSaved = (file: SavedFile): void => void (progress.saved = [...(progress.saved ?? []), file]);
  const onVipMoved = (drill: VipDrill): void => void (progress.vipDrill = drill);
  const session = {
    parts: { ...deps, tools: { ...deps.tools, noteSaved, onVipMoved, snapshot: operation.snapshot } },
    operation,
    request,
    progress,
    signal,
    approvedStepIds: new Set<string>(),
    promptedConsents: new Set<string>(),
  };
  const ending = await runRounds(session).catch((reason: unknown): Ending =>
    signal.aborted ? { exit: 130, message: 'stopped', hint } : endingForError(reason),
  );
  const { error: _, next: __, ...summary } = ending;
  deps.emit({ kind: 'run-finished', ...summary });
  return { ...ending, ...progress };
}

interface Session extends Pick<Run, 'parts' | 'request' | 'progress' | 'signal'> {
  readonly operation: Operation;
  /** The ids of the approved steps. */
  readonly approvedStepIds: Set<string>;
  /** Consents for which the user was asked. */
  readonly promptedConsents: Set<string>;
}

async function runRounds(session: Session): Promise<Ending> {
  const { parts, operation, request, progress, signal } = session;
  let [rounds, idle, stages] = [0, 0, 0];
  const maxRounds = MAX_ROUNDS + (operation.goesOn === undefined ? 0 : PREPARING_ROUNDS);
  while (rounds < maxRounds + stages && idle < MAX_IDLE_ROUNDS) {
    const reading = await planWithOptionalConsents(session);
    const { plan, input } = reading;
    progress.plan = plan;
    // Allow an extra round for each stage of the upgrade path.
    stages = Math.max(stages, plan.path?.length ?? 0);
    const steps = await admit(session, reading, rounds + idle === 0);
    const engine = { ...parts, cluster: fleetOf(input), ...optional('deadlineHint', operation.stoppedHint) };
    const run: Run = { ...reading, parts, request, engine, steps, progress, signal };
    if (plan.steps.length === 0)
      return operation.idle === undefined ? operation.end(run) : { exit: 0, message: operation.idle };
    if (steps.some(needsLease)) await takeLease(session, reading);
    await request.prepare?.(steps, signal);
    const preparing = preparingSteps(steps);
    const outcomes = await perform(operation, run, preparing);
    progress.outcomes = [...progress.outcomes, ...outcomes];
    signal.throwIfAborted();
    const failure = worstFailure(outcomes);
    if (failure !== undefined) return failure;
    if (operation.converges !== true && preparing.length === 0 && operation.goesOn?.(plan) !== true)
      return operation.end(run);
    if (outcomes.some((outcome) => outcome.kind !== 'skipped')) rounds += 1;
    else {
      idle += 1;
      await sleep(parts.clock, IDLE_PAUSE_MS, signal);
    }
  }
  throw new IchorError('failed', `after ${rounds + idle} rounds the plan still has steps left`, {
    hint: 'A node seems to be failing repeatedly; `ichor status` shows its state.',
  });
}

async function perform(operation: Operation, run: Run, preparing: readonly Step[]): Promise<readonly StepOutcome[]> {
  const { engine, steps, signal } = run;
  if (preparing.length > 0) return runSteps(engine, preparing, signal);
  if (operation.perform !== undefined) return operation.perform(run);
  const measurement = await operation.measure?.(run);
  const outcomes = await runSteps({ ...engine, ...optional('onCalled', measurement?.onCalled) }, steps, signal);
  await measurement?.end(outcomes);
  return outcomes;
}

/** An optional consent changes the plan: the user sees the plan without it, answers, and then approves the plan with it. */
async function planWithOptionalConsents(session: Session): Promise<Reading> {
  const { parts, operation, request, signal } = session;
  for (;;) {
    const reading = await readOperation(parts, operation, signal);
    const ambiguous = parts.consents.settle(reading.plan.consents ?? []);
    if (ambiguous !== undefined) throw ambiguous;
    const offers = missingConsentGroups(session, reading, 'optional', ({ action }) => action);
    if (offers.length > 0 && request.askConsent !== undefined && request.expected === undefined)
      request.onPlan?.(reading.plan, reading.note, reading.input.observation);
    let isGranted = false;
    for (const group of offers) if (await promptForConsents(session, group)) isGranted = true;
    if (!isGranted) return reading;
  }
}

/** The consents still to ask for, grouped into one prompt per key. */
function missingConsentGroups(
  { parts, promptedConsents }: Session,
  { plan }: Reading,
  need: Consent['need'],
  keyOf: (consent: Consent) => string,
): readonly (readonly Consent[])[] {
  const open = (plan.consents ?? []).filter(
    (one) =>
      one.need === need && !parts.consents.words.has(consentToken(one)) && !promptedConsents.has(consentToken(one)),
  );
  return [...new Set(open.map(keyOf))].map((key) => open.filter((one) => keyOf(one) === key));
}

async function promptForConsents(
  { parts, request, promptedConsents }: Session,
  consents: readonly Consent[],
): Promise<boolean> {
  for (const consent of consents) promptedConsents.add(consentToken(consent));
  if (request.expected !== undefined || (await request.askConsent?.(consents)) !== true) return false;
  for (const consent of consents) parts.consents.grant(consent);
  return true;
}

/** The steps that may be run. Rejects unless the rules and the user allow them. */
async function admit(session: Session, reading: Reading, isFirst: boolean): Promise<readonly Step[]> {
  const { request, approvedStepIds } = session;
  const { plan, input, note } = reading;
  // The id of a step may contain a secret, such as the name of a volume.
  const { redactPlan = (same) => same } = session.parts;
  const whyStale =
    isFirst && request.expected !== undefined
      ? whyPlanIsStale(redactPlan(request.expected), redactPlan(plan))
      : undefined;
  if (whyStale !== undefined)
    throw new IchorError('world-moved', `the plan is out of date: ${whyStale}`, {
      hint: 'Give the same `--confirm`, `--node` and `--prune` flags that you gave to `ichor plan`. If they are the same, make and review a new plan.',
    });
  if (plan.steps.length === 0) return [];
  // Any reboot needs approval: a kept machine serves nothing in this cluster, but may still matter to someone.
  const isHighImpact = (step: Step): boolean =>
    isDisruption(step, input.observation) || step.impact === 'reboot' || traitsOf(step).givesUpQuorum === true;
  const fresh = plan.steps.filter((step) => isHighImpact(step) && !approvedStepIds.has(step.id));
  const isReviewed = !isFirst && request.expected !== undefined && fresh.length > 0;
  const steps = isReviewed ? reviewedSteps(plan.steps, fresh) : plan.steps;
  const needsApproval = isFirst || (fresh.length > 0 && !isReviewed);
  if (needsApproval || (!isReviewed && steps.some((step) => traitsOf(step).isOfStage)))
    request.onPlan?.(plan, note, input.observation);
  await refuseViolations(session, reading, steps);
  if (isFirst) warnIfNoLease(request, reading);
  if (needsApproval && (await request.approve?.(plan)) === false)
    throw new IchorError('refused', 'the plan was not approved', {
      hint: isFirst ? 'Nothing was changed.' : 'The steps of the earlier plan are done.',
    });
  for (const step of steps) approvedStepIds.add(step.id);
  return steps;
}

/** A reviewed plan must not disrupt additional nodes, so drop the new disruptive steps and their dependents. */
function reviewedSteps(steps: readonly Step[], fresh: readonly Step[]): readonly Step[] {
  const barred = new Set(fresh.map((step) => step.id));
  for (const step of steps) if (step.waitsFor.some((id) => barred.has(id))) barred.add(step.id);
  const isAwaited = ({ id }: Step): boolean => steps.some((step) => !barred.has(step.id) && step.waitsFor.includes(id));
  for (const step of steps.toReversed()) if (traitsOf(step).isPrecaution && !isAwaited(step)) barred.add(step.id);
  const allowedSteps = withoutSteps(steps, (step) => !barred.has(step.id));
  if (allowedSteps.length > 0) return allowedSteps;
  const names = [...new Set(fresh.map((step) => step.node))].join(', ');
  const message = `${names} would be taken down, which is not in the reviewed plan; that part was not run`;
  throw new IchorError('changes-pending', message, { hint: 'Make and review a new plan.' });
}

/** Prompts for missing consents only if nothing else would refuse the plan. */
async function refuseViolations(session: Session, reading: Reading, steps: readonly Step[]): Promise<void> {
  if (violationsIn(reading, steps).every(({ consent }) => consent !== undefined))
    for (const group of missingConsentGroups(session, reading, 'required', ({ coveredBy, loss }) => coveredBy ?? loss))
      if (!(await promptForConsents(session, group))) break;
  const refusal = firstRefusal(violationsIn(reading, steps));
  if (refusal !== undefined) throw new IchorError('refused', refusal.message, optional('hint', refusal.hint));
}

/** Warns before approval if the run cannot take the Lease, unless the cluster does not exist yet. */
function warnIfNoLease({ onNote }: RunRequest, { input: { observation } }: Reading): void {
  const why = whyNoLease(observation);
  if (why !== undefined && observation.nodes.some(({ reached }) => reached.kind === 'secure'))
    onNote?.(noLeaseText(why));
}

function noLeaseText(why: string): string {
  return `This run starts without a Lease, since ${why}: it locks out only other runs on this computer.`;
}

/** After waiting for another run's Lease, continues only if the plan is still valid. A stale plan would silently undo the other run's work. */
async function takeLease({ parts, operation, request, signal }: Session, { input, plan }: Reading): Promise<void> {
  const lease = await parts.lease?.acquire(input.observation, signal);
  if (lease?.kind === 'unwritable' && whyNoLease(input.observation) === undefined) {
    if (operation.withoutLease === 'refused')
      throw new IchorError('unreachable', `\`${operation.command}\` needs the cluster's Lease, and ${lease.why}`, {
        hint: 'Nothing was changed. `ichor doctor` looks for the cause.',
      });
    request.onNote?.(noLeaseText(lease.why));
  }
  if (lease?.kind !== 'held' || lease.releasedBy === undefined) return;
  const whyStale = whyPlanIsStale(plan, (await readOperation(parts, operation, signal)).plan);
  if (whyStale !== undefined)
    throw new BusyError(`${parts.cluster.name} was changed by ${lease.releasedBy} while this run waited`, {
      hint: `The plan is out of date (${whyStale}), and was not run. Check that your files are current, then run this again.`,
    });
}

/** Picks the most useful failure to report: a node's failure rather than the steps that it blocked, and a refusal rather than a timeout. */
function worstFailure(outcomes: readonly StepOutcome[]): Ending | undefined {
  const failures = outcomes.flatMap((outcome) => (outcome.kind === 'failed' ? [outcome.error] : []));
  const rank = (code: IchorErrorCode): number => [4, 3, 1, 5].indexOf(ERROR_CODES[code].exit);
  const [worst] = failures.toSorted((left, right) => rank(left.code) - rank(right.code));
  if (worst === undefined) return undefined;
  const more = failures.length === 1 ? '' : ` (and ${failures.length - 1} more)`;
  return { ...endingForError(worst), message: `${worst.message}${more}` };
}

function endingForError(reason: unknown): Ending {
  const error =
    reason instanceof IchorError
      ? reason
      : new IchorError('internal', `a defect in Ichor: ${String(reason)}`, { cause: reason });
  return { exit: ERROR_CODES[error.code].exit, message: error.message, ...optional('hint', error.hint), error };
}
