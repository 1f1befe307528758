/** Gets one round of a run ready: its plan, the consents, the approval and the Lease. */
import { BusyError, IchorError } from '../../../base/errors.ts';
import { groupBy } from '../../../base/node-names.ts';
import { consentToken, consentTokens, type Consent } from '../consent/consent.ts';
import { isFirstInstall } from '../consent/install-disks.ts';
import { firstRefusal, type Violation } from '../plan/invariants.ts';
import { whyPlanIsStale, withoutSteps, type Plan } from '../plan/plan.ts';
import { consentsToCopy, MissingConsents, openConsentTokens } from '../plan/open-consents.ts';
import { PlanRefused, refusalOf } from '../plan/refusal.ts';
import { probePods } from '../precautions/probe-pods.ts';
import { traitsOf, kindOf } from '../step/step-kind.ts';
import type { Step } from '../step/step.ts';
import type { Operation, Reading, Run } from './operation.ts';
import { readOperation, violationsIn } from './reading.ts';
import { needsLease, whyNoLease, type Acquisition } from '../engine/run-lease.ts';
import type { EventBody } from '../engine/event.ts';
import { refusalUnderPods } from './mount-guard.ts';
import { Approval, isHighImpact } from './approval.ts';
import { NOTHING_CHANGED } from '../../../base/no-change.ts';
import { awaitStartingNodes } from './starting-nodes.ts';
import { sleep } from '../../../base/system.ts';
import { lostSafeguardsError } from './safeguards.ts';

/** No other run can have begun and ended during a prompt that is shorter than this. */
const BRIEF_PROMPT_MS = 1_000;
const SAFEGUARD_REREADS = 3;
const SAFEGUARD_PAUSE_MS = 5_000;

export interface Session extends Pick<Run, 'parts' | 'request' | 'progress' | 'signal'> {
  readonly operation: Operation;
  /** Absent until the first plan is approved. */
  approval?: Approval;
  /** The ids of the pod probes in the plans that were shown. */
  shownProbes?: readonly string[];
  /** The reading whose plan was shown with the questions for its optional consents. */
  shown?: Reading;
  hasWarnedOfLease?: true;
  /** Consents for which the user was asked. */
  readonly promptedConsents: Set<string>;
  /** The time spent at prompts since the plan was last compared. */
  promptedMs: number;
}

/** Plans until an approved plan is known to be current: another run may have ended before the Lease was taken, or during a prompt. */
export async function approvedRound(
  session: Session,
): Promise<{ readonly reading: Reading; readonly steps: readonly Step[] }> {
  const { parts, operation, progress, signal } = session;
  let current: Reading | undefined;

  for (;;) {
    const wasHeld = parts.lease?.isHeld === true;
    const reading = await withApprovedSafeguards(session, await planWithOptionalConsents(session, current));
    progress.plan = reading.plan;
    const steps = await admitSteps(session, reading, current !== undefined);
    const hasWaited = session.promptedMs >= BRIEF_PROMPT_MS;
    session.promptedMs = 0;
    const lease = steps.some(needsLease) ? await takeLease(session, reading) : undefined;
    if (!hasWaited && (wasHeld || lease?.kind !== 'held')) return { reading, steps };

    const events: EventBody[] = [];
    current = await readOperation(parts, operation, signal, { emit: (event) => void events.push(event) });
    const whyStale = whyPlanIsStale(reading.plan, current.plan);
    const isSame = whyStale === undefined && isSameWork(reading.plan, current.plan);
    if (!isSame && lease?.kind === 'held' && lease.releasedBy !== undefined && session.request.approve === undefined)
      throw new BusyError(`${parts.cluster.name} was changed by ${lease.releasedBy} while this run waited`, {
        hint: `The plan is out of date (${whyStale ?? 'its steps differ'}), and was not run. Check that your files are current, then run this again.`,
      });

    if (!isSame) for (const event of events) parts.emit(event);
  }
}

/** Reads again while the plan lacks a safeguard that was approved, and stops the run if that does not bring it back. */
async function withApprovedSafeguards(session: Session, first: Reading): Promise<Reading> {
  const { parts, operation, approval, signal } = session;

  for (let reading = first, attempt = 0; ; attempt += 1) {
    const lost = approval?.safeguardsLostIn(reading) ?? [];
    if (lost.length === 0) return reading;
    if (attempt === SAFEGUARD_REREADS) throw lostSafeguardsError(lost, reading, doneSoFar(session));

    await sleep(parts.clock, SAFEGUARD_PAUSE_MS, signal);
    reading = await readOperation(parts, operation, signal);
  }
}

/** Returns true if two plans do the same work. Some steps record no facts, so only their arguments show a change. */
function isSameWork(plan: Plan, other: Plan): boolean {
  const workOf = ({ steps }: Plan): string => JSON.stringify(steps.map(({ id, args }) => [id, args]));
  return workOf(plan) === workOf(other);
}

async function prompt(session: Session, ask: () => Promise<boolean> | undefined): Promise<boolean | undefined> {
  // The wall clock also counts the time in which a laptop sleeps.
  const since = session.parts.clock.now();
  const answer = await ask();
  if (answer !== undefined) session.promptedMs += Math.abs(session.parts.clock.now() - since);
  return answer;
}

/** An optional consent changes the plan. The user sees the plan with it, and only after a no the plan without it. */
async function planWithOptionalConsents(session: Session, known: Reading | undefined): Promise<Reading> {
  const { parts, operation, request, signal } = session;
  for (let reading = known; ; reading = undefined) {
    reading ??= await readOperation(parts, operation, signal);
    if (session.approval === undefined && (await awaitStartingNodes(session, reading))) continue;

    const refusal = parts.consents.refusalOfBareValues(reading.plan.consents ?? []);
    if (refusal !== undefined) throw refusal;

    const first = missingConsents(session, reading, 'optional');
    if (first.length === 0 || request.askConsent === undefined || request.expected !== undefined) return reading;

    const whole = request.assumesNoConsent === true ? undefined : await readWithOffers(session, first);
    const { reading: shown, offers } = whole ?? { reading, offers: first };
    request.onPlan?.(withOpenConsents(shown.plan, offers), shown.note, shown.input.observation);
    warnIfNoLease(session, shown);
    const groups = [...groupBy(offers, ({ action }) => action).values()];
    if (!(await promptForEach(session, groups)) || whole === undefined) continue;

    session.shown = shown;
    return shown;
  }
}

/**
 * Plans as if the user had accepted these offers, and those that they lead to. The result is undefined if that plan cannot run, since the
 * user may still decline them and run the rest.
 */
async function readWithOffers(
  session: Session,
  offers: readonly Consent[],
): Promise<{ readonly reading: Reading; readonly offers: readonly Consent[] } | undefined> {
  const { parts, operation, signal } = session;
  const emit = (event: EventBody): void =>
    parts.emit(event.kind === 'plan' ? { ...event, plan: withOpenConsents(event.plan, offers) } : event);
  const reading = await parts.consents
    .assuming(offers, () => readOperation(parts, operation, signal, { emit }))
    .catch((reason: unknown) => {
      if (reason instanceof IchorError && !signal.aborted) return undefined;
      throw reason;
    });
  if (reading === undefined || reading.plan.steps.length === 0 || refusalOf(reading.plan) !== undefined)
    return undefined;

  const tokens = new Set(offers.map(consentToken));
  const more = missingConsents(session, reading, 'optional').filter((consent) => !tokens.has(consentToken(consent)));
  return more.length === 0 ? { reading, offers } : readWithOffers(session, [...offers, ...more]);
}

/** Shows the consents that were only assumed as not given. */
function withOpenConsents(plan: Plan, offers: readonly Consent[]): Plan {
  const tokens = new Set(offers.map(consentToken));
  const consents = plan.consents?.map((consent) => {
    const { givenAs: _, ...open } = consent;
    return tokens.has(consentToken(consent)) ? open : consent;
  });
  return { ...plan, ...(consents !== undefined && { consents }) };
}

/** Returns the consents still to ask for. */
function missingConsents(
  { parts, promptedConsents }: Session,
  { plan }: Reading,
  need: Consent['need'],
): readonly Consent[] {
  return (plan.consents ?? []).filter(
    (consent) =>
      consent.need === need &&
      !parts.consents.words.has(consentToken(consent)) &&
      !promptedConsents.has(consentToken(consent)),
  );
}

/** Asks once for each group, and stops at the first no. */
async function promptForEach(session: Session, groups: Iterable<readonly Consent[]>): Promise<boolean> {
  for (const group of groups) if (!(await promptForConsents(session, group))) return false;
  return true;
}

async function promptForConsents(session: Session, consents: readonly Consent[]): Promise<boolean> {
  const { parts, request, promptedConsents } = session;
  for (const consent of consents) promptedConsents.add(consentToken(consent));
  if (request.expected !== undefined || (await prompt(session, () => request.askConsent?.(consents))) !== true)
    return false;
  for (const consent of consents) parts.consents.grant(consent);
  return true;
}

/** Returns the steps that may be run. Rejects unless the rules and the user allow them. */
async function admitSteps(session: Session, reading: Reading, isRepeated: boolean): Promise<readonly Step[]> {
  const { plan } = reading;
  const isFirstPlan = session.approval === undefined;

  const refusal = refusalOf(plan) ?? refusalUnderPods(plan.steps);
  if (refusal !== undefined) {
    showPlan(session, reading);
    throw new PlanRefused(refusal);
  }

  if (isFirstPlan) refuseStaleSavedPlan(session, plan);

  if (plan.steps.length === 0) {
    // Only the plan says which change waits for which consent. A person who was asked has seen it.
    if (isFirstPlan && session.promptedConsents.size === 0 && openConsentTokens(plan).length > 0)
      showPlan(session, reading);

    return [];
  }

  const round = compareWithApproval(session, reading);
  const { steps } = round;

  // A plan that no consent can allow is not shown, since none of it will happen.
  refuse(violationsIn(reading, steps).filter(({ consent }) => consent === undefined));

  announceRound(session, reading, round, isRepeated);
  await requireConsents(session, reading, steps);
  warnIfNoLease(session, reading);
  if (round.verdict === 'needs-approval') await requireApproval(session, reading);

  return steps;
}

interface ComparedRound {
  /** A run of a saved plan cannot ask anybody, so it is `trimmed` to what was reviewed. */
  readonly verdict: 'approved' | 'trimmed' | 'needs-approval';
  readonly steps: readonly Step[];
  /** The steps that would undo what somebody else has changed during the run. */
  readonly undoing: readonly Step[];
}

/** Throws if the plan would undo somebody's change, and nobody can be asked about that. */
function compareWithApproval(session: Session, reading: Reading): ComparedRound {
  const { request, approval } = session;
  const { steps } = reading.plan;
  if (approval === undefined) return { verdict: 'needs-approval', steps, undoing: [] };

  const { unapproved, undoing } = approval.excessOf(reading);
  const isSavedPlan = request.expected !== undefined;
  if (undoing.length > 0 && (isSavedPlan || request.approve === undefined))
    throw outOfDate(session, 'the cluster was changed meanwhile', undoing);

  if (unapproved.length === 0) return { verdict: 'approved', steps, undoing };
  if (isSavedPlan) return { verdict: 'trimmed', steps: reviewedSteps(session, reading, unapproved), undoing };

  return { verdict: 'needs-approval', steps, undoing };
}

/** Shows a plan that needs approval, or an approved one that has a new probe or stage, unless the user has just seen it. */
function announceRound(session: Session, reading: Reading, round: ComparedRound, isRepeated: boolean): void {
  const { verdict, steps, undoing } = round;
  const { request, approval, shownProbes = [] } = session;
  const newProbes = probePods.among(steps).flatMap(({ id }) => (shownProbes.includes(id) ? [] : id));
  session.shownProbes = [...shownProbes, ...newProbes];

  // The question for a consent has shown the plan, but has not said that it undoes somebody's change.
  if (session.shown === reading && undoing.length === 0) return;

  if (verdict === 'needs-approval' && approval !== undefined && request.approve !== undefined)
    request.onNote?.(
      undoing.length > 0
        ? `Someone else has changed the cluster during this run. Continuing would undo that change, and ${stepsText(undoing)}.`
        : 'The next plan has changes that the last one did not show.',
    );

  const isStage = steps.some((step) => traitsOf(step).isOfStage);
  const hasNews = newProbes.length > 0 || (!isRepeated && isStage);
  if (verdict === 'needs-approval') showPlan(session, reading);
  else if (verdict === 'approved' && hasNews) showPlan(session, reading, isStage);
}

function showPlan({ request }: Session, { plan, note, input }: Reading, isApprovedStage = false): void {
  request.onPlan?.(plan, note, input.observation, isApprovedStage);
}

async function requireApproval(session: Session, reading: Reading): Promise<void> {
  if ((await prompt(session, () => session.request.approve?.(reading.plan))) === false)
    throw new IchorError('refused', 'the plan was not approved', { hint: doneSoFar(session) });

  if (session.approval === undefined) session.approval = new Approval(reading);
  else session.approval.renew(reading);
}

function refuseStaleSavedPlan({ parts, request: { expected } }: Session, plan: Plan): void {
  // The id of a step may contain a secret, such as the name of a volume.
  const { redactPlan = (same) => same } = parts;
  const whyStale = expected && whyPlanIsStale(redactPlan(expected), redactPlan(plan));
  if (whyStale !== undefined)
    throw new IchorError('world-moved', `the plan is out of date: ${whyStale}`, {
      hint: 'Pass the same `--confirm`, `--node` and `--prune` flags that you passed to `ichor plan`. If they are the same, make and review a new plan.',
    });
}

function stepsText(steps: readonly Step[]): string {
  const [first, ...others] = steps.map((step) => kindOf(step).describe(step));
  const more = others.length === 0 ? '' : ` (and ${others.length} more)`;
  return `${first}${more}`;
}

function outOfDate(session: Session, why: string, steps: readonly Step[]): IchorError {
  return new BusyError(`the plan is out of date: ${why}, and the run would now ${stepsText(steps)}`, {
    hint: `${doneSoFar(session)} Check that your files are current, and review a new plan.`,
  });
}

function doneSoFar({ approval }: Session): string {
  return approval?.hasBegun === true ? 'The steps of the earlier plan are done.' : NOTHING_CHANGED;
}

/** Nobody can be asked about a saved plan, so the run finishes its work without the `fresh` steps and their dependents. */
function reviewedSteps(session: Session, { plan: { steps }, input }: Reading, fresh: readonly Step[]): readonly Step[] {
  if (session.approval?.hasBegun !== true) throw outOfDate(session, 'the cluster has changed', fresh);

  const barred = new Set(fresh.map((step) => step.id));
  for (const step of steps) if (step.waitsFor.some((id) => barred.has(id))) barred.add(step.id);
  const isAwaited = ({ id }: Step): boolean => steps.some((step) => !barred.has(step.id) && step.waitsFor.includes(id));
  for (const step of steps.toReversed()) if (traitsOf(step).isPrecaution && !isAwaited(step)) barred.add(step.id);
  const allowedSteps = withoutSteps(steps, (step) => !barred.has(step.id));
  if (allowedSteps.length > 0) return allowedSteps;

  const disruptions = fresh.filter((step) => isHighImpact(step, input.observation));
  if (disruptions.length === 0) throw outOfDate(session, 'it did not show all changes', fresh);

  const names = [...new Set(disruptions.map((step) => step.node))].join(', ');
  const message = `${names} would be taken down, which the reviewed plan does not include. Ichor skipped that part`;
  throw new IchorError('changes-pending', message, { hint: 'Make and review a new plan.' });
}

/** Prompts for the required consents, and rejects if one stays missing. */
async function requireConsents(session: Session, reading: Reading, steps: readonly Step[]): Promise<void> {
  const keyOf = (consent: Consent): string =>
    consent.coveredBy ?? (isFirstInstall(reading.plan, consent) ? 'install disks' : consent.loss);
  if (session.request.askConsent !== undefined) warnIfNoLease(session, reading);
  await promptForEach(session, groupBy(missingConsents(session, reading, 'required'), keyOf).values());
  refuseForConsents(violationsIn(reading, steps), reading.plan);
}

/** The hint also has the consents of the changes that the plan leaves out, so that one more run is enough. */
function refuseForConsents(violations: readonly Violation[], plan: Plan): void {
  refuse(violations.filter(({ consent }) => consent === undefined));

  const required = violations.flatMap(({ consent }) => consent ?? []);
  const optionals = (plan.consents ?? []).filter(({ need }) => need !== 'required');
  const others = consentsToCopy(openConsentTokens({ ...plan, consents: optionals }));
  const refusal = firstRefusal(violations, others);
  if (refusal === undefined) return;

  throw new MissingConsents(refusal.message, {
    hint: refusal.hint,
    required,
    tokens: [...consentTokens(required), ...others],
  });
}

function refuse(violations: readonly Violation[]): void {
  const refusal = firstRefusal(violations);
  if (refusal !== undefined)
    throw new IchorError('refused', refusal.message, refusal.hint === undefined ? {} : { hint: refusal.hint });
}

/** Warns before the first question if the run cannot take the Lease, unless the cluster does not exist yet. */
function warnIfNoLease(session: Session, { input: { observation } }: Reading): void {
  if (session.approval !== undefined || session.hasWarnedOfLease === true) return;
  const why = whyNoLease(observation);
  if (why === undefined || !observation.nodes.some(({ reached }) => reached.kind === 'secure')) return;
  session.hasWarnedOfLease = true;
  session.request.onNote?.(noLeaseText(why));
}

function noLeaseText(why: string): string {
  return `Starting without a Lease because ${why}. Runs on other computers will not be locked out.`;
}

async function takeLease(
  { parts, operation, request, signal }: Session,
  { input }: Reading,
): Promise<Acquisition | undefined> {
  const lease = await parts.lease?.acquire(input.observation, signal);
  if (lease?.kind === 'unwritable' && whyNoLease(input.observation) === undefined) {
    if (operation.withoutLease === 'refused')
      throw new IchorError('unreachable', `\`${operation.command}\` needs the cluster's Lease, and ${lease.why}`, {
        hint: `${NOTHING_CHANGED} Run \`ichor doctor\` to find the cause.`,
      });
    request.onNote?.(noLeaseText(lease.why));
  }

  return lease;
}
