/**
 * Records in the cluster from which commit of the cluster file each change came. A checkout without that commit needs a consent to undo it.
 * A cluster without the record, a folder that is no repository, and any failure give no warning and stop no run.
 */
import { dirname } from 'node:path';
import * as z from 'zod';
import { shortCommit, type GitHistory, type GitRevision } from '../../base/git-history.ts';
import { texts } from '../../kubernetes/objects.ts';
import type { ObjectServer } from '../../kubernetes/port.ts';
import { getRecord, putRecord, RECORDS } from '../../kubernetes/records.ts';
import { valueOf } from '../../observe/facts/observation.ts';
import { markOf } from '../../observe/machine-config/applied-settings.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import type { Plan } from '../core/plan/plan.ts';
import type { Run, RunDeps } from '../core/runner/operation.ts';
import { titlesText } from '../core/runner/undone-changes.ts';
import type { PlanInput } from '../core/step/draft.ts';
import { fingerprintOf, isRewriteOf, type Fingerprint } from './commit-fingerprint.ts';
import { createdSubjects, fileChanges, type FileChange } from './file-changes.ts';
import { timeText } from '../../backup/names.ts';
import { memoizeByObject } from '../../base/once.ts';
import type { Consent } from '../core/consent/consent.ts';
import { onlyWaits, traitsOf } from '../core/step/step-kind.ts';
import type { Step } from '../core/step/step.ts';

const KEY = 'commits.json';
const MARKS = z.array(z.string()).readonly();
const ENTRY = z.object({
  /** The last commit that had changed the cluster file, or a file that it includes. */
  commit: z.string(),
  isDirty: z.boolean(),
  /** A keyed digest that tells the clone from others. */
  clone: z.string(),
  computer: z.string(),
  at: z.number().min(0).max(8.64e15),
  /** Keyed digests of the changes that would undo the run's own. */
  reversals: z.array(z.string()),
  /** Keyed digests of the nodes and add-ons that the run has created. */
  created: z.array(z.string()),
  /** Keyed digests of the values that the run has set. Ichor 0.5 writes neither this field nor the next two. */
  results: MARKS.optional(),
  fingerprint: z.object({ committedAt: z.number(), authorship: z.string(), added: MARKS, removed: MARKS }).optional(),
  /** The commits of earlier entries that the checkout had. A squash may leave no other trace of them. */
  ancestors: z.array(z.string()).optional(),
});
type Entry = z.infer<typeof ENTRY>;

/** Together they keep the record below the size limit of a ConfigMap. */
const MAX_ENTRIES = 20;
const MAX_MARKS = 1_000;
const TIMEOUT_MS = 10_000;

interface Checkout extends GitRevision {
  readonly history: GitHistory;
  readonly clone: string;
  readonly files: readonly string[];
  readonly mark: (text: string) => string;
}

/** A change of the file that goes against a run whose commit the checkout lacks. */
interface Conflict extends FileChange {
  readonly entry: Entry;
  /** False if that run has created the subject, so that its earlier values are unknown. */
  readonly isReversal: boolean;
  readonly standing: Standing;
}

/**
 * How a checkout relates to a run. `uncommitted`: it has the run's commit, and the run applied further changes from another clone. `unknown`:
 * its clone is shallow, and nothing tells which of the two commits came first.
 */
type Standing = 'included' | 'older' | 'uncommitted' | 'unknown';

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
  if (newest === undefined) return plan;

  const finding = behindFinding(newest, named);
  const undone = conflicts.find(
    ({ standing, subject }) => standing === 'older' && plan.steps.some((step) => isChangeOf(step, subject)),
  );
  const checkout = undone && checkoutOf(deps);
  if (undone === undefined || checkout === undefined) return { ...plan, findings: [...plan.findings, finding] };

  // The consent names this checkout, so that one which is left in a pipeline allows no later accident.
  const consent: Consent = {
    action: 'downgrade',
    subject: `commit/${shortCommit(checkout.commit)}`,
    loss: `this checkout lacks ${sourceText(undone.entry)}, and takes the cluster back to before it`,
    need: 'required',
    hint: 'Bring the checkout up to date.',
  };

  return { ...plan, findings: [...plan.findings, finding], consents: [...(plan.consents ?? []), consent] };
}

function isChangeOf(step: Step, subject: string): boolean {
  const { addon, cleansUp, isPrecaution } = traitsOf(step);
  if (addon !== undefined) return subject === `addon/${addon.name}`;

  return subject === `node/${step.node}` && !onlyWaits(step) && cleansUp !== true && isPrecaution !== true;
}

/** One pull brings all commits, so one warning says it all. */
function behindFinding({ entry, isReversal, standing }: Conflict, conflicts: readonly Conflict[]): Finding {
  const others = conflicts.some((one) => one.entry !== entry) ? ', and earlier changes' : '';
  const lack = standing === 'unknown' ? 'which this shallow clone cannot show' : 'which this checkout lacks';

  return {
    ...byRule('file-behind'),
    message: `the file ${isReversal ? 'would' : 'may'} undo what ${entry.computer} applied on ${timeText(entry.at)} from ${sourceText(entry)}${others}, ${lack}: ${titlesText(conflicts)}`,
    subject: titlesText(conflicts),
    hint: entry.isDirty
      ? 'Run `git pull`, and plan again. If that brings nothing, those changes are not pushed yet.'
      : 'Run `git pull`, and plan again. If that brings nothing, the commit is not pushed yet, or was dropped.',
  };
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
async function readConflicts(round: Pick<Run, 'parts' | 'input' | 'steps' | 'signal'>): Promise<readonly Conflict[]> {
  const { parts: deps, input, steps, signal } = round;
  const changes = fileChanges(input, steps);

  // Also settles the commit that a run will record, before a prompt leaves time to change it.
  const checkout = changes.length + createdSubjects(steps).length === 0 ? undefined : checkoutOf(deps);
  const server = deps.tools.kubernetes?.()?.objects;
  if (checkout === undefined || server === undefined || changes.length === 0) return [];

  const entries = await readEntries(server, signal).catch((): readonly Entry[] => []);
  signal.throwIfAborted();
  const standingTo = memoizeByObject((entry: Entry) => standingOf(checkout, entry, entries));
  const conflicts = changes.flatMap((change): readonly Conflict[] => {
    const reversal = markFor(deps, [change.subject, change.setting, change.to]);
    const subject = markFor(deps, [change.subject]);
    const running = valueMark(deps, change, 'from');
    const opposed = entries.filter((one) => one.reversals.includes(reversal) || one.created.includes(subject));

    // A setting belongs to the last run that has set it. A checkout that has that run's commit may change it freely.
    const entry = entries.findLast((one) => opposed.includes(one) || one.results?.includes(running) === true);
    if (entry === undefined || standingTo(entry) === 'included') return [];

    const isReversal = entry.reversals.includes(reversal) || entry.results?.includes(running) === true;
    return [{ ...change, entry, isReversal, standing: standingTo(entry) }];
  });

  return conflicts.toSorted((left, right) => entries.indexOf(right.entry) - entries.indexOf(left.entry));
}

/**
 * Records the changes of a round. A reversal matches only once its change is in effect, so a change that the round does not make does no harm.
 * Returns false if the cluster could not store them.
 */
export async function recordCommit({ parts: deps, input, steps, signal }: Run): Promise<boolean> {
  const changes = fileChanges(input, steps);
  const reversals = changes.map(({ subject, setting, from }) => markFor(deps, [subject, setting, from]));
  const results = changes.map((change) => valueMark(deps, change, 'to'));
  const created = createdSubjects(steps).map((subject) => markFor(deps, [subject]));
  const checkout = reversals.length + created.length === 0 ? undefined : checkoutOf(deps);
  if (checkout === undefined) return true;

  const server = deps.tools.kubernetes?.()?.objects;
  if (server === undefined) return false;

  const { commit, isDirty, clone } = checkout;
  try {
    const entries = await readEntries(server, signal);
    const same = entries.find((one) => one.commit === commit && one.isDirty === isDirty && one.clone === clone);
    const merged = (own: readonly string[], earlier: readonly string[] = []): string[] =>
      [...new Set([...own, ...earlier])].slice(0, MAX_MARKS);
    const entry: Entry = {
      commit,
      isDirty,
      clone,
      computer: deps.computer ?? 'somebody',
      at: deps.clock.now(),
      reversals: merged(reversals, same?.reversals),
      created: merged(created, same?.created),
      results: merged(results, same?.results),
      fingerprint: ownFingerprint(checkout),
      ancestors: entries.filter((one) => hasCommit(one, entries, checkout) === true).map((one) => one.commit),
    };

    // The user has gone on without such a commit. If it was dropped, every later change of its nodes would get a warning.
    const earlier = entries
      .filter((one) => one !== same)
      .map((one) =>
        one.created.length > 0 && standingOf(checkout, one, entries) !== 'included' ? { ...one, created: [] } : one,
      );
    const data = { [KEY]: JSON.stringify([...earlier, entry].slice(-MAX_ENTRIES)) };
    await putRecord(server, RECORDS.commits, { data }, { signal, timeoutMs: TIMEOUT_MS });

    return true;
  } catch {
    return false;
  }
}

/** Uncommitted changes of another clone count as missing until this one has a later commit of the files. */
function standingOf(checkout: Checkout, entry: Entry, entries: readonly Entry[]): Standing {
  if (entry.commit === checkout.commit)
    return entry.isDirty && entry.clone !== checkout.clone ? 'uncommitted' : 'included';

  const isIncluded = hasCommit(entry, entries, checkout);
  if (isIncluded === undefined) return 'unknown';
  return isIncluded ? 'included' : 'older';
}

/** Whether the history has the entry's commit, under any id. Undefined if that cannot be told. */
function hasCommit(entry: Entry, entries: readonly Entry[], checkout: Checkout): boolean | undefined {
  const descendants = entries.filter(({ ancestors = [] }) => ancestors.includes(entry.commit));
  if ([entry, ...descendants].some((one) => isInHistory(one, checkout))) return true;

  return checkout.history.ancestry(entry.commit).kind === 'known' ? false : comesAfter(entry, entries, checkout);
}

/** A shallow clone has no history to ask, so the record's order decides, and then the times of the two commits. */
function comesAfter(entry: Entry, entries: readonly Entry[], checkout: Checkout): boolean | undefined {
  const earlier = entries.slice(0, entries.indexOf(entry)).map(({ commit }) => commit);
  if ([...earlier, ...(entry.ancestors ?? [])].includes(checkout.commit)) return false;

  const own = ownFingerprint(checkout)?.committedAt;
  const other = entry.fingerprint?.committedAt;
  return own === undefined || other === undefined || own === other ? undefined : own > other;
}

function isInHistory({ commit, fingerprint }: Entry, { history, files, mark }: Checkout): boolean {
  const ancestry = history.ancestry(commit);
  if (ancestry.kind === 'unknown') return false;
  if (ancestry.value === 'included') return true;
  if (fingerprint === undefined) return false;
  const later = history.edits(files, fingerprint.committedAt);
  return later.kind === 'known' && later.value.some((edit) => isRewriteOf(fingerprint, edit, mark));
}

function ownFingerprint({ history, files, mark }: Checkout): Fingerprint | undefined {
  const last = history.edits(files);
  const edit = last.kind === 'known' ? last.value[0] : undefined;
  return edit && fingerprintOf(edit, mark);
}

/** Only the cluster's own files count: a checkout may lack any commit that changes something else. */
function checkoutOf({ cluster, gitHistory, tools }: RunDeps): Checkout | undefined {
  const history = gitHistory?.(dirname(cluster.file));
  const read = [cluster.file, ...(cluster.filesRead?.() ?? []), ...Object.keys(cluster.addonFiles ?? {})];

  // Ichor itself rewrites the saved Secrets.
  const files = read.filter((file) => file !== cluster.keep?.file);
  const answer = history?.lastChange(files);
  if (history === undefined || answer?.kind !== 'known') return undefined;

  const mark = (text: string): string => markOf(tools.digest, text);
  return { ...answer.value, history, files, mark, clone: mark(history.id) };
}

/** Oldest first. A damaged record counts as empty. Rejects if a newer Ichor wrote it, so that it is not overwritten. */
async function readEntries(server: ObjectServer, signal: AbortSignal): Promise<readonly Entry[]> {
  const found = await getRecord(server, RECORDS.commits, { signal, timeoutMs: TIMEOUT_MS });
  try {
    return z.array(ENTRY).parse(JSON.parse(texts(found ?? {}, 'data')[KEY] ?? '[]'), { jitless: true });
  } catch {
    return [];
  }
}

function markFor({ tools }: RunDeps, parts: readonly string[]): string {
  return markOf(tools.digest, JSON.stringify(parts));
}

/** Identifies a setting's value. The kind of change does not affect the mark, so a later change can be matched with it. */
function valueMark(deps: RunDeps, change: FileChange, side: 'from' | 'to'): string {
  const { subject, setting, value = 'present' } = change;
  return markFor(deps, [subject, setting, change[side] === 'present' ? value : change[side]]);
}

function sourceText({ isDirty, commit }: Entry): string {
  return isDirty ? 'uncommitted changes' : `commit ${shortCommit(commit)}`;
}
