/** The interface through which a run saves etcd before it changes the cluster. `app/backups/take-backup.ts` implements it. */

export interface SnapshotStore {
  /**
   * Resolves with the path of the new file once it has been read back. If the secrets bundle does not decrypt the snapshot, the file is
   * stored and this rejects with `MissingKeyError`; before a recovery it only warns.
   */
  save(chunks: AsyncIterable<Uint8Array>, how?: SnapshotOccasion): Promise<string>;
  /** Why `save` is certain to be refused. It changes nothing. */
  obstacle?(): Promise<{ readonly message: string; readonly hint?: string } | undefined>;
  /** Absent if the run can never take the daily backup of a cluster without backup settings. */
  readonly daily?: DailyBackupStore;
}

export interface DailyBackupStore {
  /** True if this computer takes the cluster's daily backup, and today's is missing. */
  readonly isDue: () => Promise<boolean>;
  /** Works like `SnapshotStore.save`, and then deletes the daily backups that have expired. */
  readonly save: (chunks: AsyncIterable<Uint8Array>) => Promise<string>;
  readonly warn: (text: string) => void;
}

export interface SnapshotOccasion {
  /** True if the run resumes an upgrade. Only the newest such snapshot is kept, so that retries do not evict the pre-upgrade ones. */
  readonly isResumed?: boolean;
  /** True if the nodes are about to lose this data. Such a snapshot is never pruned, and saving it prunes no others. */
  readonly isBeforeRecovery?: boolean;
  /** Like `isBeforeRecovery`, for a rebuild or destroy. */
  readonly isBeforeWipe?: boolean;
  /** True if the snapshot must be readable while the cluster is down. Saving rejects if no such place is known. */
  readonly mustOutliveNode?: boolean;
}
