/** What a clone on this computer knows of its commits. No answer needs the network. */

export interface GitRevision {
  readonly commit: string;
  /** The files have changes that are not committed. */
  readonly isDirty: boolean;
}

/** What one commit has changed in some files. */
export interface GitEdit {
  /** In seconds since 1970. */
  readonly committedAt: number;
  /** The author's date and address, which a rebase and an amend keep. */
  readonly authorship: string;
  readonly addedLines: readonly string[];
  readonly removedLines: readonly string[];
}

export type GitAnswer<T> =
  | { readonly kind: 'known'; readonly value: T }
  | { readonly kind: 'unknown'; readonly why: string };

/** `fetched`: the clone has the commit, but not in the history of HEAD. `absent`: it does not have it at all. */
export type Ancestry = 'included' | 'fetched' | 'absent';

export interface GitClone {
  /** Its top folder, as an absolute path. */
  readonly root: string;
  /** Absent if HEAD is detached. */
  readonly branch?: string;
  /** URLs by name. */
  readonly remotes: Readonly<Record<string, string>>;
  readonly hasCommit: boolean;
  /** Git tracks a file in the folder. */
  readonly hasFolder: boolean;
}

/** The first thing that keeps the folder's content from the server, as far as the last push or fetch shows. */
export type PushState =
  | 'no-repository'
  | 'no-commit'
  | 'no-remote'
  | 'no-branch'
  | 'uncommitted'
  | 'unpushed'
  | 'pushed';

export interface SyncedPart {
  /** A branch, tag or commit. Without it, any branch of a remote counts. */
  readonly revision?: string;
  /** Only changes below it count. Without it, all commits do, and uncommitted changes do not. */
  readonly folder?: string;
}

/** Whether Git can be asked about a directory. `refused` is most often a repository that belongs to another user. */
export type GitAccess =
  | { readonly kind: 'readable' | 'no-repository' | 'no-git' }
  | { readonly kind: 'refused'; readonly root: string; readonly why: string };

/** A file as it is on disk. */
export interface FileVersion {
  /** The id that Git gives this content. It is an unkeyed hash of what may be a secret, so never store or show it. */
  readonly blob: string;
  /** In milliseconds since 1970. */
  readonly modifiedAt: number;
}

/** Each answer is given once and then kept, like the files that a command has read: a `git pull` during a prompt changes neither. */
export interface GitHistory {
  /** Tells this clone from all others, on any computer. */
  readonly id: string;
  /** HEAD, and whether the folder differs from it. */
  head(): GitAnswer<GitRevision>;
  /** The last commit that has changed one of the files, and whether one differs from it. */
  lastChange(files: readonly string[]): GitAnswer<GitRevision>;
  /** The edits of the files in the history of HEAD that were committed after that time, newest first. Without a time, those of the last change. */
  edits(files: readonly string[], after?: GitEdit['committedAt']): GitAnswer<readonly GitEdit[]>;
  ancestry(commit: string): GitAnswer<Ancestry>;
  /** The ids of all file contents in the recent history of HEAD. */
  blobs(): GitAnswer<readonly string[]>;
  /** Needs neither Git nor a repository. Undefined for anything but a readable, regular file. */
  versionOf(file: string): FileVersion | undefined;
  access(): GitAccess;
  clone(): GitAnswer<GitClone>;
  pushState(synced: SyncedPart): GitAnswer<PushState>;
}

/** The history of the clone that contains the folder. Opening it runs nothing, and never fails. */
export type OpenGitHistory = (folder: string) => GitHistory;

export function shortCommit(commit: string): string {
  return commit.slice(0, 12);
}
