/** What a clone on this computer knows of its commits. No answer needs the network. */

export interface GitRevision {
  readonly commit: string;
  /** The files have changes that are not committed. */
  readonly isDirty: boolean;
}

export type GitAnswer<T> =
  | { readonly kind: 'known'; readonly value: T }
  | { readonly kind: 'unknown'; readonly why: string };

/** `fetched`: the clone has the commit, but not in the history of HEAD. `absent`: it does not have it at all. */
export type Ancestry = 'included' | 'fetched' | 'absent';

/** Each answer is given once and then kept, like the files that a command has read: a `git pull` during a prompt changes neither. */
export interface GitHistory {
  /** Tells this clone from all others, on any computer. */
  readonly id: string;
  /** HEAD, and whether the folder differs from it. */
  head(): GitAnswer<GitRevision>;
  /** The last commit that has changed one of the files, and whether one differs from it. */
  lastChange(files: readonly string[]): GitAnswer<GitRevision>;
  ancestry(commit: string): GitAnswer<Ancestry>;
}

/** The history of the clone that contains the folder. Opening it runs nothing, and never fails. */
export type OpenGitHistory = (folder: string) => GitHistory;

export function shortCommit(commit: string): string {
  return commit.slice(0, 12);
}
