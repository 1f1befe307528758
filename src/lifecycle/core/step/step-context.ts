/** Defines the tools passed to a step's action, and the action's result types. */
import type { AddonInstaller, CniInGit } from '../../../addons/index.ts';
import type { VolumeBackups } from '../../../backup/volumes/port.ts';
import type { ProbeResult } from '../../../health/object-evidence.ts';
import type { KubernetesSession } from '../../../kubernetes/port.ts';
import type { NodeMachines } from '../../../providers/proxmox/machines.ts';
import type { Cluster, RebootMode } from '../../../spec/model.ts';
import type { DatabaseFile, StoredDatabase } from '../../../backup/database-file.ts';
import type { Clock } from '../../../base/system.ts';
import type { NodeSessions } from '../../../observe/discovery/node-sessions.ts';
import type { Observation } from '../../../observe/facts/observation.ts';
import type { Digest } from '../../../observe/machine-config/digest.ts';
import type { WantedConfig } from '../../../observe/machine-config/wanted-config.ts';
import type { Confirmed } from '../consent/consent.ts';
import type { PowerLookup } from '../../../providers/power/machines.ts';
import type { Rotation } from './rotation-tools.ts';
import type { SnapshotStore } from '../../../store/snapshots.ts';
import type { Report } from '../../../base/report.ts';
import type { IchorError } from '../../../base/errors.ts';
import type { FailedTest } from '../../../health/pod-probe/failure-record.ts';
import type { PullTest } from '../../../health/pod-probe/pulls.ts';
import type { HealthResult } from '../../../health/results.ts';
import type { CauseOfProbe } from '../../../health/run-causes.ts';
import type { SettingName } from '../../../talos/settings/setting.ts';

/**
 * Runs the gate checks before or after a node's disruption. Resolves with the reasons why they fail. It is undefined if
 * they pass.
 */
export type AskGates = (
  about: { readonly node: string; readonly when: 'before' | 'after'; readonly skips: (gate: string) => boolean },
  signal: AbortSignal,
) => Promise<string | undefined>;

/** Runs a gate's `before` or `after` command for a node. Resolves with the reason if the command fails. */
type GateCommand = (node: string, signal: AbortSignal) => Promise<string | undefined>;

export interface GateCommands {
  readonly name: string;
  readonly before?: GateCommand;
  readonly after?: GateCommand;
}

/** Represents the cluster's boot servers, as far as they share this run's store. */
export interface BootServers {
  /** Makes them boot the node from the network, also if they start later. */
  announceWipe(node: string): Promise<void>;
  /** True if one of them acknowledges an order. Takes 15 seconds if none does. */
  isRunning?(signal: AbortSignal): Promise<boolean>;
  /** Returns a function that gives their last answer to the node. Answers from more than `lookBackMs` before this call are left out. */
  follow(node: string, lookBackMs: number): () => { readonly text: string; readonly hint: string } | undefined;
}

/** All steps of a run share these tools. */
export interface StepTools {
  readonly cluster: Cluster;
  readonly clock: Clock;
  /** Connections to nodes, by name. `openNode` and `changeNode` use them. */
  readonly reach: Pick<NodeSessions, 'reach' | 'release' | 'portState' | 'machines' | 'isReachedByPeer'>;
  readonly rendered: ReadonlyMap<string, WantedConfig>;
  /** The observer's digest function, which lets a step find the settings that the plan names by digest. */
  readonly digest: Digest;
  /** Removes secrets, and values that are only for the screen, from what a step writes into the cluster for Ichor itself. */
  readonly redactRecord: <T>(value: T) => T;
  readonly confirmed: Confirmed;
  readonly rebootMode?: RebootMode;
  /** Resolves once a new cluster's secrets are generated and included in the `rendered` configs. It is absent if the secrets already exist. */
  readonly secretsMade?: Promise<void>;
  readonly machines?: NodeMachines;
  readonly powerOf?: PowerLookup;
  readonly bootServers?: BootServers;
  /** Returns a session with the API server that answered last; undefined while none answers. */
  readonly kubernetes?: () => KubernetesSession | undefined;
  /** Opens a new connection to an API server, which the caller closes. */
  readonly openApi: (target: { readonly host: string; readonly port: number }) => KubernetesSession;
  /** Receives the result of a VIP drill. */
  readonly onVipMoved?: (drill: VipDrill) => void;
  /** Invalidates the cached Nodes. Call it after writing a Node. */
  readonly expireNodes?: () => void;
  readonly addons?: AddonInstaller;
  /** Set only during a rotation. */
  readonly rotation?: Rotation;
  /** Reads the CNI as the GitOps repository holds it. */
  readonly cniInGit?: (signal: AbortSignal) => Promise<CniInGit | undefined>;
  /** Runs the gate checks from the cluster file. */
  readonly gates?: AskGates;
  readonly gateCommands?: readonly GateCommands[];
  /** Stores backups, and reads them back. */
  readonly snapshots: SnapshotStore;
  /** Saves the Secrets that the cluster file lists under `keep`, and resolves with the path of the saved file. */
  readonly saveKept: (signal: AbortSignal) => Promise<string>;
  /** Absent unless the cluster file has the feature `volume-backup`. */
  readonly volumeBackups?: VolumeBackups;
  readonly probes?: ProbeMemory;
  /** Runs these health checks once. `seen` tells the names of the Nodes. */
  readonly readResults?: (
    only: ReadonlySet<string>,
    seen: Observation,
    signal: AbortSignal,
  ) => Promise<readonly HealthResult[]>;
  /** Asks the doctor's rules why a pod probe fails. It is undefined unless they know a cause that lasts. */
  readonly explainProbe?: (results: readonly ProbeResult[], signal: AbortSignal) => Promise<ProbeCause | undefined>;
  /** Records a written file, to be listed at the end of the run's output. */
  readonly noteSaved?: (file: SavedFile) => void;
  /** The database that etcd starts from. It is absent unless the run restores etcd. */
  readonly snapshot?: StoredDatabase & Partial<DatabaseFile>;
}

export interface ProbeCause extends Omit<CauseOfProbe, 'cause'> {
  readonly message: string;
  readonly hint: string;
}

/** Holds what a run remembers between its pod probes. */
export interface ProbeMemory {
  /** The newest result of each node. A probe that passes is the baseline of the next. */
  baseline?: readonly ProbeResult[];
  /** The baseline of an earlier run whose closing probe has not passed. */
  inherited?: readonly ProbeResult[];
  /** The canary's changes that no probe has passed yet. `baseline` is set if an earlier run made them. */
  canary?: { readonly changes: readonly string[]; readonly baseline?: readonly ProbeResult[] };
  /** The edits of this run and of earlier ones that no closing probe has passed, as `editMark` names them. */
  edits?: readonly string[];
  /** Those of earlier runs. */
  earlierEdits?: readonly string[];
  /** The tests that earlier runs have seen fail after a change. */
  earlierFailures?: readonly FailedTest[];
  /** The tests that this run has recorded as failed, and has not seen pass since. */
  failing?: readonly FailedTest[];
  /** Reads what an earlier run has left, until this run has its own baseline. Call it after an observation, which finds the API server. */
  readonly recall?: () => Promise<void>;
  /** Stores the baseline and `canary` for later runs. An empty list ends that. */
  readonly keep?: (baseline: readonly ProbeResult[]) => Promise<void>;
  /** No closing probe has followed the baseline yet, as when a round was cut short. */
  isDue?: boolean;
  /** The results of the health checks before the first change that has not passed its closing probe. */
  checks?: readonly HealthResult[];
  /** The images that the baseline has resolved, which later probes ask for again. */
  pulls?: readonly PullTest[];
  /** The nodes that were changed since the baseline. */
  changed?: readonly string[];
  /** The tries of the probe that is in progress. */
  tries?: ProbeTries;
  /** This says what its peers reached of each node before it tried a new firewall. */
  beforeFirewall?: Readonly<Record<string, readonly ProbeResult[]>>;
}

export interface ProbeTries {
  /** The start of the first try, in monotonic time. */
  readonly since: number;
  readonly count: number;
  /** The faults of the last try. */
  readonly faults: ReadonlyMap<string, FaultStreak>;
}

/** Since when, and in how many tries in a row, a fault was seen, and the same for its refusals of a login. */
interface FaultStreak {
  readonly since: number;
  readonly count: number;
  readonly refusedSince?: number;
  readonly refusals?: number;
}

/** What a step sees of the other steps of its round. */
export interface RoundView {
  /** The nodes that have got a change. */
  readonly changed: readonly string[];
  /** The nodes that are still to get a change which can be taken back. */
  readonly toChange: readonly string[];
  /** The settings that were sent, as far as the nodes have shown them. */
  sentSettings(): readonly SettingName[];
  /** Reads the changed nodes, if that is due. Resolves with the error of a component that has broken meanwhile. */
  findBreak(signal: AbortSignal): Promise<IchorError | undefined>;
  /** A component of a changed node is starting for the first time. */
  isStarting(): boolean;
}

export interface SavedFile {
  /** A label such as `etcd backup`. */
  readonly what: string;
  readonly path: string;
  /** Tells the user how to keep the file from being lost. It is printed under the run's "Next:". */
  readonly safeguard?: string;
}

export interface StepContext extends StepTools {
  readonly signal: AbortSignal;
  readonly observation: Observation;
  readonly report: Report;
  /** Absent unless the run applies the cluster file. */
  readonly round?: RoundView;
  /** This run's name in what it records in the cluster. */
  readonly holder?: string;
  /** Reads all facts of all nodes, for a guard that a planner shares. */
  readonly observeAll?: () => Promise<Observation>;
  /** This step, or one that the round has yet to finish, wipes data. */
  readonly precedesWipe?: boolean;
  /**
   * The result of the action's `prefetch`, which may still be under way. Without one, the action must download
   * by itself.
   */
  readonly prefetched?: () => Promise<string | undefined>;
  /**
   * Call just before disrupting the node. Rechecks its peers, cordons it and evicts its pods; the engine uncordons it when the step ends.
   * `whenEmpty` runs after the drain, and the peers are then checked again.
   */
  clearNode(whenEmpty?: () => Promise<void>): Promise<Clearing>;
}

export type Clearing =
  /** `isDrained` is false if pods were not evicted, and will stop with the node. */
  { readonly kind: 'cleared'; readonly isDrained: boolean } | { readonly kind: 'retry'; readonly why: string };

export type ActionOutcome =
  /** `evidence` describes a result that only the action can observe. `isUnproven`: a test has not passed, and stops nothing. */
  | { readonly kind: 'accepted'; readonly evidence?: string; readonly isUnproven?: true }
  /** The user must do the task, and is asked once. `instruction` is an imperative without a full stop. */
  | { readonly kind: 'manual'; readonly task: ManualTask; readonly instruction: string }
  /** The node is not ready for the call; nothing has changed. */
  | { readonly kind: 'retry'; readonly why: string };

/** Describes a task on a node for the user, or for a script that follows the events. */
export interface ManualTask {
  /** Both actions stop the node; `restart` then starts it again. */
  readonly action: 'restart' | 'stop';
  /** The Talos volumes to empty while the node is stopped: `STATE`, `EPHEMERAL`. */
  readonly wipe: readonly string[];
}

export interface VipDrill {
  readonly address: string;
  readonly from: string;
  readonly to: string;
  /** This says how long no API server answered at the address; 0 if no connection failed. */
  readonly silentMs: number;
}
