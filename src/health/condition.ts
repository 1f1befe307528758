/** A named health condition and its state: what `status` and the end of every run print (Talos' `pkg/conditions`). */

/**
 * The order in which a cluster can come up: nothing of a later stage can hold while an earlier one fails. `parts`: what
 * images, hardware and features promise.
 */
export type ConditionStage = 'talos-api' | 'kubernetes-api' | 'ready' | 'parts';

/**
 * `running`: being checked. `waiting`: not so, for a reason outside Ichor that is no failure (no CNI yet, a Node that was edited).
 * `skipped`: does not apply here. `failed`: checked and not so. A check that could not be made is `failed` with the reason, never passed.
 */
export type ConditionState = 'running' | 'succeeded' | 'skipped' | 'waiting' | 'failed';

export interface Condition {
  /** kebab-case, stable: `etcd-healthy`. */
  readonly name: string;
  readonly title: string;
  readonly stage: ConditionStage;
  readonly state: ConditionState;
  /** One sentence: what was seen, or why it is not so. */
  readonly message: string;
  /** Per node, what it was judged by. */
  readonly evidence: readonly string[];
  /** What to do about it, where that is known. */
  readonly hint?: string;
  /** Of a failure that no waiting heals. */
  readonly isLasting?: true;
  /** Present if the check has called an address as a client, and failed. */
  readonly failure?: ClientFailure;
}

/** `name`: the certificate is the cluster's, and lacks the name. `answer`: the server has replied with an error. */
export type ClientFailure = 'refused' | 'silent' | 'unresolved' | 'certificate' | 'name' | 'answer';
