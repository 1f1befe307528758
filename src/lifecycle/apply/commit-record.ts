/** Reads and writes the record of the checkouts from which the cluster was changed. */
import * as z from 'zod';
import { shortCommit } from '../../base/git-history.ts';
import type { ObjectServer } from '../../kubernetes/port.ts';
import { getRecord, putRecord, RECORDS } from '../../kubernetes/records.ts';

const KEY = 'commits.json';
const MARKS = z.array(z.string()).readonly();
const ENTRY = z.object({
  /**
   * The last commit that had changed the cluster file, or a file that it refers to. If Git could not tell, this is a shorter, keyed digest of
   * those files.
   */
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
  /** Keyed digests of the secret files whose content the commit lacks, or of all files if there is no commit. Written from Ichor 0.10 on. */
  files: MARKS.optional(),
  /** When the files were last edited. Set only for a directory that is not under version control. */
  modifiedAt: z.number().optional(),
  /** Keyed digests of the settings that failed their test. */
  failed: MARKS.optional(),
});
export type Entry = z.infer<typeof ENTRY>;

/** Together they keep the record below the size limit of a ConfigMap. */
const MAX_ENTRIES = 20;
export const MAX_MARKS = 1_000;
const TIMEOUT_MS = 10_000;

/**
 * Oldest first. A damaged record counts as empty: no later read could do better, so it would stop every run, and only a run replaces it.
 * Rejects if a newer Ichor wrote it, so that it is not overwritten.
 */
export async function readEntries(server: ObjectServer, signal: AbortSignal): Promise<readonly Entry[]> {
  const found = await getRecord(server, RECORDS.commits, { signal, timeoutMs: TIMEOUT_MS });
  try {
    return z.array(ENTRY).parse(JSON.parse(found?.data[KEY] ?? '[]'), { jitless: true });
  } catch {
    return [];
  }
}

export async function writeEntries(
  server: ObjectServer,
  entries: readonly Entry[],
  signal: AbortSignal,
): Promise<void> {
  const data = { [KEY]: JSON.stringify(entries.slice(-MAX_ENTRIES)) };
  await putRecord(server, RECORDS.commits, { data }, { signal, timeoutMs: TIMEOUT_MS });
}

/** False for the digest that stands in for a commit that Git could not name. */
export function isCommit(id: string): boolean {
  return id !== shortCommit(id);
}

export function sourceText({ isDirty, commit }: Entry): string {
  if (!isCommit(commit)) return 'files without a known commit';
  return isDirty ? 'uncommitted changes' : `commit ${shortCommit(commit)}`;
}
