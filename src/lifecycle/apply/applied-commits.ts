/**
 * Records in the cluster from which checkout each change came, so that an older checkout needs a consent to undo it. If Git cannot tell
 * which checkout is older, only an exact reversal needs that consent.
 */
import { timeText } from '../../backup/names.ts';
import { IchorError, messageOf } from '../../base/errors.ts';
import { NewerFormatError } from '../../base/format-version.ts';
import { shortCommit } from '../../base/git-history.ts';
import { memoizeByObject } from '../../base/once.ts';
import { isEditOf, readFailedTests } from '../../health/pod-probe/failure-record.ts';
import { valueOf } from '../../observe/facts/observation.ts';
import { markOf } from '../../observe/machine-config/applied-settings.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import type { Consent } from '../core/consent/consent.ts';
import type { StepOutcome } from '../core/engine/engine.ts';
import { whyNoLease } from '../core/engine/run-lease.ts';
import type { Plan } from '../core/plan/plan.ts';
import type { Run, RunDeps } from '../core/runner/operation.ts';
import { titlesText } from '../core/runner/undone-changes.ts';
import type { PlanInput } from '../core/step/draft.ts';
import { isRepair } from '../core/step/repairs.ts';
import { onlyWaits, traitsOf } from '../core/step/step-kind.ts';
import type { Step } from '../core/step/step.ts';
import {
  checkoutOf,
  hasCommit,
  lacksSecretFiles,
  obstacleOf,
  ownFingerprint,
  standingOf,
  uncommittedFiles,
  type Checkout,
  type Standing,
} from './checkout-standing.ts';
import { MAX_MARKS, readEntries, sourceText, writeEntries, type Entry } from './commit-record.ts';
import { createdSubjects, fileChanges, type FileChange } from './file-changes.ts';

type Round = Pick<Run, 'parts' | 'input' | 'steps' | 'signal'>;

/** A change of the file that goes against a run which the checkout does not include. */
interface Conflict extends FileChange {
  readonly entry: Entry;
  /** False if that run has created the subject, so that its earlier values are unknown. */
  readonly isReversal: boolean;
  readonly standing: Standing;
  readonly needsConsent: boolean;
}

/** Adds the finding and the consent of an outdated checkout. A plan that changes nothing reads neither the record nor Git. */
export async function withUndoneCommits(
  deps: RunDeps,
  plan: Plan,
  signal: AbortSignal,
  input: PlanInput,
): Promise<Plan> {
  const conflicts = await readConflicts({ parts: deps, input, steps: plan.steps, signal });
  const certain = conflicts.filter(({ isReversal }) => isReversal);
  const named = certain.length > 0 ? certain : conflicts;
  const [newest] = named;
  const checkout = newest && checkoutOf(deps);
  if (newest === undefined || checkout === undefined) return plan;

  const findings = [...plan.findings, behindFinding(checkout, newest, named)];
  const undone = conflicts.find(
    ({ needsConsent, subject }) => needsConsent && plan.steps.some((step) => isChangeOf(step, subject)),
  );
  if (undone === undefined) return { ...plan, findings };

  return { ...plan, findings, consents: [...(plan.consents ?? []), consentToUndo(checkout, undone)] };
}

/** The consent names this checkout, so that one which is left in a pipeline allows no later accident. */
function consentToUndo(checkout: Checkout, { entry, standing }: Conflict): Consent {
  const consent = { action: 'downgrade', subject: `commit/${shortCommit(checkout.commit)}`, need: 'required' } as const;
  if (standing === 'older')
    return {
      ...consent,
      loss: `this checkout lacks ${sourceText(entry)}, so applying it would undo that change`,
      hint: 'Bring the checkout up to date.',
    };

  const { why, hint } = obstacleOf(checkout, entry);
  const loss = `this checkout reverses a change that was applied from ${sourceText(entry)}, and may be outdated (${why})`;

  return { ...consent, loss, hint };
}

function isChangeOf(step: Step, subject: string): boolean {
  const { addon, cleansUp, isPrecaution } = traitsOf(step);
  if (addon !== undefined) return subject === `addon/${addon.name}`;

  return subject === `node/${step.node}` && !onlyWaits(step) && cleansUp !== true && isPrecaution !== true;
}

/** One pull brings all commits, so one warning says it all. */
function behindFinding(checkout: Checkout, newest: Conflict, conflicts: readonly Conflict[]): Finding {
  const { entry, isReversal, standing } = newest;
  const others = conflicts.some((one) => one.entry !== entry) ? ', and earlier changes' : '';
  const obstacle = isUndecided(standing) ? obstacleOf(checkout, entry) : undefined;
  const lack = obstacle === undefined ? 'which this checkout lacks' : `which this checkout may lack (${obstacle.why})`;
  const pull = entry.isDirty
    ? 'Run `git pull`, and plan again. If that brings nothing, those changes are not pushed yet.'
    : 'Run `git pull`, and plan again. If that brings nothing, the commit is not pushed yet, or was dropped.';

  return {
    ...byRule('file-behind'),
    message: `the file ${isReversal ? 'would' : 'may'} undo what ${entry.computer} applied on ${timeText(entry.at)} from ${sourceText(entry)}${others}, ${lack}: ${titlesText(conflicts)}`,
    subject: titlesText(conflicts),
    hint: obstacle?.hint ?? pull,
  };
}

function isUndecided(standing: Standing): boolean {
  return standing === 'unordered' || standing === 'unproven';
}

/** Notes what the round is about to undo. Call it before the first step, so that a run that fails reports it too. */
export async function noteUndoing(run: Run): Promise<void> {
  if (!run.plan.findings.some(({ rule }) => rule === 'file-behind')) return;

  const { undone = [] } = run.progress;
  const conflicts = await readConflicts(run);
  const hasReversal = conflicts.some(({ isReversal }) => isReversal);
  const added = conflicts
    .filter(({ isReversal }) => isReversal === hasReversal)
    .filter((change) => !hasSetting(undone, change))
    .map(({ subject, setting, title, entry, isReversal }) => {
      const origin = `${entry.computer} applied from ${sourceText(entry)}`;
      return { subject, setting, title, origin, isReversal, isObserved: false };
    });
  run.progress.undone = [...undone, ...added];
}

/** Drops the noted changes that the last observation still shows, such as those on other nodes than `--node`, or those that wait for a consent. */
export function confirmUndone({ input, steps, progress }: Run): void {
  if (progress.undone === undefined) return;
  const pending = fileChanges(input, steps);
  const unread = input.observation.nodes.filter(({ facts }) => valueOf(facts.config) === undefined);
  progress.undone = progress.undone
    .filter((change) => !hasSetting(pending, change))
    .map((change) => ({ ...change, isObserved: !unread.some(({ node }) => change.subject === `node/${node}`) }));
}

type Setting = Pick<FileChange, 'subject' | 'setting'>;

function hasSetting(changes: readonly Setting[], { subject, setting }: Setting): boolean {
  return changes.some((one) => one.subject === subject && one.setting === setting);
}

/** Those with the newest run first. */
async function readConflicts(round: Round): Promise<readonly Conflict[]> {
  const { parts: deps, input, steps } = round;
  const changes = fileChanges(input, steps);

  // Also settles the commit that a run will record, before a prompt leaves time to change it.
  const checkout = changes.length + createdSubjects(steps).length === 0 ? undefined : checkoutOf(deps);
  if (checkout === undefined || changes.length === 0) return [];

  const entries = await readEntriesForPlan(round);
  const standingTo = memoizeByObject((entry: Entry) => standingOf(checkout, entry, entries));

  const conflicts = changes.flatMap((change) => conflictOf(change, { deps, checkout, entries, standingTo }) ?? []);
  const failedEdits = conflicts.length === 0 ? [] : await readFailedEdits(round);

  return conflicts
    .filter(({ setting }) => !failedEdits.some((edit) => isEditOf(edit, setting)))
    .filter((conflict) => !hasFailedItsTest(conflict, entries, round))
    .toSorted((left, right) => entries.indexOf(right.entry) - entries.indexOf(left.entry));
}

/** A record that cannot be read stops the plan, unless the cluster is broken: the plan may then be its repair. */
async function readEntriesForPlan({ parts, input, steps, signal }: Round): Promise<readonly Entry[]> {
  const server = parts.tools.kubernetes?.()?.objects;
  if (server === undefined) return [];

  return readEntries(server, signal).catch((cause: unknown) => {
    signal.throwIfAborted();
    if (cause instanceof NewerFormatError || whyNoLease(input.observation) !== undefined || steps.some(isRepair))
      return [];

    throw new IchorError('unreachable', `the record of applied commits cannot be read: ${messageOf(cause)}`, {
      hint: 'Without it, Ichor cannot tell whether this checkout is outdated. Run the command again.',
      cause,
    });
  });
}

/**
 * The edits whose pod test is failing. Unlike an entry's `failed`, they are also known if their run was killed. They only excuse conflicts,
 * so a failed read lets no change through.
 */
async function readFailedEdits({ parts, signal }: Round): Promise<readonly string[]> {
  const server = parts.tools.kubernetes?.()?.objects;
  const tests = server && (await readFailedTests(server, signal).catch(() => void signal.throwIfAborted()));

  return tests?.find(({ edits }) => edits !== undefined)?.edits ?? [];
}

interface Comparison {
  readonly deps: RunDeps;
  readonly checkout: Checkout;
  readonly entries: readonly Entry[];
  readonly standingTo: (entry: Entry) => Standing;
}

function conflictOf(change: FileChange, { deps, checkout, entries, standingTo }: Comparison): Conflict | undefined {
  const reversal = markFor(deps, [change.subject, change.setting, change.to]);
  const subject = markFor(deps, [change.subject]);
  const running = valueMark(deps, change, 'from');
  const isReversalOf = ({ reversals, results = [] }: Entry): boolean =>
    reversals.includes(reversal) || results.includes(running);

  // A setting belongs to the last run that has set it. A checkout that has that run's commit may change it freely.
  const entry = entries.findLast((one) => isReversalOf(one) || one.created.includes(subject));
  if (entry === undefined) return undefined;

  const isExact = exactlyReversed(deps, change, entries).some((one) => one === entry || standingTo(one) !== 'included');
  const isStaleSecret = isExact && mayHoldSecret(change) && lacksSecretFiles(checkout, entry);
  const standing = isStaleSecret && standingTo(entry) !== 'older' ? 'unproven' : standingTo(entry);
  if (standing === 'included' || (standing === 'unproven' && !isExact)) return undefined;

  const needsConsent = standing === 'older' || (isExact && isUndecided(standing));

  return { ...change, entry, isReversal: isReversalOf(entry), standing, needsConsent };
}

/** Returns the runs that replaced the very value which the change brings back. */
function exactlyReversed(deps: RunDeps, change: FileChange, entries: readonly Entry[]): readonly Entry[] {
  const { subject, setting, exact = change } = change;
  if (exact.from === exact.to) return [];

  const reversal = markFor(deps, [subject, setting, exact.to]);
  // Before 0.10, the value of a removed setting was not recorded.
  const olderForm = change.to === 'present' ? markFor(deps, [subject, setting, change.to]) : reversal;

  return entries.filter(({ reversals, files }) => reversals.includes(files === undefined ? olderForm : reversal));
}

function mayHoldSecret({ subject, value, exact }: FileChange): boolean {
  return subject.startsWith('addon/') || (exact !== undefined && ![exact.from, exact.to].includes(value ?? ''));
}

/** A run that was killed has recorded no failure. Its setting has still failed if a node now needs its undoing as a repair. */
function hasFailedItsTest({ entry, setting }: Conflict, entries: readonly Entry[], { parts, steps }: Round): boolean {
  if (entry.failed?.includes(markFor(parts, [setting])) === true) return true;

  return entry === entries.at(-1) && steps.some((step) => isRepair(step) && traitsOf(step).sends?.includes(setting));
}

/**
 * Records the changes of a round. A reversal matches only once its change is in effect, so a change that the round does not make does no harm.
 * Returns false if the cluster could not store them.
 */
export async function recordCommit(run: Run): Promise<boolean> {
  const { parts: deps, input, steps } = run;
  const changes = fileChanges(input, steps);
  const reversals = changes.flatMap(({ subject, setting, from, exact }) =>
    [from, exact?.from ?? from].map((value) => markFor(deps, [subject, setting, value])),
  );
  const results = changes.map((change) => valueMark(deps, change, 'to'));
  const created = createdSubjects(steps).map((subject) => markFor(deps, [subject]));
  const checkout = reversals.length + created.length === 0 ? undefined : checkoutOf(deps);
  if (checkout === undefined) return true;

  return updateEntries(run, (entries) => {
    const { commit, isDirty, clone } = checkout;
    const same = entries.find((one) => isEntryOf(checkout, one));
    const entry: Entry = {
      commit,
      isDirty,
      clone,
      computer: deps.computer ?? 'somebody',
      at: deps.clock.now(),
      reversals: mergeMarks(reversals, same?.reversals),
      created: mergeMarks(created, same?.created),
      results: mergeMarks(results, same?.results),
      fingerprint: ownFingerprint(checkout),
      ancestors: entries.filter((one) => hasCommit(one, entries, checkout)).map((one) => one.commit),
      ...uncommittedFiles(checkout),
    };

    // The user has gone on without such a commit. If it was dropped, every later change of its nodes would get a warning.
    const isPassedOver = (one: Entry): boolean =>
      one.created.length > 0 && !['included', 'unproven'].includes(standingOf(checkout, one, entries));
    const earlier = entries
      .filter((one) => one !== same)
      .map((one) => (isPassedOver(one) ? { ...one, created: [] } : one));

    return [...earlier, entry];
  });
}

/** Records which changes of a round have failed, so that any checkout may undo them. A failed test counts against all that was sent. */
export async function recordFailedChanges(run: Run, outcomes: readonly StepOutcome[]): Promise<void> {
  const { parts: deps, input, steps } = run;
  const failed = outcomes.flatMap((one) => (one.kind === 'failed' && one.error.code === 'failed' ? one.step : []));
  const done = outcomes.flatMap(({ kind, step }) => (kind === 'done' ? step : []));
  const suspects = failed.some((step) => traitsOf(step).testsChanges) ? [...done, ...failed] : failed;

  const marks = fileChanges(input, steps)
    .filter((change) => suspects.some((step) => makesChange(step, change)))
    .map(({ setting }) => markFor(deps, [setting]));
  const checkout = marks.length === 0 ? undefined : checkoutOf(deps);
  if (checkout === undefined) return;

  await updateEntries(run, (entries) =>
    entries.map((one) => (isEntryOf(checkout, one) ? { ...one, failed: mergeMarks(marks, one.failed) } : one)),
  );
}

function makesChange(step: Step, { subject, setting }: FileChange): boolean {
  const { sends = [], upgrades, addon } = traitsOf(step);
  return isChangeOf(step, subject) && (sends.includes(setting) || (upgrades ?? addon) !== undefined);
}

/** Returns false if the cluster could not store the result. That stops no run. */
async function updateEntries(
  { parts, signal }: Run,
  update: (entries: readonly Entry[]) => readonly Entry[],
): Promise<boolean> {
  const server = parts.tools.kubernetes?.()?.objects;
  if (server === undefined) return false;

  try {
    await writeEntries(server, update(await readEntries(server, signal)), signal);
    return true;
  } catch {
    return false;
  }
}

function isEntryOf({ commit, isDirty, clone }: Checkout, entry: Entry): boolean {
  return entry.commit === commit && entry.isDirty === isDirty && entry.clone === clone;
}

function mergeMarks(own: readonly string[], earlier: readonly string[] = []): string[] {
  return [...new Set([...own, ...earlier])].slice(0, MAX_MARKS);
}

function markFor({ tools }: RunDeps, parts: readonly string[]): string {
  return markOf(tools.digest, JSON.stringify(parts));
}

/** Identifies a setting's value. The kind of change does not affect the mark, so a later change can be matched with it. */
function valueMark(deps: RunDeps, change: FileChange, side: 'from' | 'to'): string {
  const { subject, setting, value = 'present' } = change;
  return markFor(deps, [subject, setting, change[side] === 'present' ? value : change[side]]);
}
