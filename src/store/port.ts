/** All that Ichor keeps outside the clusters and your repository: in files of this computer, or in a Kubernetes API that several processes share. */
import type { Journal } from './journal.ts';
import type { LockStore } from './lock.ts';
import type { Notes } from './notes.ts';
import type { Records } from './records.ts';

export interface Store {
  /** For messages: a folder, or `namespace ichor-store at 10.96.0.1:443`. */
  readonly place: string;
  /** Processes on other computers use it too, and it may be out of reach for a while. */
  readonly isShared: boolean;
  readonly locks: LockStore;
  /** Runs, and the records of the boot servers. */
  readonly journal: Journal;
  notes(cluster: string): Notes;
  readonly records: Records;
}
