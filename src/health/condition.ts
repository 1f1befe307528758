/** A named health condition and its state: what `status` and the end of every run print (Talos' `pkg/conditions`). */
import type { UnsyncedObject } from '../kubernetes/addons/sync-state.ts';

/** The stages of cluster start-up, in order; each needs the earlier ones. `parts` covers images, hardware and features. */
export type ConditionStage = 'talos-api' | 'kubernetes-api' | 'ready' | 'parts';

/**
 * `running`: being checked. `waiting`: not met, for a harmless reason outside Ichor (no CNI yet, an edited Node). `skipped`: does not apply.
 * `failed`: not met. A check that could not run is `failed` with the reason, never passed.
 */
export type ConditionState = 'running' | 'succeeded' | 'skipped' | 'waiting' | 'failed';

export interface Condition {
  /** The condition's stable id in kebab-case, such as `etcd-healthy`. */
  readonly name: string;
  readonly title: string;
  readonly stage: ConditionStage;
  readonly state: ConditionState;
  /** One sentence: what was observed, or why the condition is not met. */
  readonly message: string;
  /** The observations behind the verdict, per node. */
  readonly evidence: readonly string[];
  /** The nodes on which the condition is not met; empty if it does not judge single nodes. Absent if not recorded. */
  readonly nodes?: readonly string[];
  /** Why the condition is not met on each of `nodes`. Where it is absent, `message` says why. */
  readonly reasons?: Readonly<Record<string, string>>;
  /** The id of Talos' diagnostic, for each node whose reason is one. */
  readonly diagnostics?: Readonly<Record<string, string>>;
  /** Those of `nodes` that answer, and on which the check could not read what it needs. */
  readonly unreadNodes?: readonly string[];
  /** The check could not read what it needs from Kubernetes. A run keeps waiting for it, and its result is unknown. */
  readonly isUnread?: true;
  /** The nodes that have the very problem that `message` and `hint` describe. */
  readonly explainedNodes?: readonly string[];
  /** The lines of `evidence` about objects that are not in the wanted state. */
  readonly unmet?: readonly string[];
  /** The objects of Flux and Argo CD that are not in sync, or are suspended. */
  readonly unsynced?: readonly UnsyncedObject[];
  /** A `waiting` condition that needs no attention, since a controller is still at work on it. */
  readonly isInProgress?: true;
  /** True if the check ran on no node at all. */
  readonly isNotChecked?: true;
  /** The suggested fix, if known. */
  readonly hint?: string;
  /** True if the failure is permanent. */
  readonly isLasting?: true;
  /** Set if the check made a client call to an address, and the call failed. */
  readonly failure?: ClientFailure;
}

/**
 * Why a client call failed. `name`: the certificate is from the cluster's CA but does not list the host name. `answer`: the server replied
 * with an error.
 */
export type ClientFailure = 'refused' | 'silent' | 'unresolved' | 'certificate' | 'name' | 'answer';

/** A title states the wanted condition, so on its own it would read as the opposite of the failure. */
export function unmetText({ title, message }: Pick<Condition, 'title' | 'message'>): string {
  return `the check "${title}" is not met: ${message}`;
}
