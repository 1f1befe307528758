/**
 * All that the web view is sent. Each answer is built field by field from these types, and never by passing on a spec, an observation or an event:
 * so a field that is added there cannot reach a browser by accident. Times are milliseconds since the epoch. The page imports this file, so it imports nothing.
 */

export type Tone = 'good' | 'warning' | 'bad' | 'busy' | 'idle';

/** A state in a word, with its colour. */
export interface Badge {
  readonly word: string;
  readonly tone: Tone;
}

/** A sentence, and what to do about it. It is also the body of every refusal. */
export interface Note {
  readonly tone: Tone;
  readonly text: string;
  readonly hint?: string | undefined;
}

export interface FleetView {
  readonly version: string;
  readonly isSimulated: boolean;
  readonly clusters: readonly ClusterSummary[];
  /** Of the fleet as a whole: files that cannot be listed. */
  readonly notes: readonly Note[];
}

export interface ClusterSummary extends Badge {
  readonly name: string;
  readonly file: string;
  /** `4 of 5 nodes ready` */
  readonly count: string;
  readonly nodes: Readonly<Record<'good' | 'warning' | 'bad' | 'idle', number>>;
  readonly talos: readonly string[];
  readonly kubernetes: readonly string[];
  /** What `ichor apply` would do. */
  readonly plan: Badge | undefined;
  /** The commit of its file, and what `watch --apply` has done with it. Undefined without Git and `--apply`. */
  readonly rollout: (Badge & { readonly commit: string | undefined; readonly message: string }) | undefined;
  /** The first cause of trouble. */
  readonly cause: string | undefined;
  readonly backupAt: number | undefined;
  readonly observedAt: number | undefined;
  /** Another replica watches it. */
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
  /** For a node that does not answer: where it was last seen, or else what the file says. */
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
  /** As the file wants them. */
  readonly talos: string;
  readonly kubernetes: string;
  readonly notes: readonly Note[];
  /** Undefined while they cannot be read. */
  readonly addons:
    | readonly (Badge & { readonly name: string; readonly version: string; readonly owner: string })[]
    | undefined;
  readonly checks: readonly (Badge & { readonly title: string; readonly message: string })[];
}

export interface AlertsView {
  /** Those that last come first, then those that have ended; the newest first in each part. */
  readonly alerts: readonly AlertView[];
  readonly watchedSince: number;
}

export interface AlertView extends Badge {
  readonly name: string;
  readonly node: string | undefined;
  readonly text: string;
  readonly since: number;
  /** It was there at the first observation, so it may have begun earlier. */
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
  /** The size of its database file, and the quota. */
  readonly etcd: Share | undefined;
}

export interface Share {
  readonly usedBytes: number;
  readonly totalBytes: number;
}

export interface PodsView {
  /** Only those that are not ready. */
  readonly pods: readonly (Badge & {
    readonly name: string;
    readonly since: number | undefined;
    readonly message: string;
  })[];
  readonly count: number;
}

export interface DoctorView {
  readonly at: number;
  readonly causes: readonly {
    readonly tone: Tone;
    readonly rule: string;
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
  /** What could not be read. */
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
    /** Only of a mounted file system. */
    readonly usedBytes: number | undefined;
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
    /** Of a line with a value. */
    readonly origin?: { readonly text: string; readonly isDefault: boolean } | undefined;
  }[];
  /** Between the running config and this one. */
  readonly differences: readonly Difference[];
}

export interface Difference {
  readonly place: string;
  readonly change: 'added' | 'removed' | 'changed';
  readonly from: string | undefined;
  readonly to: string | undefined;
  readonly effect: string | undefined;
}

export interface Row {
  readonly label: string;
  readonly text: string;
  readonly note: string | undefined;
}

export interface PlanView {
  readonly headline: string;
  readonly tone: Tone;
  readonly duration: string | undefined;
  /** Undefined where there is nothing to run. */
  readonly command: string | undefined;
  readonly outcomes: readonly (Row & { readonly change: 'add' | 'remove' | 'upgrade' | 'change' | undefined })[];
  readonly risks: readonly { readonly title: string; readonly tone: Tone; readonly rows: readonly Row[] }[];
  /** Nodes with the same differences share an entry. */
  readonly differences: readonly {
    readonly nodes: string;
    /** Why they are left as they are; undefined where the plan changes them. */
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
  readonly startedAt: number;
  /** Of its last event; undefined while it is in progress. */
  readonly endedAt: number | undefined;
  readonly message: string;
}

export interface RunsView {
  readonly runs: readonly RunSummary[];
  /** The journal has more. */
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
  /** Undefined before it has begun. */
  readonly from: number | undefined;
  /** Undefined while it goes on. */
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
  /** The latest boot of each machine, newest first. */
  readonly lanes: readonly Lane[];
}

export interface ProtectionView {
  readonly place: string | undefined;
  readonly backups: readonly {
    readonly takenAt: number;
    readonly sizeBytes: number;
    readonly source: string;
    readonly location: string;
  }[];
  readonly certificates: readonly (Badge & {
    readonly name: string;
    readonly place: string;
    readonly expiresAt: number | undefined;
    readonly renewal: string;
  })[];
  readonly notes: readonly Note[];
}
