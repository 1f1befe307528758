/**
 * The state of one simulated machine. Everything is immutable: a transition makes a new state from the old one, an input and the time, and
 * nothing else.
 */
import type { BootImage, BootSource, InitialAddress, MachineDefinition } from '../definition.ts';
import type { TalosVersion } from '../versions.ts';
import type { UploadedDatabase } from '../cluster/etcd-database.ts';
import type { KubernetesCluster } from '../cluster/kubernetes.ts';
import type { ConfigFacts } from './config.ts';
import type { DiskContent } from './disk-content.ts';
import { initialContent } from './foreign-disk.ts';
import type { TrackedComponents } from './follow-config.ts';
import type { ImageLoad } from './image-space.ts';
import type { WrittenFile } from './written-files.ts';
import type { PhysicalNetwork } from './surroundings.ts';
import type { Seed } from '../seeded.ts';
import type { VitalFault } from './vitals.ts';

export type Stage =
  | 'unknown'
  | 'booting'
  | 'installing'
  | 'maintenance'
  | 'running'
  | 'rebooting'
  | 'shutting down'
  | 'resetting'
  | 'upgrading';

export type ServiceState =
  | 'Initialized'
  | 'Preparing'
  | 'Waiting'
  | 'Running'
  | 'Stopping'
  | 'Finished'
  | 'Failed'
  | 'Skipped'
  | 'Starting';

export interface ServiceNote {
  readonly message: string;
  readonly state: ServiceState;
  readonly at: number;
}

export interface Service {
  readonly state: ServiceState;
  /** The result of the service's health check. Absent while its health is unknown. */
  readonly healthy?: boolean;
  readonly healthMessage: string;
  readonly healthChanged: number;
  readonly notes: readonly ServiceNote[];
}

export interface UnmetCondition {
  readonly name: string;
  readonly reason: string;
}

/** The content of the Events stream; the transport turns it into protobuf. */
export type TalosEventData =
  | {
      readonly kind: 'sequence';
      readonly sequence: string;
      readonly action: 'noop' | 'start' | 'stop';
      readonly error?: SequenceError;
    }
  | { readonly kind: 'phase'; readonly phase: string; readonly action: 'start' | 'stop' }
  | { readonly kind: 'task'; readonly task: string; readonly action: 'start' | 'stop' }
  | {
      readonly kind: 'service';
      readonly service: string;
      readonly state: ServiceState;
      readonly message: string;
      readonly healthy?: boolean;
      readonly healthMessage: string;
      readonly healthChanged: number;
    }
  | {
      readonly kind: 'machine-status';
      readonly stage: Stage;
      readonly ready: boolean;
      readonly unmet: readonly UnmetCondition[];
    }
  | { readonly kind: 'address'; readonly hostname: string; readonly addresses: readonly string[] }
  | { readonly kind: 'config-error'; readonly error: string; readonly phase: 'load' | 'validation' }
  | { readonly kind: 'restart'; readonly cmd: number };

export interface SequenceError {
  readonly code: 'fatal' | 'locked' | 'canceled';
  readonly message: string;
}

export interface TalosEvent {
  readonly id: string;
  readonly at: number;
  readonly actor?: string;
  readonly data: TalosEventData;
}

/** The volume manager's state for a declared volume during this boot. */
export interface VolumeState {
  readonly phase: 'waiting' | 'failed' | 'missing' | 'ready';
  readonly preFailPhase?: 'waiting' | 'provisioned';
  readonly error?: string;
  /** The disk's kernel name and the partition number. A directory has neither, and a whole disk has no number. */
  readonly disk?: string;
  readonly index?: number;
  /** The type at the volume's first pass. Talos never updates it. */
  readonly type?: 'partition' | 'disk' | 'directory';
  /** The format with which the volume became ready. */
  readonly filesystem?: string;
  readonly isEncrypted?: boolean;
}

/** The Talos installation on the system disk, and the data on its partitions. */
export interface Installation {
  /** Kernel name of the disk. */
  readonly disk: string;
  readonly current: BootImage;
  /** The boot entry that a Rollback goes back to. */
  readonly previous?: BootImage;
  /** The entries that systemd-boot found at the last boot through the firmware. */
  readonly menu?: readonly string[];
  /** True if an upgrade has written the `current` image but the machine has not booted it yet. */
  readonly isUnbooted?: true;
  /** The slot that this upgrade has noted in META as the fallback. */
  readonly fallback?: string;
  /** What machined has logged in earlier boots, on EPHEMERAL. */
  readonly log?: readonly string[];
  /** The config on the STATE partition, exactly as it was sent. Absent if STATE is empty. */
  readonly config?: string;
  /** The cluster and member that the etcd data on EPHEMERAL belongs to. */
  readonly etcd?: { readonly cluster: string; readonly memberId: string };
  /** When the kubelet first joined and got the client certificate stored on EPHEMERAL. */
  readonly kubeletJoinedAt?: number;
  /** Container images that have already been pulled. */
  readonly images: readonly string[];
  readonly stagedUpgrade?: BootImage;
}

/** How the API on port 50000 behaves. */
export type ApiMode =
  | { readonly kind: 'down' }
  /** TLS without client certificates. */
  | { readonly kind: 'maintenance' }
  | { readonly kind: 'secure' };

/** `all`: the machine and the others cannot reach each other. `etcd`: its firewall blocks the other members. */
export type Isolation = 'all' | 'etcd';

export type EtcdPhase =
  /** The node is not a control plane, or the service has not started yet. */
  | 'absent'
  /** The service waits for Bootstrap or for members to join: state Preparing. */
  | 'waiting'
  | 'starting'
  | 'running'
  /** The member has left the cluster, and etcd stays down until a reboot. */
  | 'left'
  | 'failed';

export interface Sequence {
  readonly name: 'initialize' | 'install' | 'boot' | 'reboot' | 'shutdown' | 'reset' | 'upgrade';
  readonly actor?: string;
  readonly options: SequenceOptions;
}

export interface SequenceOptions {
  readonly reset?: {
    readonly wholeDisk: boolean;
    readonly labels: readonly string[];
    /** The kernel names of the user disks to wipe. */
    readonly userDisks?: readonly string[];
    readonly reboot: boolean;
    readonly graceful: boolean;
  };
  readonly upgrade?: {
    readonly image: BootImage;
    /** The image reference from the request. */
    readonly reference?: string;
    readonly stage: boolean;
  };
  readonly powerCycle?: boolean;
  /** If true, this sequence preempts any running sequence. */
  readonly takesOver?: boolean;
  /** If true, a shutdown skips the drain. */
  readonly force?: boolean;
  /** The image to install. */
  readonly install?: { readonly disk: string; readonly image: BootImage; readonly wipe: boolean };
}

/** An install or upgrade requested through LifecycleService. */
export interface InstallerRequest {
  readonly reference: string;
  /** The target disk's kernel name (installs only). */
  readonly disk?: string;
  /** The installer's last output line, if it fails. */
  readonly error?: string;
  /** The caller has disconnected. */
  readonly isAbandoned?: true;
}

export interface Revision {
  readonly version: number;
  readonly at: number;
}

/** A config applied in TRY mode, which is rolled back after its timeout. */
export interface Trial {
  readonly previous: ActiveConfig | undefined;
}

export interface ActiveConfig {
  readonly text: string;
  readonly facts: ConfigFacts;
}

/** The machine's runtime state during one boot. */
export interface Run {
  readonly bootId: string;
  readonly startedAt: number;
  readonly source: 'disk' | 'media';
  readonly image: BootImage;
  /** Kernel arguments from a boot server. Absent for other boot sources. */
  readonly commandLine?: readonly string[];
  /** GRUB has started the kernel, and not a kexec. */
  readonly isStartedByGrub?: true;
  readonly version: TalosVersion;
  readonly api: ApiMode;
  /** Incremented whenever the API's certificate or mode changes. */
  readonly apiGeneration: number;
  /** A worker's latest certificate from trustd, and the settings that it was requested with. */
  readonly apiCertificate?: { readonly issuer: string; readonly clientCas: readonly string[]; readonly asked: string };
  /** The bootstrap token whose Secret this node has created in this boot. */
  readonly publishedToken?: string;
  /** The CA that etcd started with. */
  readonly etcdCa?: string;
  /** The CA of the kubelet's client certificate. Null if the kubelet has lost its certificate and cannot get a new one. */
  readonly kubeletCa?: string | null;
  readonly stage: Stage;
  readonly unmet: readonly UnmetCondition[];
  readonly ready: boolean;
  readonly config?: ActiveConfig;
  /** The configs that were active before it in this boot, oldest first. */
  readonly earlierConfigs?: readonly ConfigFacts[];
  /** The persisted config. It equals `config.text` except after a STAGED or TRY apply. In maintenance mode it is kept only in memory. */
  readonly stored?: string;
  readonly trial?: Trial;
  /** The revisions of the MachineConfigs resources. After a boot from disk only `active` exists. */
  readonly revisions?: Partial<Readonly<Record<'active' | 'persistent', Revision>>>;
  /** The last pull of an installer image. */
  readonly pull?: { readonly image: string; readonly since: number };
  /** True while the machine is rebooting because of a config apply. */
  readonly isApplyRebooting?: boolean;
  /** True while the machine downloads its config from `talos.config`. The API is down meanwhile. */
  readonly isFetchingConfig?: boolean;
  readonly services: Readonly<Record<string, Service>>;
  readonly events: readonly TalosEvent[];
  readonly sequence?: Sequence;
  /** The running LifecycleService installer, which is independent of any sequence. */
  readonly installer?: InstallerRequest;
  readonly etcd: EtcdPhase;
  /** True if etcd's data directory exists. */
  readonly etcdDirectory: boolean;
  /** The subnets on which etcd listens for peers, fixed when it started. Empty means all. */
  readonly etcdListensOn?: readonly string[];
  /** Pods of this boot have read a CA that a backup brought back. kube-proxy is ready, but serves nothing. */
  readonly hasPodsWithOldCa?: true;
  /** The database that EtcdRecover has stored for the next Bootstrap. */
  readonly recovery?: UploadedDatabase;
  readonly kubelet: 'down' | 'running' | 'healthy';
  /** Set while the machine's network config cuts it off from others. */
  readonly isolation?: Isolation;
  /** The machine's addresses when etcd started. */
  readonly etcdStartedWith?: readonly string[];
  /** True once the kubelet has registered its Node, which it does only once per start. */
  readonly hasRegistered: boolean;
  /** The images pulled through ImageService, each with its store. */
  readonly pulled?: readonly string[];
  readonly staticPods: Readonly<Record<string, 'pulling' | 'running' | 'crashing'>>;
  /** Why the kubelet has refused the static pods at its start. It does not try them again. */
  readonly refusesPods?: 'reservation' | 'stale-node';
  /** The desired and running config version of each component that restarts on a config change. */
  readonly following: TrackedComponents;
  /** True once a Bootstrap call was accepted in this boot. The boot sequence then stops waiting for etcd. */
  readonly isBootstrapping: boolean;
  /** From Talos 1.15 on, Bootstrap only stores a request, on which a controller acts later. */
  readonly bootstrapRequest?: 'pending' | 'handled';
  /** Why the controller could not restore the uploaded database. */
  readonly recoveryError?: string;
  /** Set if the Bootstrap must restore the uploaded database. */
  readonly recoversEtcd?: { readonly skipsHashCheck: boolean };
  /** The objects in the database that etcd was restored from. */
  readonly restored?: KubernetesCluster;
  /** Container images held in memory by a machine without an installation. */
  readonly images: readonly string[];
  /** Lines of the `machined` log other than events. */
  readonly log: readonly { readonly at: number; readonly text: string }[];
  /** True once the node has held the VIP in this boot. Its certificates then include the VIP. */
  readonly hadVip: boolean;
  /** Set once Talos' flannel has started in this boot: whether it carries the pods, or has only made its links. */
  readonly flannel?: 'pods' | 'links';
  /** The address of flannel's bridge, once the Node has been registered anew in this boot. */
  readonly oldPodBridge?: string;
  /** True if no time server has answered in this boot. Absent until the machine has a config. */
  readonly lacksTime?: boolean;
  /** The declared volumes by id, as of the last volume reconciliation. */
  readonly volumes: Readonly<Record<string, VolumeState>>;
  /** The inputs of the last volume reconciliation, which reruns when any of them changes. */
  readonly volumesSeen?: {
    readonly config: ActiveConfig | undefined;
    readonly contents: Machine['contents'];
    readonly missingDisks: Machine['missingDisks'];
  };
}

export interface Machine {
  readonly definition: MachineDefinition;
  readonly power: boolean;
  readonly run?: Run;
  readonly installation?: Installation;
  /** The content of each disk, by kernel name. Disks without an entry are blank. */
  readonly contents: Readonly<Record<string, DiskContent>>;
  readonly meta: Readonly<Record<string, string>>;
  /** Addresses that DHCP or the platform gives at this moment; faults may change them. */
  readonly leases: readonly InitialAddress[];
  /** The networks attached to the machine's ports. Absent until it has a config. */
  readonly surroundings?: PhysicalNetwork;
  /** Names of disks that a fault has taken out. */
  readonly missingDisks: readonly string[];
  /** True while the disks trade names at every boot. */
  readonly swapsDiskNames?: boolean;
  /** Maps the names that disks were defined with to their current names. */
  readonly renamedDisks?: Readonly<Record<string, string>>;
  /** True while META, EPHEMERAL and user volumes are reported at offset 0. */
  readonly hasZeroOffsets?: boolean;
  readonly clockSkewMs: number;
  /** Additional lines of the kernel log that have no time of their own, until the fault is cleared. */
  readonly kernelLog: readonly string[];
  /** In the order of their injection. */
  readonly vitalFaults?: readonly VitalFault[];
  readonly writtenFiles: readonly WrittenFile[];
  /** Name prefixes of images that cannot be pulled, until the fault is cleared. */
  readonly missingImages: readonly string[];
  /** True while the machine cannot get the keys of its encrypted volumes. */
  readonly areKeysUnavailable?: boolean;
  /** True while a config that is applied without a reboot has no effect. */
  readonly ignoresConfig?: boolean;
  /** Time servers that do not answer, until the fault is cleared. */
  readonly silentTimeServers?: readonly string[];
  /** Images that fill EPHEMERAL, until the fault is cleared. */
  readonly imageLoad: ImageLoad | undefined;
  /** The error with which installs fail, until the fault is cleared. */
  readonly installError?: string;
  /** The Talos version whose boots fail, and the error, until the fault is cleared. */
  readonly bootError: { readonly talos: string; readonly message: string } | undefined;
  /** True if the machine accepts connections but never answers. */
  readonly isSilent: boolean;
  readonly hasWrongCertificate: boolean;
  /** The address that DHCP hands out from the next boot on. */
  readonly nextLease?: string;
  /** Set while the firmware attempts a network boot. `otherwise` lists the remaining boot sources. */
  readonly asksNetwork: { readonly otherwise: readonly BootSource[] } | undefined;
  /** A BMC's one-time boot override. `source` is undefined if the chosen device is not bootable. */
  readonly nextBoot?: { readonly name: string; readonly source: BootSource | 'setup' | undefined };
  /** The image in the BMC's virtual drive. */
  readonly virtualMedia?: string;
  /** The completion time of each pending job, by name. */
  readonly jobs: Readonly<Record<string, number>>;
  /** Number of values drawn from the seed so far. */
  readonly draws: number;
  readonly boots: number;
}

export function newMachine(definition: MachineDefinition, seed: Seed): Machine {
  const installation = initialInstallation(definition);
  return {
    definition,
    power: false,
    contents: Object.fromEntries(
      definition.disks.flatMap((disk) =>
        (disk.holds ?? disk.partitions) === undefined ? [] : [[disk.name, initialContent(disk, seed)]],
      ),
    ),
    ...(installation === undefined ? {} : { installation }),
    meta: definition.meta ?? {},
    leases: definition.addresses,
    missingDisks: [],
    clockSkewMs: 0,
    kernelLog: [],
    bootError: undefined,
    writtenFiles: [],
    missingImages: [],
    imageLoad: undefined,
    isSilent: false,
    hasWrongCertificate: false,
    asksNetwork: undefined,
    jobs: {},
    draws: 0,
    boots: 0,
  };
}

/** The installation that a machine starts with: a Talos already on one of its disks (from any cluster), or a container's diskless volumes. */
function initialInstallation({ disks, platform, media }: MachineDefinition): Installation | undefined {
  if (platform === 'container' && media !== undefined) return { disk: '', current: media, images: [] };

  for (const { name, holds } of disks) {
    if (holds?.kind !== 'talos') continue;
    const { config, talos = 'v1.12.4' } = holds;
    return { disk: name, current: { talos }, images: [], config };
  }

  return undefined;
}
