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
import { foreignContent } from './foreign-disk.ts';
import type { FollowingParts } from './follow-config.ts';
import type { ImageLoad } from './image-space.ts';
import type { WrittenFile } from './written-files.ts';
import type { Surroundings } from './surroundings.ts';
import type { Seed } from '../seeded.ts';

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
  /** Absent while unknown. */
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

/** A declared volume as the volume manager of this run sees it. */
export interface VolumeState {
  readonly phase: 'waiting' | 'failed' | 'missing' | 'ready';
  readonly preFailPhase?: 'waiting' | 'provisioned';
  readonly error?: string;
  /** Kernel name of the disk and number of the partition; neither for a directory, no number for a whole disk. */
  readonly disk?: string;
  readonly index?: number;
}

/** The system on the system disk, and the data on its partitions. */
export interface Installation {
  /** Kernel name of the disk. */
  readonly disk: string;
  readonly current: BootImage;
  /** The boot entry that a Rollback goes back to. */
  readonly previous?: BootImage;
  /** An upgrade has written `current` since the last boot. */
  readonly isUnbooted?: true;
  /** STATE: the config as it was sent. Absent: STATE is empty. */
  readonly config?: string;
  /** EPHEMERAL holds etcd's data: the cluster that it belongs to. */
  readonly etcd?: { readonly cluster: string; readonly memberId: string };
  /** EPHEMERAL holds the certificate that an API server signed the kubelet when it first joined, and since when. */
  readonly kubeletJoinedAt?: number;
  /** Container images that are already there. */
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
  /** Not a control plane, or its turn has not come. */
  | 'absent'
  /** The service waits for Bootstrap or for members to join: state Preparing. */
  | 'waiting'
  | 'starting'
  | 'running'
  /** Left the cluster; stays down until a reboot. */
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
    /** Kernel names. */
    readonly userDisks?: readonly string[];
    readonly reboot: boolean;
    readonly graceful: boolean;
  };
  readonly upgrade?: {
    readonly image: BootImage;
    /** As it was asked for. */
    readonly reference?: string;
    readonly stage: boolean;
  };
  readonly powerCycle?: boolean;
  /** Takes over any running sequence. */
  readonly takesOver?: boolean;
  /** A shutdown that does not drain. */
  readonly force?: boolean;
  /** The image to install. */
  readonly install?: { readonly disk: string; readonly image: BootImage; readonly wipe: boolean };
}

/** Of a call of LifecycleService. */
export interface InstallerOrder {
  readonly reference: string;
  /** Kernel name, for an install. */
  readonly disk?: string;
  /** The last line of an installer that fails. */
  readonly error?: string;
}

export interface Revision {
  readonly version: number;
  readonly at: number;
}

/** A tried config (mode TRY) that falls back when its time is over. */
export interface Trial {
  readonly previous: ActiveConfig | undefined;
}

export interface ActiveConfig {
  readonly text: string;
  readonly facts: ConfigFacts;
}

/** One life of the machine between two boots. */
export interface Run {
  readonly bootId: string;
  readonly startedAt: number;
  readonly source: 'disk' | 'media';
  readonly image: BootImage;
  /** Kernel arguments from a boot server; absent where none was asked. */
  readonly commandLine?: readonly string[];
  readonly version: TalosVersion;
  readonly api: ApiMode;
  /** Counts every change of how the API listens: a new certificate, another mode. */
  readonly apiGeneration: number;
  /** Of a worker: what trustd gave it last, and for which of its settings. */
  readonly apiCertificate?: { readonly issuer: string; readonly clientCas: readonly string[]; readonly asked: string };
  /** The bootstrap token whose Secret it has created in this boot. */
  readonly publishedToken?: string;
  /** The CA that its etcd was started with. */
  readonly etcdCa?: string;
  /** The CA of its kubelet's client certificate; null while it has lost that, and cannot get a new one. */
  readonly kubeletCa?: string | null;
  readonly stage: Stage;
  readonly unmet: readonly UnmetCondition[];
  readonly ready: boolean;
  readonly config?: ActiveConfig;
  /** The stored config, which may not be active: the same as `config.text` unless STAGED or TRY. In maintenance kept in memory. */
  readonly stored?: string;
  readonly trial?: Trial;
  /** Of the resources MachineConfigs. After a boot from the disk only the active one is there. */
  readonly revisions?: Partial<Readonly<Record<'active' | 'persistent', Revision>>>;
  /** The last pull of an installer image. */
  readonly pull?: { readonly image: string; readonly since: number };
  /** An apply has started the reboot that is under way. */
  readonly isApplyRebooting?: boolean;
  /** It asks the server in `talos.config`; its API cannot be reached until it has an answer. */
  readonly isFetchingConfig?: boolean;
  readonly services: Readonly<Record<string, Service>>;
  readonly events: readonly TalosEvent[];
  readonly sequence?: Sequence;
  /** It runs beside any sequence. */
  readonly installer?: InstallerOrder;
  readonly etcd: EtcdPhase;
  readonly etcdDirectory: boolean;
  /** The subnets in which its etcd listens for peers, as they were when it started; empty: all. */
  readonly etcdListensOn?: readonly string[];
  /** The database that EtcdRecover has stored for the next Bootstrap. */
  readonly recovery?: UploadedDatabase;
  readonly kubelet: 'down' | 'running' | 'healthy';
  /** The other machines that its network blocks at present. */
  readonly isolation?: Isolation;
  /** The kubelet has registered its Node since it started: it does so once and never again. */
  readonly hasRegistered: boolean;
  /** What ImageService has pulled, each with its store. */
  readonly pulled?: readonly string[];
  readonly staticPods: Readonly<Record<string, 'pulling' | 'running' | 'crashing'>>;
  readonly following: FollowingParts;
  /** Bootstrap was accepted in this run: the boot sequence need not wait for etcd any more. */
  readonly isBootstrapping: boolean;
  /** That Bootstrap is to begin with the stored database. */
  readonly recoversEtcd?: { readonly skipsHashCheck: boolean };
  /** The objects in the database that etcd was restored from. */
  readonly restored?: KubernetesCluster;
  /** Container images in memory: of a machine without an installation. */
  readonly images: readonly string[];
  /** Lines of the log `machined` that are no events. */
  readonly log: readonly { readonly at: number; readonly text: string }[];
  readonly hadVip: boolean;
  /** No time server has answered in this boot; absent until it has a config. */
  readonly lacksTime?: boolean;
  /** Declared volumes by id, as the last pass over them left them. */
  readonly volumes: Readonly<Record<string, VolumeState>>;
  /** The input of that pass; another one follows when any part of it changes. */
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
  /** Content of the disks, by kernel name; a disk that is not named is blank. */
  readonly contents: Readonly<Record<string, DiskContent>>;
  readonly meta: Readonly<Record<string, string>>;
  /** Addresses that DHCP or the platform gives at this moment; faults may change them. */
  readonly leases: readonly InitialAddress[];
  /** The networks of its ports; absent until it has a config. */
  readonly surroundings?: Surroundings;
  /** Names of disks that a fault has taken out. */
  readonly missingDisks: readonly string[];
  /** True while the disks trade names at every boot. */
  readonly swapsDiskNames?: boolean;
  /** Maps the names that disks were defined with to their current names. */
  readonly renamedDisks?: Readonly<Record<string, string>>;
  /** True while META and EPHEMERAL are reported at offset 0. */
  readonly hasZeroOffsets?: boolean;
  readonly clockSkewMs: number;
  /** Additional lines of the kernel log, until the machine heals. */
  readonly kernelLog: readonly string[];
  readonly writtenFiles: readonly WrittenFile[];
  /** Images that cannot be pulled, by the beginning of their names, until the machine heals. */
  readonly missingImages: readonly string[];
  /** True while the machine cannot get the keys of its encrypted volumes. */
  readonly areKeysUnavailable?: boolean;
  /** True while a config that is applied without a reboot has no effect. */
  readonly ignoresConfig?: boolean;
  /** Time servers that do not answer it, until the machine heals. */
  readonly silentTimeServers?: readonly string[];
  /** Images that fill EPHEMERAL, until the machine heals. */
  readonly imageLoad: ImageLoad | undefined;
  /** Why the next install fails, in Talos' words, until the machine heals. */
  readonly installError?: string;
  /** Why no boot of this Talos comes to its end, until the machine heals. */
  readonly bootError: { readonly talos: string; readonly message: string } | undefined;
  /** Takes connections and answers nothing. */
  readonly isSilent: boolean;
  readonly hasWrongCertificate: boolean;
  /** The address that DHCP hands out from the next boot on. */
  readonly nextLease?: string;
  /** The firmware asks the network for a system to boot; `otherwise`: its next choices. */
  readonly asksNetwork: { readonly otherwise: readonly BootSource[] } | undefined;
  /** A BMC's one-time choice for the next start through the firmware. Without `source` that device has nothing to boot. */
  readonly nextBoot?: { readonly name: string; readonly source: BootSource | 'setup' | undefined } | undefined;
  /** The image in the virtual drive of its BMC. */
  readonly virtualMedia?: string | undefined;
  /** Work that is under way, by name, and when it ends. */
  readonly jobs: Readonly<Record<string, number>>;
  /** Number of values drawn from the seed so far. */
  readonly draws: number;
  readonly boots: number;
}

export function newMachine(definition: MachineDefinition, seed: Seed): Machine {
  const installation = foundInstallation(definition);
  return {
    definition,
    power: false,
    contents: Object.fromEntries(
      definition.disks.flatMap((disk) =>
        disk.holds === undefined ? [] : [[disk.name, foreignContent(disk, disk.holds, seed)]],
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

/** A Talos that is already on a disk is an installation, of any cluster. So are the volumes of a container, on no disk. */
function foundInstallation({ disks, platform, media }: MachineDefinition): Installation | undefined {
  if (platform === 'container' && media !== undefined) return { disk: '', current: media, images: [] };
  for (const { name, holds } of disks) {
    if (holds?.kind !== 'talos') continue;
    const { config, talos = 'v1.12.4' } = holds;
    return { disk: name, current: { talos }, images: [], ...(config === undefined ? {} : { config }) };
  }
  return undefined;
}
