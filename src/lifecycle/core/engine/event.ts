/** Defines the one stream of events of a run. The terminal, `--output json`, the journal and the web view all render these and nothing else. */
import type { Application } from '../../../kubernetes/addons/applications.ts';
import type { IchorErrorCode } from '../../../base/errors.ts';
import type { Condition } from '../../../health/condition.ts';
import type { NodeObservation } from '../../../observe/facts/observation.ts';
import type { ManualTask } from '../step/step-context.ts';
import type { Plan } from '../plan/plan.ts';

export type RunEvent = EventHead & EventBody;

interface EventHead {
  readonly v: 1;
  readonly runId: string;
  /** Counts from 1 without gaps in a run. */
  readonly seq: number;
  /** The time is in milliseconds since the epoch, by the run's clock. */
  readonly time: number;
  readonly node?: string;
  readonly step?: string;
}

export type EventBody =
  | { readonly kind: 'run-started'; readonly cluster: string; readonly command: string; readonly commit?: string }
  /** `complete` is false for the partial observations of a waiting step. */
  | { readonly kind: 'observed'; readonly nodes: readonly NodeObservation[]; readonly complete: boolean }
  /** `title` is the plan's headline. Absent for a plan without steps, or if not recorded. */
  | { readonly kind: 'plan'; readonly plan: Plan; readonly title?: string }
  | { readonly kind: 'step-started'; readonly description: string; readonly expectedMs: number }
  /**
   * Sent when the wait reason changes, and again every ten seconds. `since` is the epoch time at which the wait began, excluding time in a
   * queue.
   */
  | {
      readonly kind: 'step-waiting';
      readonly what: string;
      readonly since: number;
      readonly sinceMs: number;
      readonly expectedMs: number;
      readonly deadlineMs: number;
    }
  /**
   * `manual` is sent once and names a task that the user must do on the node while the step waits. `isNotice` marks a warning or hint, and
   * `isDetail` a message that a log prints only with `--verbose`.
   */
  | {
      readonly kind: 'step-progress';
      readonly message: string;
      readonly manual?: ManualTask;
      readonly isNotice?: true;
      readonly isDetail?: true;
    }
  /** `remark` is the part of the evidence that the plan could not know, such as the restarts that were seen. */
  | {
      readonly kind: 'step-done';
      readonly evidence: string;
      readonly tookMs: number;
      readonly remark?: string;
      /** The step's test has not passed. That stops nothing, since it did not pass before the change either. */
      readonly isUnproven?: true;
    }
  | { readonly kind: 'step-skipped'; readonly evidence: string }
  /** The step cannot succeed under this plan. The run replans when the other steps have ended. */
  | { readonly kind: 'step-replanned'; readonly why: string }
  /** Not run, because a step that it waits for failed or the run was stopped. */
  | { readonly kind: 'step-blocked'; readonly by: string }
  | { readonly kind: 'step-failed'; readonly code: IchorErrorCode; readonly message: string; readonly hint?: string }
  | { readonly kind: 'condition'; readonly condition: Condition }
  | { readonly kind: 'drill'; readonly drill: NodeDrill }
  | {
      readonly kind: 'run-finished';
      readonly exit: RunExit;
      readonly message: string;
      readonly hint?: string;
      readonly applications?: readonly Application[];
      /** Set if the message says that the cluster is up. `remarks` are the clauses that follow. */
      readonly up?: { readonly remarks: readonly string[] };
    };

/** A run ends with one of these exit codes. */
export type RunExit = 0 | 1 | 2 | 3 | 4 | 5 | 130;

/** Receives every event in order. It must not throw: a sink has to report its own write errors. */
export type EventSink = (event: RunEvent) => void;

export interface NodeDrill {
  /** The endpoint's longest outage. It is absent if it was unreachable from this computer before the drill. */
  readonly endpointSilentMs?: number;
  /** The longest time for which the Node was observed as NotReady. */
  readonly notReadyMs: number;
  /**
   * The longest gap in observing the Node and pods because no API server answered. It is absent if there was no
   * gap.
   */
  readonly unwatchedMs?: number;
  /**
   * The pod that was Pending longest, among pods that were not Pending before and could run on another node.
   */
  readonly longestPending?: { readonly pod: string; readonly ms: number };
  /** The time from the reboot until the node, its pods and its volumes had recovered. */
  readonly healthyMs: number;
}
