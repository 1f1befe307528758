/** The immutable state that a watch holds for each cluster. */
import { shortCommit } from '../../base/git-history.ts';
import type { ListedBackup } from '../../backup/names.ts';
import { IchorError, messageOf, type IchorErrorCode, type SourcePosition } from '../../base/errors.ts';
import type { Condition } from '../../health/condition.ts';
import type { Cause } from '../../health/diagnose.ts';
import type { ActiveRun, Evidence } from '../../health/evidence.ts';
import type { Expiry } from '../../health/expiry.ts';
import type { Plan } from '../../lifecycle/core/index.ts';
import type { Fact, Observation } from '../../observe/facts/observation.ts';
import type { Inventory } from '../../observe/inventory/inventory.ts';
import type { Cluster } from '../../spec/model.ts';
import type { Application } from '../../kubernetes/addons/applications.ts';
import type { HealthResult } from '../../health/results.ts';
import type { Change } from './change-log.ts';
import type { Examination } from './examiner.ts';

export interface ClusterState {
  /** The cluster's name, or the file's path if the file has never loaded. */
  readonly name: string;
  readonly file: string;
  /** Present if `file` is a talosconfig: the flags that give a command access to the cluster. */
  readonly accessFlags?: readonly string[];
  /** The last spec that loaded without errors. */
  readonly spec?: Cluster;
  /** The commit that `spec` was loaded from. */
  readonly revision?: string;
  /** The error that prevents using the current files. */
  readonly fileError?: Trouble;
  /** False while another replica watches the cluster. */
  readonly isMine: boolean;
  /** The result of the last successful poll. */
  readonly poll?: PollResult;
  /** The error of the latest poll. Unreachable machines are reported in `poll`, not here. */
  readonly error?: Trouble;
  /** The time when the latest poll succeeded or failed, in epoch milliseconds. */
  readonly polledAt?: number;
  readonly polls: number;
  readonly failedPolls: number;
  /** Problems keyed by actor name. Undefined until that actor first reports. */
  readonly reports: Readonly<Record<string, readonly Problem[] | undefined>>;
  /** The actors whose last turn ended with an error. */
  readonly failingActors?: readonly string[];
  /** Set only with `--apply`. */
  readonly apply?: ApplyStatus;
}

/** The rollout status of a revision. */
export interface ApplyStatus {
  /** A `waiting` rollout continues automatically. A `held` or `failed` rollout needs a person to act. */
  readonly state: 'applied' | 'running' | 'waiting' | 'held' | 'failed';
  /** The commit, or a digest of the file. */
  readonly revision: string;
  readonly message: string;
  readonly fix?: string;
  /** True only in the first `applied` status after a run. */
  readonly hasRun: boolean;
  /** The cluster has matched this revision, and no run has begun since. A difference is then drift. */
  readonly wasApplied: boolean;
}

export interface PollResult {
  readonly startedAt: number;
  readonly tookMs: number;
  /** The file that the machines were compared with. */
  readonly spec: Cluster;
  readonly observation: Observation;
  readonly inventory: Inventory;
  /** The plan that `ichor apply` would make if run without `--confirm`. */
  readonly plan: Plan;
  readonly conditions: readonly Condition[];
  readonly evidence: Evidence;
  readonly causes: readonly Cause[];
  readonly results: readonly HealthResult[];
  readonly certificates: readonly Expiry[];
  readonly applications?: readonly Application[];
  /** The cluster's backups, newest first. */
  readonly backups: Fact<readonly ListedBackup[]>;
  readonly run?: ActiveRun;
  /** The nodes that have announced a reboot, and may still be coming back. */
  readonly rebooting?: readonly string[];
  /** When a run or such a reboot was last seen. */
  readonly disruptedAt?: number;
  /** What the doctor's rules added when they last ran. */
  readonly examination?: Examination;
  /** What has changed in the cluster within the last hour. */
  readonly changes?: readonly Change[];
}

/** A problem to alert on. Name, node and subject identify it within its cluster. */
export interface Problem {
  /** The alert name, such as `NodeDown`. */
  readonly name: string;
  readonly node?: string;
  readonly subject?: string;
  readonly severity: 'critical' | 'warning';
  /** Describes the problem in a complete sentence. */
  readonly summary: string;
  /** What differs, in a `Drift` alert. */
  readonly difference?: string;
  /** The suggested fix, as a command or a sentence. */
  readonly fix?: string;
  /** The health rule that diagnosed the problem's cause. */
  readonly cause?: string;
  /** When the fault began, if the evidence shows that. The wait of `--alert-after` counts from then. */
  readonly beganAt?: number;
  /** True if a run or rollout in progress explains the problem. */
  readonly isPlanned?: boolean;
  /** The actor that reported the problem. Absent if a poll found it. */
  readonly reportedBy?: string;
}

export interface Trouble {
  readonly code: IchorErrorCode;
  readonly message: string;
  readonly hint?: string;
  readonly where?: SourcePosition;
  /** The commit whose files have the error. */
  readonly revision?: string;
}

/** The message with its location: `clusters/home.yaml:12: not valid YAML … (commit 1a2b3c4)`. */
export function troubleText({ message, where, revision }: Trouble): string {
  const placed =
    where === undefined ? message : `${where.file}:${where.line}: ${message.replace(`${where.file}: `, '')}`;
  return revision === undefined ? placed : `${placed} (commit ${shortCommit(revision)})`;
}

export function troubleOf(reason: unknown): Trouble {
  if (!(reason instanceof IchorError)) return { code: 'failed', message: messageOf(reason) };
  const { code, message, hint, where } = reason;
  return { code, message, hint, where };
}

export type WatchEvent =
  /** A poll succeeded or failed. */
  | { readonly kind: 'looked'; readonly state: ClusterState }
  /** The cluster is new, or its files, its owner or its reports have changed. */
  | { readonly kind: 'changed'; readonly state: ClusterState }
  /** The cluster's file was removed. `state` is its last state. */
  | { readonly kind: 'removed'; readonly state: ClusterState }
  /** The file source failed, or recovered if `error` is undefined. */
  | { readonly kind: 'source'; readonly error: Trouble | undefined }
  | { readonly kind: 'note'; readonly cluster: string; readonly level: 'info' | 'warn'; readonly text: string };
