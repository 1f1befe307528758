/** What a watch knows of each cluster. It is replaced, never changed. */
import type { ListedBackup } from '../../backup/names.ts';
import { IchorError, messageOf, type IchorErrorCode, type SourcePosition } from '../../base/errors.ts';
import { optional } from '../../base/record.ts';
import type { Condition } from '../../health/condition.ts';
import type { Cause } from '../../health/diagnose.ts';
import type { ActiveRun, Evidence } from '../../health/evidence.ts';
import type { Expiry } from '../../health/expiry.ts';
import type { Plan } from '../../lifecycle/core/index.ts';
import type { Fact, Observation } from '../../observe/facts/observation.ts';
import type { Inventory } from '../../observe/inventory/inventory.ts';
import type { Cluster } from '../../spec/model.ts';

export interface ClusterState {
  /** The file's path where it has never loaded. */
  readonly name: string;
  readonly file: string;
  /** The last one that had no errors. */
  readonly spec?: Cluster | undefined;
  /** As the source names the state of the files that `spec` is from: a commit. */
  readonly revision?: string | undefined;
  /** Why the files, as they are now, are not used. */
  readonly fileError?: Trouble | undefined;
  /** False while another replica watches it. */
  readonly isMine: boolean;
  /** The last look that came to its end. */
  readonly sight?: Sight | undefined;
  /** Why the latest look did not. Machines that do not answer are no error: the sight tells of them. */
  readonly error?: Trouble | undefined;
  /** When the latest look ended, well or not; milliseconds since the epoch. */
  readonly lookedAt?: number | undefined;
  readonly looks: number;
  readonly failedLooks: number;
  /** What actors have reported, by their names; undefined until an actor's first report. */
  readonly reports: Readonly<Record<string, readonly Problem[] | undefined>>;
  /** The actors whose last turn ended with an error. */
  readonly failingActors?: readonly string[];
  /** With `--apply`. */
  readonly apply?: ApplyStatus | undefined;
}

/** What has become of a revision. */
export interface ApplyStatus {
  /** `waiting` goes on by itself. `held` and `failed` need a person. */
  readonly state: 'applied' | 'running' | 'waiting' | 'held' | 'failed';
  /** The commit, or a digest of the file. */
  readonly revision: string;
  readonly message: string;
  readonly fix?: string | undefined;
  /** With `applied`, once: a run has brought that about. */
  readonly hasRun: boolean;
  /** The cluster has matched this revision, and no run has begun since. A difference is then drift. */
  readonly wasApplied: boolean;
}

export interface Sight {
  readonly startedAt: number;
  readonly tookMs: number;
  /** The file that the machines were compared with. */
  readonly spec: Cluster;
  readonly observation: Observation;
  readonly inventory: Inventory;
  /** That of `ichor apply`, without consents. */
  readonly plan: Plan;
  readonly conditions: readonly Condition[];
  readonly evidence: Evidence;
  readonly causes: readonly Cause[];
  readonly certificates: readonly Expiry[];
  /** Newest first. */
  readonly backups: Fact<readonly ListedBackup[]>;
  readonly run?: ActiveRun | undefined;
  /** Takes the cluster's secrets out of a text. A machine's messages in the other fields may repeat one. */
  readonly redact: (text: string) => string;
}

/** Something that a person should hear of. Name, node and subject tell it from all others of its cluster. */
export interface Problem {
  /** As the name of an alert: `NodeDown`. */
  readonly name: string;
  readonly node?: string | undefined;
  readonly subject?: string | undefined;
  readonly severity: 'critical' | 'warning';
  /** A whole sentence. */
  readonly summary: string;
  /** A command, or a sentence. */
  readonly fix?: string | undefined;
  /** The health rule that names its cause. */
  readonly cause?: string | undefined;
  /** A run or a rollout that is under way explains it. */
  readonly isPlanned?: boolean | undefined;
  /** The actor, where no look has found it. */
  readonly reportedBy?: string;
}

export interface Trouble {
  readonly code: IchorErrorCode;
  readonly message: string;
  readonly hint?: string;
  readonly where?: SourcePosition;
  /** The commit whose files have the error. */
  readonly revision?: string | undefined;
}

/** The message with its place: `clusters/home.yaml:12: not valid YAML … (commit 1a2b3c4)`. */
export function troubleText({ message, where, revision }: Trouble): string {
  const placed =
    where === undefined ? message : `${where.file}:${where.line}: ${message.replace(`${where.file}: `, '')}`;
  return revision === undefined ? placed : `${placed} (commit ${shortCommit(revision)})`;
}

export function shortCommit(commit: string): string {
  return commit.slice(0, 12);
}

export function troubleOf(reason: unknown): Trouble {
  if (!(reason instanceof IchorError)) return { code: 'failed', message: messageOf(reason) };
  const { code, message, hint, where } = reason;
  return { code, message, ...optional('hint', hint), ...optional('where', where) };
}

export type WatchEvent =
  /** A look has ended, well or not. */
  | { readonly kind: 'looked'; readonly state: ClusterState }
  /** The cluster is new, or its files, its owner or its reports have changed. */
  | { readonly kind: 'changed'; readonly state: ClusterState }
  /** Its file is gone. The state is the last one. */
  | { readonly kind: 'removed'; readonly state: ClusterState }
  /** The source of the files has failed, or without `error` works again. */
  | { readonly kind: 'source'; readonly error: Trouble | undefined }
  | { readonly kind: 'note'; readonly cluster: string; readonly level: 'info' | 'warn'; readonly text: string };
