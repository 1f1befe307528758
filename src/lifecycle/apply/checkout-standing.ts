/** Works out whether this checkout includes the files of a recorded run. Git is asked where it can answer, and the files themselves otherwise. */
import { dirname } from 'node:path';
import { shortCommit, type FileVersion, type GitHistory, type GitRevision } from '../../base/git-history.ts';
import { once } from '../../base/once.ts';
import { markOf } from '../../observe/machine-config/applied-settings.ts';
import type { Cluster } from '../../spec/model.ts';
import { secretSourcesOf } from '../../spec/secret-sources.ts';
import type { RunDeps } from '../core/runner/operation.ts';
import { fingerprintOf, isRewriteOf, type Fingerprint } from './commit-fingerprint.ts';
import { isCommit, type Entry } from './commit-record.ts';

/** If Git cannot name a commit, `commit` is a keyed digest of the files. */
export interface Checkout extends GitRevision {
  readonly history: GitHistory;
  readonly clone: string;
  readonly files: readonly string[];
  readonly secretFiles: readonly string[];
  /** The secrets bundle, which nobody edits by hand. */
  readonly bundle: string;
  readonly mark: (text: string) => string;
  /** The marks of the files' contents, now and in the history. */
  readonly contents: () => ReadonlySet<string>;
}

export type Standing =
  | 'included'
  | 'older'
  /** The checkout has the run's commit, and the run applied further changes from another clone. */
  | 'uncommitted'
  /** The clone is shallow, and not even the times tell which of the two commits came first. */
  | 'unordered'
  /** Git cannot tell, and nothing suggests that the checkout is older. */
  | 'unproven';

/** Only the cluster's own files count: a checkout may lack any commit that changes something else. */
export function checkoutOf({ cluster, gitHistory, tools }: RunDeps): Checkout | undefined {
  const history = gitHistory?.(dirname(cluster.file));
  if (history === undefined) return undefined;

  const secretFiles = sentSecretFiles(cluster);
  const read = [cluster.file, ...(cluster.filesRead?.() ?? []), ...Object.keys(cluster.addonFiles ?? {})];
  const files = [...new Set([...read, ...secretFiles])].filter((file) => file !== cluster.keep?.file);

  const mark = (text: string): string => markOf(tools.digest, text);
  const blobs = versionsOf(history, files).map(({ blob }) => blob);
  const contents = once(() => {
    const earlier = history.blobs();
    return new Set([...blobs, ...(earlier.kind === 'known' ? earlier.value : [])].map(mark));
  });

  const last = history.lastChange(files);
  const revision =
    last.kind === 'known' ? last.value : { commit: shortCommit(tools.digest(blobs.join())), isDirty: false };

  return { ...revision, history, files, secretFiles, bundle: cluster.secrets, mark, contents, clone: mark(history.id) };
}

/** The saved Secrets do not count, since Ichor itself rewrites them. */
function sentSecretFiles(cluster: Cluster): readonly string[] {
  return secretSourcesOf(cluster).flatMap((source) => {
    if (source.kind !== 'reference') return source.file === cluster.keep?.file ? [] : source.file;
    return source.isSent && 'path' in source.reference ? source.reference.path : [];
  });
}

/** Returns what a run records about the files that its commit does not cover. */
export function uncommittedFiles(checkout: Checkout): Pick<Entry, 'files' | 'modifiedAt'> {
  const { history, commit, mark } = checkout;
  const isUncommitted = (file: string): boolean => {
    const last = history.lastChange([file]);
    return last.kind === 'unknown' || last.value.isDirty;
  };
  const own = isCommit(commit) ? checkout.secretFiles.filter(isUncommitted) : checkout.files;
  const files = versionsOf(history, own).map(({ blob }) => mark(blob));
  const times = isCommit(commit) ? [] : timesOf(checkout);

  return { files, modifiedAt: times.length === 0 ? undefined : Math.max(...times) };
}

export function standingOf(checkout: Checkout, entry: Entry, entries: readonly Entry[]): Standing {
  if (!isCommit(entry.commit))
    return isEditedSince(checkout, entry) || hasFilesOf(checkout, entry) ? 'included' : 'unproven';
  if (!isCommit(checkout.commit)) return 'unproven';

  // Uncommitted changes of another clone count as missing until this one has a later commit of the files.
  if (entry.commit === checkout.commit)
    return entry.isDirty && entry.clone !== checkout.clone ? 'uncommitted' : 'included';
  if (hasCommit(entry, entries, checkout)) return 'included';

  return checkout.history.ancestry(entry.commit).kind === 'known' ? 'older' : shallowStanding(entry, entries, checkout);
}

/** True if the run used a secret file that Git did not have, and that this checkout has never seen. */
export function lacksSecretFiles(checkout: Checkout, entry: Entry): boolean {
  return isCommit(entry.commit) && entry.clone !== checkout.clone && !hasFilesOf(checkout, entry);
}

/** Says why Git cannot compare the checkout with a run, and how to change that. */
export function obstacleOf(checkout: Checkout, entry: Entry): { readonly why: string; readonly hint: string } {
  const access = checkout.history.access();

  if (access.kind === 'no-git')
    return { why: '`git` is not installed', hint: 'Install Git, so that Ichor can read the repository.' };
  if (access.kind === 'refused')
    return {
      why: access.why,
      hint: `Make the repository readable. If it belongs to another user, run \`git config --global --add safe.directory ${access.root}\`.`,
    };

  if (!isCommit(checkout.commit))
    return {
      why: 'its files are not in a Git repository',
      hint: 'Run Ichor in an up-to-date clone that has its `.git` directory.',
    };

  if (isCommit(entry.commit) && checkout.history.ancestry(entry.commit).kind === 'unknown')
    return {
      why: 'the clone is shallow',
      hint: 'Fetch the history with `git fetch --unshallow`, or with `fetch-depth: 0` in GitHub Actions.',
    };

  return {
    why: 'that run used files that are not in its history',
    hint: `Run \`git pull\`, and get the current version of any secret file that Git does not track from ${entry.computer}.`,
  };
}

/** True if Git proves that the history has the entry's commit, under any id. */
export function hasCommit(entry: Entry, entries: readonly Entry[], checkout: Checkout): boolean {
  const descendants = entries.filter(({ ancestors = [] }) => ancestors.includes(entry.commit));
  return [entry, ...descendants].some((one) => isInHistory(one, checkout));
}

/** The record's order or an earlier time shows that a shallow clone is older. A later time proves nothing, since a stale branch has one too. */
function shallowStanding(entry: Entry, entries: readonly Entry[], checkout: Checkout): Standing {
  const earlier = entries.slice(0, entries.indexOf(entry)).map(({ commit }) => commit);
  if ([...earlier, ...(entry.ancestors ?? [])].includes(checkout.commit)) return 'older';

  const own = ownFingerprint(checkout)?.committedAt;
  const other = entry.fingerprint?.committedAt;
  if (own === undefined || other === undefined || own === other) return 'unordered';

  return own < other ? 'older' : 'unproven';
}

function hasFilesOf({ contents }: Checkout, { files = [] }: Entry): boolean {
  return files.every((file) => contents().has(file));
}

/**
 * Somebody who uses no version control edits one directory in place. An older archive that is unpacked there has older times, and a copy
 * renews the time of every file.
 */
function isEditedSince(checkout: Checkout, { clone, modifiedAt = Infinity }: Entry): boolean {
  const times = timesOf(checkout);
  const isCopy = times.length > 1 && times.every((time) => time > modifiedAt);

  return clone === checkout.clone && !isCopy && times.some((time) => time >= modifiedAt);
}

/** Empty in a repository that Git cannot read, where a checkout of any commit gives the files a new time. */
function timesOf({ history, files, bundle }: Checkout): readonly number[] {
  if (['no-git', 'refused'].includes(history.access().kind)) return [];
  return versionsOf(history, [...files, bundle]).map(({ modifiedAt }) => modifiedAt);
}

function versionsOf(history: GitHistory, files: readonly string[]): readonly FileVersion[] {
  return files.flatMap((file) => history.versionOf(file) ?? []);
}

function isInHistory({ commit, fingerprint }: Entry, { history, files, mark }: Checkout): boolean {
  const ancestry = history.ancestry(commit);
  if (ancestry.kind === 'unknown') return false;
  if (ancestry.value === 'included') return true;
  if (fingerprint === undefined) return false;
  const later = history.edits(files, fingerprint.committedAt);
  return later.kind === 'known' && later.value.some((edit) => isRewriteOf(fingerprint, edit, mark));
}

export function ownFingerprint({ history, files, mark }: Checkout): Fingerprint | undefined {
  const last = history.edits(files);
  const edit = last.kind === 'known' ? last.value[0] : undefined;
  return edit && fingerprintOf(edit, mark);
}
