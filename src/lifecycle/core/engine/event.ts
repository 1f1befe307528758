/** The one stream of events of a run. The terminal, `--output json`, the journal and the web view all render these and nothing else. */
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
  /** Milliseconds since the epoch, by the run's clock. */
  readonly time: number;
  readonly node?: string;
  /** Id of the step. */
  readonly step?: string;
}

export type EventBody =
  | { readonly kind: 'run-started'; readonly cluster: string; readonly command: string; readonly commit?: string }
  /** `complete` false: one node was read again while a step waited. */
  | { readonly kind: 'observed'; readonly nodes: readonly NodeObservation[]; readonly complete: boolean }
  | { readonly kind: 'plan'; readonly plan: Plan }
  | { readonly kind: 'step-started'; readonly description: string; readonly expectedMs: number }
  /** Sent when what is waited for changes, and again every ten seconds. `since` is the epoch time from which the step has waited, its time in a queue apart. */
  | {
      readonly kind: 'step-waiting';
      readonly what: string;
      readonly since: number;
      readonly sinceMs: number;
      readonly expectedMs: number;
      readonly deadlineMs: number;
    }
  /** With `manual` the step waits until somebody has done that with the node; it is sent once. */
  | { readonly kind: 'step-progress'; readonly message: string; readonly manual?: ManualTask }
  | { readonly kind: 'step-done'; readonly evidence: string; readonly tookMs: number }
  | { readonly kind: 'step-skipped'; readonly evidence: string }
  /** It turned out that this plan cannot bring it about; the run plans anew when the other steps have ended. */
  | { readonly kind: 'step-replanned'; readonly why: string }
  /** Not run, because a step that it waits for failed or the run was stopped. */
  | { readonly kind: 'step-blocked'; readonly by: string }
  | { readonly kind: 'step-failed'; readonly code: IchorErrorCode; readonly message: string; readonly hint?: string }
  | { readonly kind: 'condition'; readonly condition: Condition }
  | { readonly kind: 'drill'; readonly drill: NodeDrill }
  | { readonly kind: 'run-finished'; readonly exit: RunExit; readonly message: string; readonly hint?: string };

/** The exit codes with which a run can end. */
export type RunExit = 0 | 1 | 2 | 3 | 4 | 5 | 130;

/** Takes every event in order. It must not throw; a sink that cannot write reports that by its own means. */
export type EventSink = (event: RunEvent) => void;

export interface NodeDrill {
  /** The longest time without an answer at the endpoint; absent when it did not answer from here before the drill either. */
  readonly endpointSilentMs?: number;
  /** The longest time for which Kubernetes was seen to have the Node as not Ready. */
  readonly notReadyMs: number;
  /** The longest time in which no API server answered: the Node and the pods were not seen then. Absent where one always did. */
  readonly unwatchedMs?: number;
  /** Of the pods that were not Pending before, and could run on another node. */
  readonly longestPending?: { readonly pod: string; readonly ms: number };
  /** From the reboot until the node, its pods and its volumes were as before. */
  readonly healthyMs: number;
}
