/**
 * The journal records each run on a cluster, for people to read. Resuming never depends on it, so a write failure never stops a run. Each
 * record is stored completely or not at all.
 */

/** JSON data. Callers must keep secrets out of it. */
export interface JournalRecord {
  readonly v: number;
  readonly runId: string;
  readonly seq: number;
  readonly time: number;
  readonly kind: string;
}

export interface RunSummary {
  readonly runId: string;
  /** The time of the first record, in milliseconds since the epoch. */
  readonly startedAt: number;
}

export interface Journal {
  /** Resolves when the record is stored. A run's records keep their call order; a failed write is retried with the next one. */
  append(cluster: string, record: JournalRecord): Promise<void>;
  /** Newest first. A store may drop old runs. */
  runs(cluster: string): Promise<readonly RunSummary[]>;
  /**
   * Returns a run's records in order, or none for an unknown run. Skips lines truncated by a crash, and rejects if a newer Ichor wrote any
   * line.
   */
  read(cluster: string, runId: string): Promise<readonly unknown[]>;
}
