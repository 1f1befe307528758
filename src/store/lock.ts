/** The lock that lets only one run change a cluster at a time. It belongs to a process, and becomes free when that process ends. */
import type { LockOwner } from '../base/file-lock.ts';

export type { LockOwner } from '../base/file-lock.ts';

export interface HeldLock {
  /** Aborts when the lock is about to be lost, so the work under it must stop. Absent for locks that cannot be lost. */
  readonly lost?: AbortSignal;
  /** Idempotent. */
  release(): Promise<void>;
}

export type LockAttempt =
  | { readonly kind: 'held'; readonly lock: HeldLock }
  /** `path` is the lock file. It is set if this computer cannot determine whether the owner is still running. */
  | { readonly kind: 'taken'; readonly owner: LockOwner; readonly path?: string };

export interface LockStore {
  /** Does not wait for a live owner. A dead owner's lock is taken over; a shared store first waits for its Lease to expire. */
  acquire(cluster: string, owner: LockOwner, signal?: AbortSignal): Promise<LockAttempt>;
}
