/** The tools that the action of a step gets, and its answers. */
import type { CniInGit } from '../../../addons/git/held-cni.ts';
import type { AddonInstaller } from '../../../addons/installer.ts';
import type { KubernetesSession } from '../../../kubernetes/port.ts';
import type { NodeMachines } from '../../../providers/proxmox/machines.ts';
import type { Cluster, RebootMode } from '../../../spec/model.ts';
import type { DatabaseFile, StoredDatabase } from '../../../backup/database-file.ts';
import type { Clock } from '../../../base/system.ts';
import type { Reach } from '../../../observe/discovery/node-sessions.ts';
import type { Observation } from '../../../observe/facts/observation.ts';
import type { Digest } from '../../../observe/machine-config/digest.ts';
import type { WantedConfig } from '../../../observe/machine-config/wanted-config.ts';
import type { Confirmed } from '../consent/consent.ts';
import type { PowerOf } from '../../../providers/power/machines.ts';
import type { Rotation } from './rotation-tools.ts';
import type { SnapshotStore } from '../../../store/snapshots.ts';

/** Resolves with the reasons why a node may not go, or the next one not yet; undefined when there is none. */
export type AskGates = (
  about: { readonly node: string; readonly when: 'before' | 'after'; readonly skips: (gate: string) => boolean },
  signal: AbortSignal,
) => Promise<string | undefined>;

/** Resolves with the reason when the command fails. */
type GateCommand = (node: string, signal: AbortSignal) => Promise<string | undefined>;

export interface GateCommands {
  readonly name: string;
  readonly before?: GateCommand;
  readonly after?: GateCommand;
}

/** The same for all steps of a run. */
export interface StepTools {
  readonly cluster: Cluster;
  readonly clock: Clock;
  /** Connections to nodes, by name. `openNode` and `changeNode` use them. */
  readonly reach: Pick<Reach, 'reach' | 'release' | 'portState' | 'machines'>;
  readonly rendered: ReadonlyMap<string, WantedConfig>;
  /** Of the observations: what a plan names by its digest is found again by it. */
  readonly digest: Digest;
  readonly confirmed: Confirmed;
  /** `--reboot-mode`, which replaces that of each node. */
  readonly rebootMode?: RebootMode | undefined;
  /** Of a new cluster: resolves when `rendered` has all secrets. */
  readonly secretsMade?: Promise<void>;
  readonly machines?: NodeMachines;
  readonly powerOf?: PowerOf | undefined;
  /** To the API server that answered last; undefined while none does. */
  readonly kubernetes?: () => KubernetesSession | undefined;
  /** A new connection to an API server; the caller closes it. */
  readonly openApi: (target: { readonly host: string; readonly port: number }) => KubernetesSession;
  /** Gets the result of a drill of the VIP. */
  readonly onVipMoved?: (drill: VipDrill) => void;
  /** After a Node was written: the next look reads them anew. */
  readonly expireNodes?: () => void;
  readonly addons?: AddonInstaller | undefined;
  /** Only in a rotation. */
  readonly rotation?: Rotation | undefined;
  /** The CNI as the GitOps repository holds it. */
  readonly cniInGit?: (signal: AbortSignal) => Promise<CniInGit | undefined>;
  /** Checks that the file declares. */
  readonly gates?: AskGates;
  readonly gateCommands?: readonly GateCommands[];
  /** Stores backups, and reads them back. */
  readonly snapshots: SnapshotStore;
  /** Saves the Secrets of `keep`, and resolves with the file. */
  readonly saveKept: (signal: AbortSignal) => Promise<string>;
  /** Lists a file that the run has written at the end of its output. */
  readonly noteSaved?: (file: SavedFile) => void;
  /** The database that etcd starts with; only in a recovery. */
  readonly snapshot?: (StoredDatabase & Partial<DatabaseFile>) | undefined;
}

export interface SavedFile {
  /** `etcd backup` */
  readonly what: string;
  readonly path: string;
}

export interface StepContext extends StepTools {
  readonly signal: AbortSignal;
  /** The observation right before the action. */
  readonly observation: Observation;
  report(message: string): void;
  /**
   * Asked right before the call that takes the node away: looks at the others once more, cordons the node and evicts its pods. The engine uncordons
   * it when the step has ended. `whenEmpty` is work between the drain and the call: the others are looked at again after it.
   */
  clearNode(whenEmpty?: () => Promise<void>): Promise<Clearing>;
}

export type Clearing =
  /** `isDrained` false: its pods have nowhere else to go, and stop with it. */
  { readonly kind: 'cleared'; readonly isDrained: boolean } | { readonly kind: 'retry'; readonly why: string };

export type ActionOutcome =
  /** `evidence`: the result, where only the action can observe it. */
  | { readonly kind: 'accepted'; readonly evidence?: string }
  /** Only a person can do it, and is asked once. `instruction` is an imperative without full stop. */
  | { readonly kind: 'manual'; readonly task: ManualTask; readonly instruction: string }
  /** The node is not ready to be asked; nothing has changed. */
  | { readonly kind: 'retry'; readonly why: string };

/** What a person, or a script that follows the events, has to do with a node. */
export interface ManualTask {
  /** Both stop it; `restart` starts it again. */
  readonly action: 'restart' | 'stop';
  /** Talos' volumes that are to be emptied while it is stopped: `STATE`, `EPHEMERAL`. */
  readonly wipe: readonly string[];
}

export interface VipDrill {
  readonly address: string;
  readonly from: string;
  readonly to: string;
  /** How long no API server answered at the address; 0: no connection has failed. */
  readonly silentMs: number;
}
