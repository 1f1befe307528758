/** The lock: one run at a time changes a cluster. It belongs to a process and falls free when that process is no more. */
import type { LockOwner } from '../base/file-lock.ts';

export type { LockOwner } from '../base/file-lock.ts';

export interface HeldLock {
  /** Aborts when the lock may soon be another's: the work under it must stop. Absent where that cannot happen. */
  readonly lost?: AbortSignal;
  /** Releases it; more than once does no harm. */
  release(): Promise<void>;
}

export type LockAttempt =
  | { readonly kind: 'held'; readonly lock: HeldLock }
  /** `path` names the lock's file if this computer cannot tell whether its owner still runs. */
  | { readonly kind: 'taken'; readonly owner: LockOwner; readonly path?: string };

export interface LockStore {
  /** Does not wait for an owner that lives. A dead one's lock is taken over: in a shared store after the time that it takes to be sure. */
  acquire(cluster: string, owner: LockOwner, signal?: AbortSignal): Promise<LockAttempt>;
}
