/**
 * What the machines say of themselves at one moment: plain JSON data without secrets. Each fact is either read, with its source, or
 * not read, with the reason; nothing is ever assumed in its place.
 */
import type { HeldCniSummary } from '../../addons/git/held-cni.ts';
import type { BalancerLook } from '../../kubernetes/balancer-look.ts';
import type { PausedGitOps } from '../../kubernetes/pause-gitops.ts';
import type { SuspendedBudget } from '../../kubernetes/drain/suspend.ts';
import type { AddonObservation, ForeignAddon, RunningProduct } from '../../kubernetes/addons/observe.ts';
import type { FormerPlace } from '../../kubernetes/moved-node.ts';
import type { ManifestLook, MissingObject } from '../../kubernetes/bootstrap-manifests.ts';
import type { IchorErrorCode } from '../../base/errors.ts';
import type { ConfigDifference } from '../machine-config/diff.ts';
import type { NodeDrift } from './node-keys.ts';
import type { Leftover } from '../machine-config/extension-leftovers.ts';
import type { MachineLook } from '../../providers/proxmox/machines.ts';
import type { RebuildScope } from '../machine-config/rebuild-mark.ts';
import type { ConfigTrial } from './config-trial.ts';
import type { KubernetesPart } from './kubernetes-parts.ts';
import type { LatePart } from './not-in-effect.ts';
import type { EtcdAlarmName } from '../../talos-api/etcd-alarms.ts';
import type { PowerReport } from '../../providers/power/port.ts';
import type { Stage } from '../machine-config/secret-stages.ts';
import type { BundleMatch, BundleState } from './bundle-state.ts';
import type { IneffectiveSetting } from '../read-back/compare.ts';
import type { InstallerRecord } from '../../kubernetes/installer-record.ts';

export type Fact<T> =
  | { readonly kind: 'read'; readonly value: T; readonly source: string }
  | { readonly kind: 'unread'; readonly why: string };

export interface Observation {
  readonly v: 1;
  /** Milliseconds since the epoch, by the run's clock. */
  readonly at: number;
  /** The same moment on the run's monotonic timer. An observation that was not read from machines has none. */
  readonly monotonicAt?: number;
  /** One for each node of the spec that was asked for, in spec order. */
  readonly nodes: readonly NodeObservation[];
  readonly kubernetes: Fact<KubernetesObservation>;
  /** The state of each secret. Only in a whole observation of a cluster that has a bundle. */
  readonly bundle?: BundleState;
  /** Only where the file has something to install into the cluster. */
  readonly platform?: Fact<PlatformObservation>;
  /** The CNI as the GitOps repository holds it, null when it does not; only while the cluster has none. */
  readonly cniInGit?: Fact<HeldCniSummary | null>;
  /** Objects of Talos' own manifests; only while Kubernetes is not at the version of the file. */
  readonly manifests?: Fact<readonly ManifestLook[]>;
  /** Objects of Talos' built-in manifests that the cluster lacks; only in a whole observation, and only where there are some. */
  readonly missingObjects?: Fact<readonly MissingObject[]>;
  /** The configs have kube-proxy switched off, and the DaemonSet that Talos created is still there. */
  readonly hasLeftoverProxy?: true;
  /** A run has sent configs that change Talos' manifests, and has not brought their objects up to date yet. */
  readonly areManifestsDue?: true;
  /** Only before an upgrade to a Kubernetes that no longer serves some resources. */
  readonly removedObjects?: Fact<readonly RemovedObjects[]>;
  /** Machines that run with this cluster's certificates and are none of `nodes`; only where there are some. */
  readonly others?: readonly OtherMachine[];
  /** Only where control planes belong to several etcd clusters: what their API servers and the endpoint serve. */
  readonly served?: readonly ServedCluster[];
  /** PodDisruptionBudgets that a run has taken out and not put back; only where there are some. */
  readonly suspendedBudgets?: readonly SuspendedBudget[];
  /** Objects of Argo CD and Flux that a run has paused for that, and not resumed; only where there are some. */
  readonly pausedGitOps?: readonly PausedGitOps[];
  /** Only where the file names a load balancer in front of the API, and it answers. */
  readonly balancer?: BalancerLook;
  /** The address that the control planes are to share, when another machine has it. */
  readonly vipTaken?: string;
}

/** Objects of a resource that the Kubernetes of the file does not serve. */
export interface RemovedObjects {
  /** `podgroups.scheduling.k8s.io/v1alpha2` */
  readonly resource: string;
  /** With their namespace. */
  readonly names: readonly string[];
  /** The first that does not serve it. */
  readonly minor: string;
  /** The version in which they stay. Then only those are named that somebody wrote in the removed one, each with that writer. */
  readonly successor?: string;
}

/** How a machine was met. `foreign` answers with another Talos CA than the bundle's; `mistaken` is another machine than the spec means. */
export type Reached =
  | { readonly kind: 'maintenance'; readonly address: string; readonly fingerprint?: string }
  | { readonly kind: 'secure'; readonly address: string; readonly via?: string }
  | { readonly kind: 'foreign'; readonly address: string; readonly why: string }
  | { readonly kind: 'mistaken'; readonly address: string; readonly why: string }
  | {
      readonly kind: 'unreachable';
      readonly tried: readonly string[];
      readonly code: IchorErrorCode;
      readonly why: string;
      /** Advice where the machine answers but cannot be talked to. */
      readonly hint?: string;
      /** How a connection to Talos' port fares at each address tried; only of a thorough look. */
      readonly ports?: readonly PortLook[];
      /** The signs at its addresses since it last answered in this run. */
      readonly away?: readonly AwayPhase[];
    };

/** Why nothing can be seen of a machine from here. */
export type Barrier = PortState & ('no-route' | 'barred');

/** A part of the time in which a machine does not answer: its system is up and Talos' port closed, or there is no sign of it. */
export interface AwayPhase {
  readonly isUp: boolean;
  /** No packet leaves this computer for it. */
  readonly barrier?: Barrier;
  /** Milliseconds since the epoch, by the run's clock. */
  readonly since: number;
}

/** Why the etcd of a worker is not read. */
export const NO_ETCD_HERE = 'workers carry no etcd';

export interface NodeObservation {
  /** Name in the spec. */
  readonly node: string;
  readonly reached: Reached;
  readonly facts: NodeFacts;
}

/** What each fact about a node holds. `observer/node-facts.ts` lists their readers. */
export interface FactValues {
  readonly identity: MachineIdentity;
  /** The release that the node reports, without a builder's suffix: `v1.13.9`. */
  readonly talos: string;
  readonly stage: MachineStage;
  /** The news of an install that is in progress or has failed. */
  readonly install: InstallObservation;
  /** Why the first boot after an upgrade failed, in Talos' words; only where this run has followed it. */
  readonly bootFailure: string;
  /** The installer image that was written in this boot, and that the next boot starts. */
  readonly unbootedImage: string | null;
  readonly schematic: string;
  readonly extensions: readonly string[];
  readonly kernelArgs: KernelArguments;
  readonly disks: readonly ObservedDisk[];
  readonly links: readonly ObservedLink[];
  /** The disk that Talos is installed on; null when it runs from memory. */
  readonly systemDisk: SystemDisk | null;
  /** Declared volumes, Talos' own among them, and partitions of volumes that are not declared any more. */
  readonly volumes: readonly ObservedVolume[];
  readonly config: ConfigObservation;
  readonly etcd: EtcdObservation;
  readonly services: readonly ServiceObservation[];
  /** Addresses with prefix length, loopback and Kubernetes' own left out. */
  readonly addresses: readonly string[];
  readonly kubernetesNode: KubernetesNodeObservation | null;
  /** Where its Node is not as its config makes it. */
  readonly nodeDrift: readonly NodeDrift[];
  /** Only read where Kubernetes does not know the Node: why that may be. */
  readonly kubelet: KubeletObservation;
  /** Facts from the hypervisor; null when Ichor does not make the machine. */
  readonly virtualMachine: MachineLook | null;
  /** What its BMC or plug says. A whole observation reads it only of a node that does not answer. */
  readonly power: PowerReport;
  /** Talos ends it when it is running and ready for the first time. */
  readonly mayFallBack: boolean;
  /** Only read while the record of its installer waits for that proof. */
  readonly isUpgradeBoot: boolean;
  /** META key 10; null when the node has none. */
  readonly metaNetwork: { readonly addresses: readonly string[]; readonly hash: string } | null;
  /** Another one after each boot: that of the kernel, and in a container also the time at which Talos started. */
  readonly bootId: string;
  readonly configKinds: {
    readonly kinds: readonly string[];
    /** The tag of the installer. No upgrade changes it, so it tells with which Talos the node was installed. */
    readonly installedWith?: string;
    /** The defaults of new clusters that it does not switch on (`new-defaults.ts`). Earlier releases wrote neither this nor `etcd`. */
    readonly lacks?: readonly string[];
    /** Only where it names arguments or an image. */
    readonly etcd?: { readonly args: readonly string[]; readonly image?: string };
  };
  readonly configTrial: ConfigTrial;
  readonly notInEffect: readonly LatePart[];
  /** Settings of the file that its active config has, and that it does not run. */
  readonly ineffective: readonly IneffectiveSetting[];
  /** What only an install changes: the architecture, the platform, and a hash of each META entry. */
  readonly bootMedium: {
    readonly arch: string;
    readonly platform: string;
    /** Only read where the file asks for it. */
    readonly isSecureBoot?: boolean;
    readonly meta: readonly string[];
  };
  /** Since when each service and static pod runs, by the node's clock. */
  readonly starts: Readonly<Record<string, number>>;
  /**
   * The answer of its own API server to `/readyz`. Before Talos 1.14 that pod has no probe, so it is Ready whatever it serves. Unread where there is
   * none, and where no answer gets here.
   */
  readonly apiServer: { readonly isReady: true } | { readonly isReady: false; readonly why: string };
  /** Whether its etcd database is well below the quota of its config. Only read while there is an alarm. */
  readonly hasEtcdRoom: boolean;
  readonly kubernetesParts: readonly KubernetesPart[];
  readonly bundleMatch: BundleMatch;
  /** Only read by a rotation. `hasStaged`: the config for its next boot is not the running one. */
  readonly rotation: {
    readonly secrets: Readonly<Record<string, HeldSecret>>;
    readonly hasStaged: boolean;
    readonly hasKubeSpan: boolean;
  };
}

/** The stage of a secret in the running config, and in that for the next boot. */
export interface HeldSecret {
  readonly running: Stage | 'other';
  readonly stored: Stage | 'other';
  /** The config can hold the old and the new secret at once. */
  readonly hasOverlap: boolean;
}

export type FactName = keyof FactValues;

export type NodeFacts = { readonly [Name in FactName]: Fact<FactValues[Name]> };

export interface MachineIdentity {
  readonly macs: readonly string[];
  readonly hostname?: string;
  readonly uuid?: string;
  readonly serial?: string;
}

/** Values that may be secret are replaced (`redact.ts`). */
export interface KernelArguments {
  /** The kernel's arguments. */
  readonly commandLine: readonly string[];
  /** `extraKernelArgs` of the running schematic; absent where the image does not tell. */
  readonly ofSchematic?: readonly string[];
  /** Names the rest of that schematic, whatever the order in it. */
  readonly contentId?: string;
  /** The name of that schematic's overlay. */
  readonly overlay?: string;
}

export interface MachineStage {
  /** Talos' own word: `maintenance`, `installing`, `booting`, `running`, `rebooting` … */
  readonly stage: string;
  readonly ready: boolean;
  readonly unmet: readonly { readonly name: string; readonly reason: string }[];
}

export interface InstallObservation {
  /** Of the installer's pull: `downloading 6 layers (45 MiB/120 MiB) (37.50%)`. */
  readonly pull?: string;
  /** In Talos' words. */
  readonly failure?: string;
}

export interface ObservedDisk {
  readonly name: string;
  readonly devPath: string;
  readonly sizeBytes: number;
  readonly readonly: boolean;
  readonly cdrom: boolean;
  readonly model?: string;
  readonly serial?: string;
  readonly wwid?: string;
  readonly uuid?: string;
  readonly modalias?: string;
  readonly busPath?: string;
  readonly transport?: string;
  readonly rotational?: boolean;
  /** Names under /dev/disk. */
  readonly symlinks?: readonly string[];
  /** Data of another system that is recognised as such: `Ceph OSD on /dev/sdb`. */
  readonly foreign?: readonly string[];
  /** Its contents by partition label or file system, without Talos' own boot partitions. Empty: nothing could be lost. */
  readonly contents: readonly string[];
  /** Talos has not looked at it yet, or cannot read it: that `contents` is empty says nothing. */
  readonly isUnread?: true;
  /** The largest piece of free space; absent where the node does not tell where partitions begin. */
  readonly freeBytes?: number;
}

export interface SystemDisk {
  readonly devPath: string;
  /** Kernel names change between boots; this does not. */
  readonly serial?: string;
}

export interface ObservedVolume {
  /** `EPHEMERAL`, `u-data`; also the label of its partition. */
  readonly id: string;
  /** Talos' word: `ready`, `waiting`, `failed`, `missing`, `located` …; `undeclared` for a partition without a document. */
  readonly phase: string;
  /** Why it failed, in Talos' words. */
  readonly error?: string;
  readonly type: string;
  readonly location?: string;
  /** Of its partition: `/dev/nvme0n1`. */
  readonly disk?: string;
  /** GPT UUID of its partition: another one once it was made anew. */
  readonly partition?: string;
  readonly sizeBytes?: number;
  readonly filesystem?: string;
  /** Absent where Talos has neither opened the partition nor recognised its content. */
  readonly isEncrypted?: boolean;
  /** Talos could not write all keys of the config into its header. */
  readonly lacksKeys?: true;
  readonly mountedAt?: string;
  /** Free space directly behind the partition, into which it could grow; absent where the node does not tell. */
  readonly freeBehindBytes?: number;
  /** The largest piece of free space on its disk once its partition is gone; absent where the node does not tell. */
  readonly roomBytes?: number;
}

export interface ObservedLink {
  readonly name: string;
  readonly mac: string;
  /** The factory's address, where it differs from the present one (bonds). */
  readonly permanentMac?: string;
  /** Other names by which a config can select it: `enp0s18`, `enx` with its MAC. */
  readonly altNames?: readonly string[];
  readonly physical: boolean;
  readonly up: boolean;
}

/** The running machine config against the rendered one. Values never appear: the digest is keyed, the differences redacted. */
export interface ConfigObservation {
  readonly digest: string;
  readonly wantedDigest: string;
  readonly differences: readonly ConfigDifference[];
  /** A rebuild that has not ended has given it this config. */
  readonly rebuiltFor?: RebuildScope;
  /** It runs with all parts that features hold back at first; absent also where none is held back. */
  readonly hasHeldParts?: true;
  /** It was compared in the documents of Talos 1.14, and is written in them with its next change. */
  readonly isRewritten?: true;
  /** What the config for its next boot changes and the spec does not ask for; absent when there is nothing. */
  readonly unwantedStored?: readonly ConfigDifference[];
  /** What that config changes when the spec asks for all of it; absent when there is nothing. */
  readonly wantedStored?: readonly ConfigDifference[];
  /** Parts of the config that the node's image needs and that are missing; absent when there are none. */
  readonly lacks?: readonly ConfigDifference[];
  /** Whether the config that the next boot reads has it; absent with `lacks`. */
  readonly isStored?: boolean;
  /** Parts of the config for extensions that the spec no longer names; absent when there are none. */
  readonly leftovers?: readonly Leftover[];
}

export type EtcdObservation =
  /** Neither data nor membership: etcd waits to be bootstrapped or to join. */
  | {
      readonly kind: 'none';
      readonly service: string;
      /** It was a member and has left: Talos starts etcd again with the next boot, and not before. */
      readonly hasLeft?: true;
      /** Talos' message about a service that has failed. */
      readonly problem?: string;
    }
  /** There is data, or the service runs, but it does not answer (yet): it must count as a member. */
  | {
      readonly kind: 'silent';
      readonly service: string;
      readonly why: string;
      /** It answers, and says that most of the members are missing. */
      readonly isLeaderless?: true;
    }
  | {
      readonly kind: 'member';
      readonly service: string;
      readonly healthy: boolean;
      readonly self: EtcdMember;
      readonly members: readonly EtcdMember[];
      /** They belong to the cluster: every member reports all of them. */
      readonly alarms?: readonly EtcdAlarmName[];
      /** Of a learner: since when its etcd runs, by its own clock. */
      readonly learnerSince?: number;
    };

export interface OtherMachine {
  readonly address: string;
  readonly hostname?: string;
  readonly etcd?: EtcdObservation;
  /** It was found at the address of this member of etcd, and may be that member. */
  readonly memberId?: string;
  /** It was found at the address of this node of the file. */
  readonly placeOf?: string;
}

/** A Kubernetes cluster, told from others with the same secrets by its birth. */
export interface ServedCluster {
  /** The control plane that serves it; absent for the endpoint. */
  readonly by?: string;
  /** Milliseconds since the epoch. */
  readonly bornAt: number;
  readonly nodes: readonly string[];
}

export interface EtcdMember {
  /** 16 hexadecimal digits. */
  readonly id: string;
  /** Empty until etcd has started there. */
  readonly hostname: string;
  readonly learner: boolean;
  readonly peerUrls: readonly string[];
}

export interface ServiceObservation {
  readonly id: string;
  readonly state: string;
  readonly health: 'healthy' | 'unhealthy' | 'unknown';
  readonly message?: string;
}

/** Milliseconds since the epoch, each by the clock of the machine that says it. */
export interface KubeletObservation {
  /** It has registered since it started, and says that its Node does not exist. */
  readonly hasLostNode?: true;
  readonly startedAt: number;
  /** When an API server first signed it a certificate; null: it has never been in a cluster. */
  readonly joinedAt: number | null;
  /** When the cluster that answers now was born; absent while none answers. */
  readonly clusterBornAt?: number;
}

/** Software that runs in the cluster beside Kubernetes itself. */
export interface PlatformObservation {
  /** The add-ons that Ichor has installed. */
  readonly addons: readonly AddonObservation[];
  /** The add-ons of the cluster file that have another owner. */
  readonly foreignAddons?: readonly ForeignAddon[];
  readonly networkAgents: readonly RunningProduct[];
  readonly gitOpsTools: readonly RunningProduct[];
}

export interface KubernetesObservation {
  readonly version: string;
  /** The control plane address that answered. */
  readonly server: string;
  readonly nodes: readonly KubernetesNodeObservation[];
}

export interface KubernetesNodeObservation {
  readonly name: string;
  readonly internalIps: readonly string[];
  readonly kubelet: string;
  /** In which boot the kubelet has said that: a Node stays Ready for 40 s after its machine went away. */
  readonly bootId?: string;
  /** Of the machine behind it, in lower case. */
  readonly systemUuid?: string;
  /** Made by Talos with its STATE partition. */
  readonly machineId?: string;
  readonly ready: boolean;
  /** The Ready condition's message when not ready. */
  readonly why?: string;
  /** Not ready for no other reason than that no CNI runs yet. */
  readonly waitsForCni: boolean;
  readonly schedulable: boolean;
  /** The run of Ichor that has cordoned it for the time in which it is taken away. */
  readonly cordonedBy?: string;
  /** A run has taken it away, and the gates of the file have not passed, or not run their commands, since. */
  readonly areGatesDue?: true;
  /** As recorded; `installer.ts` decides whether it still holds. */
  readonly installer?: InstallerRecord;
  /** Noted before its address was changed. */
  readonly formerPlace?: FormerPlace;
  /** Keys that keep pods off it, those aside that Kubernetes sets by the node's state. */
  readonly taints?: readonly string[];
  /** Milliseconds since the epoch, where it is not schedulable and Kubernetes tells since when. */
  readonly cordonedAt?: number;
  /** Images that are pulled there may be evicted before they are used. */
  readonly hasDiskPressure?: true;
}

export function read<T>(value: T, source: string): Fact<T> {
  return { kind: 'read', value, source };
}

export function unread<T>(why: string): Fact<T> {
  return { kind: 'unread', why };
}

/** The value of a fact, or undefined when it could not be read. Only for places where "unknown" and "absent" mean the same. */
export function valueOf<T>(fact: Fact<T>): T | undefined {
  return fact.kind === 'read' ? fact.value : undefined;
}

export function nodeIn(observation: Observation, name: string): NodeObservation | undefined {
  return observation.nodes.find((node) => node.node === name);
}

/**
 * `filtered`: no answer at all. `no-host`: a router, a firewall or the own network card says that nobody is there. `no-route`: the own
 * computer knows no way. `barred`: the own computer forbids it.
 */
export type PortState = 'open' | 'refused' | 'filtered' | 'no-host' | 'no-route' | 'barred';

export interface PortLook {
  readonly address: string;
  readonly port: number;
  readonly state: PortState;
}

/** When the observation was made, for measuring durations within a run. */
export function monotonicTime({ at, monotonicAt = at }: Observation): number {
  return monotonicAt;
}
