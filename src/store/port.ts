/** The store for Ichor's state outside clusters and the user's repository: local files, or a Kubernetes API shared by several processes. */
import type { Journal } from './journal.ts';
import type { LockStore } from './lock.ts';
import type { Notes } from './notes.ts';
import type { Records } from './records.ts';

export interface Store {
  /** The store's location in messages: a folder, or `namespace ichor-store`. */
  readonly place: string;
  /** True if other computers use the store too. A shared store may be temporarily unreachable. */
  readonly isShared: boolean;
  readonly locks: LockStore;
  /** The journals of runs and of boot servers. */
  readonly journal: Journal;
  notes(cluster: string): Notes;
  readonly records: Records;
  /** Registers this process as one of the replicas among which the clusters are divided. Absent if the store does not support replicas. */
  divide?(options: DivisionOptions): Promise<Division>;
}

export interface DivisionOptions {
  readonly clusters: readonly string[];
  /** A cluster is not handed to another replica while this returns true, or while this process holds the cluster's lock. */
  isBusyWith(cluster: string): boolean;
  /**
   * Called with the reason when the store fails, and with undefined when it recovers. Meanwhile the replica keeps its clusters and takes no
   * new ones.
   */
  onProblem(why: string | undefined): void;
}

/** The clusters assigned to one replica. They are rebalanced as replicas join and leave. */
export interface Division {
  /** Updates the list of all clusters after the files have changed. */
  follow(clusters: readonly string[]): void;
  /** Returns a signal that aborts when this replica loses the cluster; undefined if it does not own the cluster. */
  claim(cluster: string): AbortSignal | undefined;
  /** Immediately releases this replica's clusters to the other replicas. */
  close(): Promise<void>;
}
