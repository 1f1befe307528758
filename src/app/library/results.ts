/** What an open cluster hands to its caller. The values have further fields, which any release may change. */
import type { IchorError } from '../../base/errors.ts';
import type { Finding } from './files.ts';

export interface Plan {
  readonly v: 1;
  readonly cluster: string;
  readonly specDigest: string;
  readonly createdAt: number;
  /** In dependency order. */
  readonly steps: readonly Step[];
  /** The nodes that differ from the file and are left alone. */
  readonly differences: readonly { readonly node: string; readonly why: string }[];
  readonly findings: readonly Finding[];
  readonly consents?: readonly PlannedConsent[];
  readonly estimateMs: number;
}

export interface Step {
  readonly v: 1;
  readonly id: string;
  readonly kind: string;
  readonly node?: string;
  readonly impact: string;
  readonly preconditions: readonly string[];
  readonly waitsFor: readonly string[];
  readonly waitingFor: string;
  readonly estimateMs: number;
}

/** `confirm` takes it as `ACTION:SUBJECT`. */
export interface Consent {
  readonly action: string;
  readonly subject: string;
  readonly loss: string;
  /** Without a `required` consent the plan is refused, and without an `optional` one it does less. Nobody is asked for an `override`. */
  readonly need: 'required' | 'optional' | 'override';
  readonly node?: string;
}

export interface PlannedConsent extends Consent {
  /** Absent if the consent is missing. */
  readonly givenAs?: string;
}

export interface Observation {
  readonly v: 1;
  readonly at: number;
  readonly nodes: readonly { readonly node: string }[];
}

export interface Condition {
  readonly name: string;
  readonly title: string;
  readonly stage: string;
  readonly state: 'succeeded' | 'failed' | 'waiting' | 'running' | 'skipped';
  readonly message: string;
  readonly evidence: readonly string[];
  readonly nodes?: readonly string[];
  readonly hint?: string;
}

export interface Cause {
  readonly rule: string;
  readonly nodes: readonly string[];
  readonly message: string;
  readonly why: string;
  readonly remedy: string;
}

export interface Status {
  readonly observation: Observation;
  readonly plan: Plan;
  readonly conditions: readonly Condition[];
  readonly causes: readonly Cause[];
}

export interface RunResult {
  /** The command line's exit code. */
  readonly exit: number;
  readonly message: string;
  readonly hint?: string;
  readonly error?: IchorError;
  /** The last plan. */
  readonly plan?: Plan;
  readonly outcomes: readonly (
    | { readonly kind: 'done' | 'skipped' | 'replanned' | 'blocked' | 'interrupted'; readonly step: Step }
    | { readonly kind: 'failed'; readonly step: Step; readonly error: IchorError }
  )[];
  readonly conditions: readonly Condition[];
}

export interface TakenBackup {
  readonly location: string;
  readonly sizeBytes: number;
  readonly recipients: readonly string[];
}

export interface EventHead {
  readonly runId: string;
  readonly seq: number;
  readonly time: number;
  readonly node?: string;
  readonly step?: string;
}

export type RunEvent = EventHead &
  Readonly<
    | { kind: 'run-started'; cluster: string; command: string; commit?: string }
    | { kind: 'observed'; nodes: Observation['nodes']; complete: boolean }
    | { kind: 'plan'; plan: Plan; title?: string }
    | { kind: 'step-started'; description: string; expectedMs: number }
    | { kind: 'step-waiting'; what: string; since: number; sinceMs: number; expectedMs: number; deadlineMs: number }
    | { kind: 'step-progress'; message: string }
    | { kind: 'step-done'; evidence: string; tookMs: number; remark?: string }
    | { kind: 'step-skipped'; evidence: string }
    | { kind: 'step-replanned'; why: string }
    | { kind: 'step-blocked'; by: string }
    | { kind: 'step-failed'; code: string; message: string; hint?: string }
    | { kind: 'condition'; condition: Condition }
    | { kind: 'drill'; drill: { endpointSilentMs?: number; notReadyMs: number; healthyMs: number } }
    | { kind: 'run-finished'; exit: number; message: string; hint?: string }
  >;
