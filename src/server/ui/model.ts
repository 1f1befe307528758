/**
 * The web view's API types. Responses are built field by field, never from a whole spec, observation or event, so new internal fields cannot
 * leak to the browser. Times are epoch milliseconds. The page imports this file, so it must have no imports.
 */

export type Tone = 'good' | 'warning' | 'bad' | 'busy' | 'idle';

/** A short status label with its colour. */
export interface Badge {
  readonly word: string;
  readonly tone: Tone;
}

/** A message with an optional hint. Also the body of every error response. */
export interface Note {
  readonly tone: Tone;
  readonly text: string;
  readonly hint?: string;
  /** Set if the note reports a cause, which the doctor and the alerts report too. */
  readonly cause?: CauseId;
  /** When the alert for that cause began. */
  readonly began?: Pick<AlertView, 'since' | 'mayBeOlder'>;
}

export interface CauseId {
  readonly rule: string;
  readonly nodes: readonly string[];
}

export interface FleetView {
  readonly version: string;
  readonly isSimulated: boolean;
  readonly clusters: readonly ClusterSummary[];
  /** Fleet-wide problems, such as files that cannot be listed. */
  readonly notes: readonly Note[];
}

export interface ClusterSummary extends Badge {
  readonly name: string;
  readonly file: string;
  /** False if `file` is a talosconfig. There is then no plan, no rendered config and no schedule of backups. */
  readonly hasFile: boolean;
  /** `4 of 5 nodes ready` */
  readonly count: string;
  /** Says that etcd has no quorum, and how many nodes must return. */
  readonly lostQuorum?: string;
  readonly nodes: Readonly<Record<'good' | 'warning' | 'bad' | 'idle', number>>;
  readonly talos: readonly string[];
  readonly kubernetes: readonly string[];
  /** What `ichor apply` would do. */
  readonly plan: Badge | undefined;
  /** The cluster file's commit and its `watch --apply` status. Undefined if neither Git nor `--apply` is used. */
  readonly rollout: (Badge & { readonly commit: string | undefined; readonly message: string }) | undefined;
  /** A summary of the cluster's first problem, if any. */
  readonly cause: string | undefined;
  readonly backupAt: number | undefined;
  /** Whether backups are scheduled. */
  readonly backupSchedule: Badge | undefined;
  readonly observedAt: number | undefined;
  /** True if another replica watches the cluster. */
  readonly isElsewhere: boolean;
  /** The run that is in progress. */
  readonly run: RunSummary | undefined;
}

export interface NodeSummary extends Badge {
  readonly cluster: string;
  readonly name: string;
  readonly role: 'control plane' | 'worker';
  readonly marks: readonly string[];
  readonly talos: string;
  readonly kubernetes: string;
  readonly etcd: string;
  /** An unreachable node shows its last known address, or the one in the file. */
  readonly address: string;
  readonly macs: readonly string[];
}

export interface NodesView {
  readonly nodes: readonly NodeSummary[];
}

export interface ClusterView extends NodesView {
  readonly endpoint: string;
  readonly api: Badge;
  readonly vip: { readonly address: string; readonly holders: readonly string[] } | undefined;
  readonly etcd: Badge & { readonly detail: string };
  /** The versions in the cluster file. */
  readonly talos: string;
  readonly kubernetes: string;
  readonly notes: readonly Note[];
  /** Undefined if the add-ons cannot be read. */
  readonly addons:
    | readonly (Badge & {
        readonly name: string;
        readonly version: string;
        readonly owner: string;
        readonly why: string;
        readonly newer: string | undefined;
      })[]
    | undefined;
  /** The components for which a newer version is known. */
  readonly updates: readonly UpdateView[];
  /** `url` begins with http:// or https://. Nothing has connected to it. */
  readonly applications: readonly {
    readonly name: string;
    readonly url: string | undefined;
    readonly unready: string | undefined;
  }[];
  /** What Flux or Argo CD has applied. */
  readonly synced: readonly { readonly tool: string; readonly source: string; readonly synced: string }[];
  /** Their objects that are not in sync, or are suspended. */
  readonly unsynced: readonly (Badge & { readonly object: string; readonly why: string })[];
  readonly checks: readonly (Badge & { readonly title: string; readonly message: string })[];
}

export interface UpdateView {
  /** `talos`, `kubernetes`, or an add-on. */
  readonly name: string;
  /** Set if other nodes have a version of their own. */
  readonly nodes: string | undefined;
  readonly present: string;
  /** The newest compatible version. Undefined if all newer ones are held back. */
  readonly newer: string | undefined;
  /** True if `newer` lies beyond Ichor's tables. A remark says why. */
  readonly isUntested: boolean;
  readonly remarks: readonly string[];
  /** The list of releases, with its date. */
  readonly knownFrom: string;
}

export interface AlertsView {
  /** Active alerts, then resolved ones, each newest first. */
  readonly alerts: readonly AlertView[];
  readonly watchedSince: number;
}

export interface AlertView extends Badge {
  readonly name: string;
  readonly node: string | undefined;
  readonly text: string;
  readonly since: number;
  /** True if the alert was present at the first observation, so it may have started earlier. */
  readonly mayBeOlder: boolean;
  readonly endedAt: number | undefined;
}

export interface UsageView {
  readonly nodes: readonly NodeUsage[];
  readonly notes: readonly Note[];
}

export interface NodeUsage {
  readonly name: string;
  /** The load averages of 1, 5 and 15 minutes. */
  readonly load: readonly number[] | undefined;
  readonly processors: number | undefined;
  readonly uptimeMs: number | undefined;
  readonly memory: Share | undefined;
  /** The size and quota of the node's etcd database. */
  readonly etcd: Share | undefined;
  /** The fullest of `/var` and the user volumes. */
  readonly disk: (Share & { readonly volume: string; readonly mountedAt: string }) | undefined;
}

export interface Share {
  readonly usedBytes: number;
  readonly totalBytes: number;
}

export interface PodsView {
  /** All pods of the node; first those that are not ready. */
  readonly pods: readonly (Badge & {
    readonly name: string;
    readonly since: number | undefined;
    readonly message: string;
  })[];
}

export interface ClaimsView {
  /** The claims that have data on the node, or that its pods mount. */
  readonly claims: readonly {
    readonly name: string;
    readonly size: string;
    /** The node's volume that holds the data, such as `u-data`, or else the storage driver. */
    readonly place: string;
    /** The node's pods that mount it. */
    readonly pods: readonly string[];
  }[];
}

export interface DoctorView {
  readonly at: number;
  /** The causes that the overview showed at that time. The report is cached, so it can outlast their notes. */
  readonly reported: readonly CauseId[];
  readonly causes: readonly {
    readonly tone: Tone;
    readonly rule: string;
    readonly nodes: readonly string[];
    readonly text: string;
    readonly why: string;
    readonly evidence: readonly string[];
    readonly consequences: readonly string[];
    readonly remedy: string;
  }[];
  readonly unread: readonly string[];
}

export type Facts = readonly (readonly [label: string, value: string])[];

export interface NodeView {
  readonly hardware: Facts;
  readonly software: Facts;
  readonly memory: Share | undefined;
  readonly usage: NodeUsage;
  readonly links: readonly (Badge & { readonly name: string; readonly mac: string })[];
  readonly disks: readonly DiskView[];
  readonly services: readonly (Badge & { readonly id: string; readonly message: string })[];
  /** The node's problems, and details that could not be read. */
  readonly notes: readonly Note[];
}

export interface DiskView {
  readonly path: string;
  readonly description: string;
  readonly sizeBytes: number;
  readonly isSystem: boolean;
  readonly parts: readonly {
    readonly label: string;
    readonly kind: 'system' | 'ephemeral' | 'volume' | 'other';
    readonly sizeBytes: number;
    /** Set only for a mounted file system. */
    readonly use: Share | undefined;
    readonly mountedAt: string | undefined;
  }[];
}

export interface LogView {
  /** All logs of the node. */
  readonly logs: readonly { readonly id: string; readonly label: string }[];
  readonly shown: string;
  readonly lines: readonly string[];
}

export interface ConfigView {
  readonly lines: readonly {
    readonly text: string;
    /** The source of the line's value, if it has one. */
    readonly origin?: { readonly text: string; readonly isDefault: boolean };
  }[];
  /** Differences between the running and the rendered config. */
  readonly differences: readonly Difference[];
}

export interface Difference {
  readonly place: string;
  readonly change: 'added' | 'removed' | 'changed';
  readonly from: string | undefined;
  readonly to: string | undefined;
  readonly effect: string | undefined;
  /** The lines that ask for the new value, such as `cluster.yaml:17`. */
  readonly where?: string;
}

export interface PlanView {
  readonly headline: string;
  readonly tone: Tone;
  readonly duration: string | undefined;
  /** Undefined if there is nothing to run. */
  readonly command: string | undefined;
  /** What a run does, in whole sentences. */
  readonly outcomes: readonly {
    readonly change: 'add' | 'remove' | 'upgrade' | 'change' | undefined;
    readonly text: string;
  }[];
  /** What it erases, interrupts and needs, in whole sentences. */
  readonly consequences: readonly Note[];
  /** Nodes with the same differences share an entry. */
  readonly differences: readonly {
    readonly nodes: string;
    /** The reason why the differences remain. Undefined if the plan fixes them. */
    readonly why: string | undefined;
    readonly settings: readonly Difference[];
  }[];
  readonly steps: readonly {
    readonly number: number;
    readonly node: string;
    readonly text: string;
    readonly impact: Badge;
    readonly reason: string;
  }[];
  readonly notes: readonly Note[];
}

export interface RunSummary extends Badge {
  readonly id: string;
  /** The commit that `watch --git --apply` has run. */
  readonly commit: string | undefined;
  readonly command: string;
  /** The headline of the plan that was approved. Undefined before there is one, or if not recorded. */
  readonly title: string | undefined;
  readonly startedAt: number;
  /** When its first step started. Durations count from here, so that they leave out the wait for an answer. */
  readonly beganAt: number | undefined;
  /** The time of the run's last event. Undefined while the run is in progress. */
  readonly endedAt: number | undefined;
  readonly message: string;
  /** True once the run has begun to create the cluster. */
  readonly isBringUp?: boolean;
}

export interface RunsView {
  readonly runs: readonly RunSummary[];
  /** True if the journal has older runs. */
  readonly hasOlder: boolean;
}

/** One line of a timeline. */
export interface Lane extends Badge {
  readonly name: string;
  readonly text: string;
  readonly spans: readonly Span[];
}

export interface Span extends Badge {
  readonly text: string;
  /** Undefined until the span starts. */
  readonly from: number | undefined;
  /** Undefined until the span ends. */
  readonly to: number | undefined;
}

export interface RunView extends RunSummary {
  readonly hint: string | undefined;
  readonly stepsDone: number;
  readonly stepsAll: number;
  readonly estimateMs: number;
  readonly lanes: readonly Lane[];
  /** Newest first. */
  readonly events: readonly {
    readonly at: number;
    readonly node: string;
    readonly text: string;
    readonly tone: Tone;
  }[];
}

export interface BootsView {
  /** True if the file has a machine boot from the network. */
  readonly isInFile: boolean;
  /** The latest boot of each machine, newest first. */
  readonly lanes: readonly Lane[];
}

export interface ProtectionView {
  /** Undefined if the backups cannot be listed. */
  readonly place: string | undefined;
  readonly backups: readonly {
    readonly takenAt: number;
    readonly sizeBytes: number;
    readonly source: string;
    readonly location: string;
  }[];
  /** The text for an empty list. The server completes its command. */
  readonly noBackups: string;
  /** The node-local PVCs. Undefined if there are none, or while they cannot be read. */
  readonly volumes:
    | readonly (Badge & {
        readonly claim: string;
        readonly node: string | undefined;
        readonly backedUpAt: number | undefined;
      })[]
    | undefined;
  readonly certificates: readonly (Badge & {
    readonly name: string;
    readonly place: string;
    readonly expiresAt: number | undefined;
    readonly renewal: string;
  })[];
  readonly notes: readonly Note[];
}
