/** All that Ichor keeps outside the clusters and your repository: in files of this computer, or in a Kubernetes API that several processes share. */
import type { Journal } from './journal.ts';
import type { LockStore } from './lock.ts';
import type { Notes } from './notes.ts';
import type { Records } from './records.ts';

export interface Store {
  /** For messages: a folder, or `namespace ichor-store`. */
  readonly place: string;
  /** Processes on other computers use it too, and it may be out of reach for a while. */
  readonly isShared: boolean;
  readonly locks: LockStore;
  /** Runs, and the records of the boot servers. */
  readonly journal: Journal;
  notes(cluster: string): Notes;
  readonly records: Records;
  /** Joins the replicas that watch these clusters. Absent where a process watches alone. */
  divide?(needs: DivisionNeeds): Promise<Division>;
}

export interface DivisionNeeds {
  readonly clusters: readonly string[];
  /** Such a cluster is not handed over, nor is one whose lock this process has. */
  isBusyWith(cluster: string): boolean;
  /** Why the store cannot be used, and undefined when it can again. The replica keeps its clusters meanwhile, and gets no others. */
  onProblem(why: string | undefined): void;
}

/** The share of one replica. The shares even out as replicas come and go. */
export interface Division {
  /** All clusters, when the files have changed. */
  follow(clusters: readonly string[]): void;
  /** Undefined for a cluster of another replica. Else a signal that aborts when it becomes one. */
  claim(cluster: string): AbortSignal | undefined;
  /** Hands all clusters over at once. */
  close(): Promise<void>;
}
