/**
 * Records in the cluster from which commit of the cluster file each change came, and warns if a checkout without that commit would undo it.
 * The record only advises: a cluster without it, a folder that is no repository, and any failure give no warning and stop no run.
 */
import { dirname } from 'node:path';
import * as z from 'zod';
import { shortCommit, type GitHistory, type GitRevision } from '../../base/git-history.ts';
import { texts } from '../../kubernetes/objects.ts';
import type { ObjectServer } from '../../kubernetes/port.ts';
import { getRecord, putRecord, RECORDS } from '../../kubernetes/records.ts';
import { markOf } from '../../observe/machine-config/applied-settings.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import type { Plan } from '../core/plan/plan.ts';
import type { Run, RunDeps } from '../core/runner/operation.ts';
import type { PlanInput } from '../core/step/draft.ts';
import { createdSubjects, fileChanges, type FileChange } from './file-changes.ts';

const KEY = 'commits.json';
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
});
type Entry = z.infer<typeof ENTRY>;

/** Together they keep the record far below the size limit of a ConfigMap. */
const MAX_ENTRIES = 20;
const MAX_MARKS = 1_000;
const MAX_TITLES = 3;
const TIMEOUT_MS = 10_000;

interface Checkout extends GitRevision {
  readonly history: GitHistory;
  readonly clone: string;
}

/** A plan that changes nothing reads neither the record nor Git. */
export async function findUndoneCommits(
  deps: RunDeps,
  { steps }: Plan,
  signal: AbortSignal,
  input: PlanInput,
): Promise<readonly Finding[]> {
  const changes = fileChanges(input, steps);
  // Also settles the commit that a run will record, before a prompt leaves time to change it.
  const checkout = changes.length + createdSubjects(steps).length === 0 ? undefined : checkoutOf(deps);
  const server = deps.tools.kubernetes?.()?.objects;
  if (checkout === undefined || server === undefined || changes.length === 0) return [];
  const entries = await readEntries(server, signal).catch(() => []);
  signal.throwIfAborted();
  const mark = (...parts: readonly string[]): string => markFor(deps, parts);
  const matches = entries.flatMap((entry) => {
    const reversals = new Set(entry.reversals);
    const undone = changes.filter(({ subject, setting, to }) => reversals.has(mark(subject, setting, to)));
    const doubtful = changes.filter(({ subject }) => entry.created.includes(mark(subject)));
    return undone.length + doubtful.length > 0 && isMissing(entry, checkout) ? { entry, undone, doubtful } : [];
  });
  // One pull brings all commits, so one warning says it all.
  const newest = matches.findLast(({ undone }) => undone.length > 0) ?? matches.at(-1);
  if (newest === undefined) return [];
  const { entry, undone, doubtful } = newest;
  const files = entry.isDirty ? 'uncommitted changes' : `commit ${shortCommit(entry.commit)}`;
  const when = `${new Date(entry.at).toISOString().slice(0, 16).replace('T', ' ')} UTC`;
  return [
    {
      ...byRule('file-behind'),
      message: `the file ${undone.length > 0 ? 'would' : 'may'} undo what ${entry.computer} applied on ${when} from ${files}, which this checkout lacks: ${titlesText(undone.length > 0 ? undone : doubtful)}`,
      hint: entry.isDirty
        ? 'Run `git pull`, and plan again. If that brings nothing, those changes are not pushed yet.'
        : 'Run `git pull`, and plan again. If that commit was rewritten or dropped on purpose, go on.',
    },
  ];
}

/**
 * Records the changes of a round. A reversal matches only once its change is in effect, so a change that the round does not make does no harm.
 * Returns false if the cluster could not store them.
 */
export async function recordCommit({ parts: deps, input, steps, signal }: Run): Promise<boolean> {
  const reversals = fileChanges(input, steps).map(({ subject, setting, from }) =>
    markFor(deps, [subject, setting, from]),
  );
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
    };
    // The user has gone on without such a commit. If it was rewritten, every later change of its nodes would get a warning.
    const earlier = entries
      .filter((one) => one !== same)
      .map((one) => (one.created.length > 0 && isMissing(one, checkout) ? { ...one, created: [] } : one));
    const data = { [KEY]: JSON.stringify([...earlier, entry].slice(-MAX_ENTRIES)) };
    await putRecord(server, RECORDS.commits, { data }, { signal, timeoutMs: TIMEOUT_MS });
    return true;
  } catch {
    return false;
  }
}

/** Uncommitted changes of another clone count as missing until this one has a later commit of the files. */
function isMissing(entry: Entry, { history, commit, clone }: Checkout): boolean {
  if (entry.commit === commit) return entry.isDirty && entry.clone !== clone;
  const answer = history.ancestry(entry.commit);
  return answer.kind === 'known' && answer.value !== 'included';
}

/** Only the cluster's own files count: a checkout may lack any commit that changes something else. */
function checkoutOf({ cluster, gitHistory, tools }: RunDeps): Checkout | undefined {
  const history = gitHistory?.(dirname(cluster.file));
  const files = [cluster.file, ...(cluster.filesRead?.() ?? []), ...Object.keys(cluster.addonFiles ?? {})];
  // Ichor itself rewrites the saved Secrets.
  const answer = history?.lastChange(files.filter((file) => file !== cluster.keep?.file));
  if (history === undefined || answer?.kind !== 'known') return undefined;
  return { ...answer.value, history, clone: markOf(tools.digest, history.id) };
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

function titlesText(changes: readonly FileChange[]): string {
  const titles = [...new Set(changes.map(({ title }) => title))];
  const more = titles.length - MAX_TITLES;
  return `${titles.slice(0, MAX_TITLES).join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
}
