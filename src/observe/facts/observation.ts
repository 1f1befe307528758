/**
 * An observation is the machines' state at one moment, as plain JSON without secrets. Each fact is either read, with its source, or unread,
 * with the reason. Nothing is assumed.
 */
import type { HeldCniSummary } from '../../addons/git/held-cni.ts';
import type { AttachedVolume } from '../../kubernetes/attached-volumes.ts';
import type { BalancerReport } from '../../kubernetes/inspect-balancer.ts';
import type { CniInstaller } from '../../kubernetes/flannel.ts';
import type { NetworkUsers } from '../../kubernetes/network-users.ts';
import type { PausedGitOps } from '../../kubernetes/pause-gitops.ts';
import type { SuspendedBudget } from '../../kubernetes/drain/suspend.ts';
import type { AddonObservation, ForeignAddon, RunningProduct } from '../../kubernetes/addons/observe.ts';
import type { SyncedRevision } from '../../kubernetes/addons/synced-revisions.ts';
import type { PreviousAddress } from '../../kubernetes/moved-node.ts';
import type { ManifestStatus, MissingObject } from '../../kubernetes/bootstrap-manifests.ts';
import type { IchorErrorCode } from '../../base/errors.ts';
import type { VolumeBackupFacts } from './volume-backup.ts';
import type { ConfigDifference } from '../machine-config/diff.ts';
import type { AwayPhase, PortProbeResult } from './port-state.ts';
import type { NodeDrift } from './node-keys.ts';
import type { Remnants } from '../machine-config/remnants.ts';
import type { Leftover } from '../machine-config/extension-leftovers.ts';
import type { VmObservation } from '../../providers/proxmox/machines.ts';
import type { Handover } from '../machine-config/handover.ts';
import type { RebuildScope } from '../machine-config/run-marks.ts';
import type { ConfigTrial } from './config-trial.ts';
import type { KubernetesComponentState } from './kubernetes-components.ts';
import type { LaggingComponent } from './not-in-effect.ts';
import type { EtcdAlarmName } from '../../talos-api/etcd-alarms.ts';
import type { PowerReport } from '../../providers/power/port.ts';
import type { Stage } from '../machine-config/secret-stages.ts';
import type { BundleMatch, BundleState } from './bundle-state.ts';
import type { IneffectiveSetting } from '../read-back/compare.ts';
import type { InstallerRecord } from '../../kubernetes/installer-record.ts';
import type { VersionOwner } from '../../kubernetes/version-owners.ts';
import type { GrubFallback } from '../../kubernetes/grub-fallback.ts';
import type { AftereffectRecord } from './aftereffect-record.ts';
import type { PendingTransition } from '../machine-config/transitions.ts';
import type { EarlierImage } from '../../kubernetes/upgraded-from.ts';
import type { EffectiveFirewall } from '../../talos/effective/firewall.ts';
import type { PciDevice } from '../../catalog/hardware/hardware.ts';
import type { SecondArgoCd } from '../../kubernetes/addons/second-argocd.ts';
import type { RemovedObjects } from './removed-objects.ts';
import type { GpuSoftware } from '../../kubernetes/gpu-software.ts';
import type { FailedReads } from './failed-reads.ts';

export type Fact<T> =
  | { readonly kind: 'read'; readonly value: T; readonly source: string }
  | { readonly kind: 'unread'; readonly why: string };

export interface Observation extends VolumeBackupFacts {
  readonly v: 1;
  /** The time is in milliseconds since the epoch, by the run's clock. */
  readonly at: number;
  /**
   * The same moment on the run's monotonic timer. It is absent if the observation was not read from machines.
   */
  readonly monotonicAt?: number;
  /** Each requested node has one entry, in the order of the cluster file. */
  readonly nodes: readonly NodeObservation[];
  readonly kubernetes: Fact<KubernetesObservation>;
  /** The state of each secret. It is present only in a full observation of a cluster that has a bundle. */
  readonly bundle?: BundleState;
  /** Present only if the cluster file has add-ons to install. */
  readonly platform?: Fact<PlatformObservation>;
  /** The CNI declared in the GitOps repository, or null. It is read only while the cluster has no CNI. */
  readonly cniInGit?: Fact<HeldCniSummary | null>;
  /** Present only if the file turns away from Talos' flannel, or a migration has begun. */
  readonly flannel?: Fact<FlannelObservation>;
  /**
   * The status of the objects in Talos' manifests. It is present only while the Kubernetes version differs from
   * the cluster file.
   */
  readonly manifests?: Fact<readonly ManifestStatus[]>;
  /**
   * Objects of Talos' built-in manifests that the cluster lacks, if any. It is read only in a full
   * observation.
   */
  readonly missingObjects?: Fact<readonly MissingObject[]>;
  /** The configs have kube-proxy switched off, and the DaemonSet that Talos created is still there. */
  readonly hasLeftoverProxy?: true;
  /** A run has sent configs that change Talos' manifests, and has not brought their objects up to date yet. */
  readonly areManifestsDue?: true;
  /** Read only before an upgrade to a Kubernetes version that removes API resources. */
  readonly removedObjects?: Fact<readonly RemovedObjects[]>;
  /** Read only before an upgrade that takes NVIDIA's container runtime from a node. */
  readonly gpuSoftware?: Fact<GpuSoftware>;
  /** Machines that have this cluster's certificates but are not in `nodes`, if any. */
  readonly others?: readonly OtherMachine[];
  /** Another cluster that has the same secrets. Its machines and its Kubernetes are left out of the observation. */
  readonly bundleOwner?: { readonly cluster: string; readonly controlPlanes: readonly string[] };
  /**
   * The clusters served by each API server and by the endpoint. It is present only if the control planes form
   * several etcd clusters.
   */
  readonly served?: readonly ServedCluster[];
  /** PodDisruptionBudgets that a run has suspended and not restored, if any. */
  readonly suspendedBudgets?: readonly SuspendedBudget[];
  /** Argo CD and Flux objects that a run has paused to suspend a budget, and not resumed, if any. */
  readonly pausedGitOps?: readonly PausedGitOps[];
  /** Read only in a full observation, if a node has a used disk that Talos does not use. */
  readonly attachedVolumes?: Fact<readonly AttachedVolume[]>;
  /** The controllers in the cluster that also upgrade it, if any. */
  readonly versionOwners?: readonly VersionOwner[];
  /** Present only if the cluster file names an API load balancer that answers. */
  readonly balancer?: BalancerReport;
  /** The Kubernetes reads that failed, if any. The fields that they fill are then absent or out of date. */
  readonly failedReads?: FailedReads;
  /** The VIP, if a machine outside the cluster already has it. */
  readonly vipTaken?: string;
}

/**
 * Says what came of contacting a machine. `foreign` means that its Talos CA is not the bundle's, and `mistaken` that it
 * is not the machine in the spec.
 */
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
      /** This advice is for a machine that answers but accepts no session. */
      readonly hint?: string;
      /**
       * The Talos port's state at each address tried. It is set only by a thorough observation, or with
       * `probesPorts`.
       */
      readonly ports?: readonly PortProbeResult[];
      /** The phases of the machine's absence since it last answered in this run. */
      readonly away?: readonly AwayPhase[];
    };

/** The reason given for a worker's unread `etcd` fact. */
export const NO_ETCD_HERE = 'workers carry no etcd';

export interface NodeObservation {
  readonly node: string;
  readonly reached: Reached;
  readonly facts: NodeFacts;
}

/** Gives the value type of each node fact. `observer/node-facts.ts` lists their readers. */
export interface FactValues {
  readonly identity: MachineIdentity;
  /** The release that the node reports, without a builder's suffix: `v1.13.9`. */
  readonly talos: string;
  readonly stage: MachineStage;
  /** The progress of a running install, or the error of a failed one. */
  readonly install: InstallObservation;
  /** Talos' error from a failed first boot after an upgrade. It is known only if this run watched the boot. */
  readonly bootFailure: string;
  /** The installer image that was written in this boot, and that the next boot starts. */
  readonly unbootedImage: string | null;
  /** With GRUB, this is unread unless the next boot is known to start another image. */
  readonly bootEntries: BootEntries;
  /** Null if the machine has time. It is read only in maintenance mode. */
  readonly missingTime: MissingTime | null;
  /** The memory that Talos can use. It is read only in maintenance mode. */
  readonly memoryBytes: number;
  /** Read only if the cluster file names hardware that needs such a device. */
  readonly pciDevices: readonly PciDevice[];
  readonly schematic: string;
  readonly extensions: readonly string[];
  readonly kernelArgs: KernelArguments;
  readonly disks: readonly ObservedDisk[];
  readonly links: readonly ObservedLink[];
  /** The disk that Talos is installed on. It is null when it runs from memory. */
  readonly systemDisk: SystemDisk | null;
  /**
   * Declared volumes, including Talos' system volumes, and leftover partitions of volumes that are no longer
   * declared.
   */
  readonly volumes: readonly ObservedVolume[];
  readonly config: ConfigObservation;
  readonly etcd: EtcdObservation;
  readonly services: readonly ServiceObservation[];
  /** Addresses with prefix lengths, excluding loopback and Kubernetes addresses. */
  readonly addresses: readonly string[];
  readonly kubernetesNode: KubernetesNodeObservation | null;
  /** Differences between the Node object and the node's config. */
  readonly nodeDrift: readonly NodeDrift[];
  /** Read only if Kubernetes has no Node for the machine, to find out why. */
  readonly kubelet: KubeletObservation;
  /** These facts come from the hypervisor. The value is null if Ichor does not manage a VM for the node. */
  readonly virtualMachine: VmObservation | null;
  /** The report of the node's BMC or plug. A full observation reads it only for unreachable nodes. */
  readonly power: PowerReport;
  /** True while a reboot would roll an upgrade back. Talos drops the fallback once the node is running and ready. */
  readonly mayFallBack: boolean;
  /**
   * True in the first boot after an upgrade. It is read only if the Node's installer record has an image that
   * the node was not yet seen to boot.
   */
  readonly isUpgradeBoot: boolean;
  /** The network config stored in the META partition (key 10). It is null if the node has none. */
  readonly metaNetwork: { readonly addresses: readonly string[]; readonly hash: string } | null;
  /** This changes with each boot. It is the kernel's boot id, plus Talos' start time in a container. */
  readonly bootId: string;
  readonly configKinds: {
    readonly kinds: readonly string[];
    /** The installer's tag in the config. Ichor's upgrades update it; those of talosctl do not. */
    readonly installedWith?: string;
    readonly installerSchematic?: string;
    /** The volumes that have a TPM key. An observation of an earlier Ichor has no `id`. */
    readonly sealed?: readonly { readonly id?: string; readonly name: string; readonly hasOtherKey: boolean }[];
    readonly defaultRuntime?: string;
    /** The versions on the way to the file's Talos that would refuse this config, in order, with the names of the settings. */
    readonly refusals?: readonly { readonly talos: string; readonly settings: readonly string[] }[];
    /** Talos' defaults for new clusters that this config does not enable (`new-defaults.ts`). Absent if not recorded. */
    readonly lacks?: readonly string[];
    /** Present only if the config sets etcd's arguments or image. The image has no repository: `etcd:v3.6.5`. */
    readonly etcd?: { readonly args: readonly string[]; readonly image?: string };
  };
  readonly configTrial: ConfigTrial;
  readonly notInEffect: readonly LaggingComponent[];
  /** Settings from the cluster file that are in the active config, but not in effect. */
  readonly ineffective: readonly IneffectiveSetting[];
  /**
   * Properties that only an install changes: the architecture, the platform, and a hash of each META entry.
   */
  readonly bootMedium: {
    readonly arch: string;
    readonly platform: string;
    /** Read only if the cluster file asks for Secure Boot. */
    readonly isSecureBoot?: boolean;
    readonly meta: readonly string[];
  };
  /** This says whether the firmware enforces Secure Boot. */
  readonly secureBoot: boolean;
  /** The start time of each service and static pod, by the node's clock. */
  readonly starts: Readonly<Record<string, number>>;
  /**
   * The `/readyz` result of the node's API server. Before Talos 1.14 that pod has no probe, so it is Ready
   * regardless. It is unread if the node has no API server, or it is unreachable from here.
   */
  readonly apiServer: { readonly isReady: true } | { readonly isReady: false; readonly why: string };
  /** This says whether the node's etcd database is well below its quota. It is read only during an alarm. */
  readonly hasEtcdRoom: boolean;
  /** The images and flags of the Kubernetes components on the node. */
  readonly kubernetesParts: readonly KubernetesComponentState[];
  readonly bundleMatch: BundleMatch;
  /** Read only during a rotation. `hasStaged`: the config for the next boot differs from the running one. */
  readonly rotation: {
    readonly secrets: Readonly<Record<string, HeldSecret>>;
    readonly hasStaged: boolean;
    readonly hasKubeSpan: boolean;
  };
}

/** Holds a secret's rotation stage in the running config and in the config for the next boot. */
export interface HeldSecret {
  readonly running: Stage | 'other';
  readonly stored: Stage | 'other';
  /** The config can hold the old and the new secret at once. */
  readonly hasOverlap: boolean;
}

export type FactName = keyof FactValues;

export type NodeFacts = { readonly [Name in FactName]: Fact<FactValues[Name]> };

/** Holds the settings with which a machine has got no time since its boot. */
export interface MissingTime {
  /** False just after the boot, when that is normal. */
  readonly isOverdue: boolean;
  readonly servers: readonly string[];
  readonly usesNts: boolean;
  readonly nameservers: readonly string[];
  /** The addresses have prefix lengths. */
  readonly addresses: readonly string[];
  readonly gateways: readonly string[];
}

/** Lists the images on the system disk by file name, such as `Talos-v1.14.1.efi`. GRUB's are described in words. */
export interface BootEntries {
  readonly booted: string;
  /** The boot loader's default. */
  readonly next: string;
  /** The images at the last boot through the firmware; a kexec does not update them. */
  readonly menu: readonly string[];
  /** The installer that has written `next` during this boot. */
  readonly installer?: string;
  /** Absent for systemd-boot. */
  readonly loader?: 'grub';
}

export interface MachineIdentity {
  readonly macs: readonly string[];
  readonly hostname?: string;
  readonly uuid?: string;
  readonly serial?: string;
}

/** Values that may be secret are replaced (`redact.ts`). */
export interface KernelArguments {
  readonly commandLine: readonly string[];
  /** `extraKernelArgs` of the running schematic, if the image reports one. */
  readonly ofSchematic?: readonly string[];
  /** Identifies the rest of the schematic, regardless of order. */
  readonly contentId?: string;
  /** The name of that schematic's overlay. */
  readonly overlay?: string;
}

export interface MachineStage {
  /** Talos' stage name: `maintenance`, `installing`, `booting`, `running`, `rebooting` … */
  readonly stage: string;
  readonly ready: boolean;
  readonly unmet: readonly { readonly name: string; readonly reason: string }[];
}

export interface InstallObservation {
  /** The progress of the installer pull: `downloading 6 layers (45 MiB/120 MiB) (37.50%)`. */
  readonly pull?: string;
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
  /** Recognised data from another system, such as `Ceph OSD on /dev/sdb`. */
  readonly foreign?: readonly string[];
  /**
   * The disk's partition labels or file systems, without Talos' boot partitions. An empty list means that no
   * data could be lost.
   */
  readonly contents: readonly string[];
  /** The label of an ISO image on the disk, such as `TALOS_V1_14_1`. */
  readonly isoLabel?: string;
  /** This says whether the partition table shows an operating system. `possible` means that a data disk can look the same. */
  readonly operatingSystem?: 'likely' | 'possible';
  /** Talos has not probed the disk yet, or cannot read it, so an empty `contents` proves nothing. */
  readonly isUnread?: true;
  /** The largest contiguous free space. It is absent if the node reports no partition offsets. */
  readonly freeBytes?: number;
  /** The partitions of its GPT. It is absent if the node reports no partition offsets. */
  readonly partitions?: readonly PartitionExtent[];
  /** The active devices on top of it, such as LVM's `dm-0` or the RAID `md127`. */
  readonly heldBy?: readonly string[];
}

export interface PartitionExtent {
  readonly devPath: string;
  readonly offsetBytes: number;
  readonly sizeBytes: number;
}

export interface SystemDisk {
  readonly devPath: string;
  /** Stable across boots, unlike the kernel's device name. */
  readonly serial?: string;
}

export interface ObservedVolume {
  /** A name such as `EPHEMERAL` or `u-data`. It is also the label of the partition. */
  readonly id: string;
  /**
   * Talos' phase: `ready`, `waiting`, `failed`, `missing`, `located` …; or `undeclared` for a partition without
   * a config document.
   */
  readonly phase: string;
  readonly error?: string;
  readonly type: string;
  readonly location?: string;
  /** The disk that holds the partition, such as `/dev/nvme0n1`. */
  readonly disk?: string;
  /** The partition's GPT UUID, which changes when it is recreated. */
  readonly partition?: string;
  readonly sizeBytes?: number;
  readonly filesystem?: string;
  /** Absent if Talos has neither opened the partition nor recognised its content. */
  readonly isEncrypted?: boolean;
  /** Talos could not write all configured encryption keys into the volume's header. */
  readonly lacksKeys?: true;
  readonly mountedAt?: string;
  /** Free space directly after the partition, into which it could grow. It is absent if unknown. */
  readonly freeBehindBytes?: number;
  /** The largest contiguous free space on the disk if this partition were deleted. It is absent if unknown. */
  readonly roomBytes?: number;
}

export interface ObservedLink {
  readonly name: string;
  readonly mac: string;
  /** The factory MAC, if it differs from the current one, as in a bond. */
  readonly permanentMac?: string;
  /** The card reports no factory MAC, so only its current one can select it. */
  readonly lacksPermanentMac?: true;
  /** Other names by which a config can select the link: `enp0s18`, or `enx` plus the MAC. */
  readonly altNames?: readonly string[];
  readonly physical: boolean;
  readonly up: boolean;
}

/**
 * Compares the running machine config with the rendered one. It holds no secrets: the digest is keyed, and the
 * differences are redacted.
 */
export interface ConfigObservation extends Remnants {
  readonly digest: string;
  readonly wantedDigest: string;
  readonly differences: readonly ConfigDifference[];
  /** Set if the config comes from an unfinished rebuild. */
  readonly rebuiltFor?: RebuildScope;
  /** The backup of an unfinished restore. */
  readonly restoredFrom?: string;
  /**
   * Set while the node is between two addresses. The other fields then describe its stored config. `isKept` means that it will not
   * roll back.
   */
  readonly handover?: Handover & { readonly isKept: boolean };
  /** The config includes all parts that features initially hold back. It is absent if no feature holds any back. */
  readonly hasHeldParts?: true;
  /** This says what the node lacks for those parts, and what to do about it. */
  readonly heldBackBy?: string;
  /** The config was compared in the Talos 1.14 format, and will be converted to it with its next change. */
  readonly isRewritten?: true;
  /** The node runs without the pin of its address that a new node would get. */
  readonly isUnpinned?: true;
  /** The running firewall, if it differs from the spec's. */
  readonly firewall?: EffectiveFirewall;
  /** Changes staged for the next boot that the spec does not ask for, if any. */
  readonly unwantedStored?: readonly ConfigDifference[];
  /** The config with `unwantedStored` has Ichor's mark. Without it, somebody else has staged it. */
  readonly isStagedByIchor?: true;
  /** Changes staged for the next boot, if the spec asks for all of them. */
  readonly wantedStored?: readonly ConfigDifference[];
  /**
   * Parts of the config that the node's image needs and that are missing. It is absent when there are none.
   */
  readonly lacks?: readonly ConfigDifference[];
  /**
   * This says whether the config for the next boot has the settings listed in `lacks`. It is present only together with
   * `lacks`.
   */
  readonly isStored?: boolean;
  /** Parts of the config for extensions that the spec no longer names. It is absent when there are none. */
  readonly leftovers?: readonly Leftover[];
  /** This says what the differences do to settings that can outlive an edit. It is absent when there are none. */
  readonly transitions?: readonly PendingTransition[];
  /**
   * The volume documents that have a `grow` which Ichor has added. The list is absent when there are none.
   */
  readonly growing?: readonly string[];
}

/** The `service` of an etcd that Talos does not list yet. */
export const ETCD_NOT_STARTED = 'not started';

export type EtcdObservation =
  /** Neither data nor membership: etcd waits to be bootstrapped or to join. */
  | {
      readonly kind: 'none';
      readonly service: string;
      /** The node has left etcd. Talos does not start etcd again until the next boot. */
      readonly hasLeft?: true;
      /** Talos's message about a service, a join or a recovery that has failed. */
      readonly problem?: string;
    }
  /** etcd has data or is running, but does not answer. The node must count as a member. */
  | {
      readonly kind: 'silent';
      readonly service: string;
      readonly why: string;
      /** The member answers, but has no leader: it is cut off, or quorum is lost. */
      readonly isLeaderless?: true;
      readonly storageVersion?: string;
    }
  | {
      readonly kind: 'member';
      readonly service: string;
      readonly healthy: boolean;
      readonly self: EtcdMember;
      readonly members: readonly EtcdMember[];
      /** Alarms are cluster-wide: every member reports all of them. */
      readonly alarms?: readonly EtcdAlarmName[];
      /** When a learner's etcd started, by the node's clock. */
      readonly learnerSince?: number;
      /** Talos keeps trying to promote this learner, and makes it join again after an interruption. */
      readonly isPromotionRetried?: true;
      /** The minor of etcd whose format the data has. An older etcd does not start on it. */
      readonly storageVersion?: string;
    };

export interface OtherMachine {
  readonly address: string;
  readonly hostname?: string;
  readonly etcd?: EtcdObservation;
  /** The cluster's name in the machine's config. */
  readonly cluster?: string;
  /** The id of the etcd member whose address this machine has. The machine may be that member. */
  readonly memberId?: string;
  /** The node in the cluster file at whose address the machine was found. */
  readonly placeOf?: string;
}

/** Identifies a Kubernetes cluster. Its creation time distinguishes it from others with the same secrets. */
export interface ServedCluster {
  /** The control plane that serves the cluster. It is absent for the endpoint. */
  readonly by?: string;
  /** The cluster's creation time, in milliseconds since the epoch. */
  readonly bornAt: number;
  readonly nodes: readonly string[];
}

export interface EtcdMember {
  /** The id has 16 hexadecimal digits. */
  readonly id: string;
  /** Empty until the member has started. */
  readonly hostname: string;
  readonly learner: boolean;
  readonly peerUrls: readonly string[];
}

export interface ServiceObservation {
  readonly id: string;
  readonly state: string;
  readonly health: 'healthy' | 'unhealthy' | 'unknown';
  readonly message?: string;
  /** This says how often its process has ended by itself since Talos started the service. It is absent if never. */
  readonly exits?: number;
}

/** Times are milliseconds since the epoch, each by the clock of the reporting machine. */
export interface KubeletObservation {
  /** The kubelet has registered since it started, and now reports that its Node does not exist. */
  readonly hasLostNode?: true;
  readonly startedAt: number;
  /** When the kubelet's first certificate was signed. It is null if it has never joined a cluster. */
  readonly joinedAt: number | null;
  /** The current cluster's creation time. It is absent while no API server answers. */
  readonly clusterBornAt?: number;
}

/** Says what flannel has set up on a node since its boot. */
export type FlannelOnNode = 'pods' | 'links' | 'nothing';

export interface FlannelObservation {
  /** Set while the cluster has the record of a migration. */
  readonly begun?: CniInstaller;
  /** The DaemonSet that Talos created exists. */
  readonly hasAgent: boolean;
  /** Any of its objects or pods exists. */
  readonly hasObjects: boolean;
  readonly hasProxy: boolean;
  /** Lacks the nodes that could not be read. */
  readonly nodes: Readonly<Record<string, FlannelOnNode>>;
  /** Read only in a full observation. */
  readonly users?: NetworkUsers;
}

/** Describes the software that runs in the cluster beside Kubernetes itself. */
export interface PlatformObservation {
  /** The add-ons that Ichor has installed. */
  readonly addons: readonly AddonObservation[];
  /** The add-ons of the cluster file that have another owner. */
  readonly foreignAddons?: readonly ForeignAddon[];
  readonly networkAgents: readonly RunningProduct[];
  readonly gitOpsTools: readonly RunningProduct[];
  /** Absent unless a namespace has more than one Argo CD. */
  readonly secondArgoCds?: readonly SecondArgoCd[];
  /** This says whether a DNS server is installed at the address that pods ask. It is absent if that was not read. */
  readonly hasDns?: boolean;
  /** The add-ons of the bootstrap chain that Git owns by now, installed or not. */
  readonly leftToGit?: readonly string[];
  /**
   * This says what the roots of Flux or Argo CD have applied, if anything. It is certain to be read only in a full
   * observation.
   */
  readonly synced?: readonly SyncedRevision[];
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
  /** The boot that this status comes from. A Node stays Ready for 40 s after its machine goes down. */
  readonly bootId?: string;
  /** The machine's UUID, in lower case. */
  readonly systemUuid?: string;
  /** Generated by Talos together with the STATE partition. */
  readonly machineId?: string;
  readonly ready: boolean;
  /** The Ready condition's message when not ready. */
  readonly why?: string;
  /** True if the Node is not ready only because no CNI runs yet. */
  readonly waitsForCni: boolean;
  readonly schedulable: boolean;
  /** The Ichor run that cordoned the Node for a disruption. */
  readonly cordonedBy?: string;
  /** Talos removes this cordon itself after a boot. */
  readonly isCordonedByTalos?: true;
  /** A run has disrupted the node, and the node's gate checks or gate commands are still pending. */
  readonly areGatesDue?: true;
  /** The recorded installer. `installer.ts` decides whether the record is still valid. */
  readonly installer?: InstallerRecord;
  /** The image that the node ran when its last upgrade began. */
  readonly upgradedFrom?: EarlierImage;
  readonly grubFallback?: GrubFallback;
  readonly aftereffects?: AftereffectRecord;
  /** The flags whose edit Tailscale has ignored, each with a digest of the value that it has kept. */
  readonly tailscaleKept?: Readonly<Record<string, string>>;
  /** The address and boot id recorded before an address change. */
  readonly formerPlace?: PreviousAddress;
  /** The keys of taints that block scheduling, without Kubernetes' own condition taints. */
  readonly taints?: readonly string[];
  /** When the Node was cordoned, if known, in milliseconds since the epoch. */
  readonly cordonedAt?: number;
  /** The Node has the label of a control plane. */
  readonly isControlPlane?: true;
  /** Under disk pressure, pulled images may be evicted before they are used. */
  readonly hasDiskPressure?: true;
}

export function read<T>(value: T, source: string): Fact<T> {
  return { kind: 'read', value, source };
}

export function unread<T>(why: string): Fact<T> {
  return { kind: 'unread', why };
}

/**
 * Returns the value of a fact, or undefined when it could not be read. It is only for places where "unknown" and
 * "absent" mean the same.
 */
export function valueOf<T>(fact: Fact<T>): T | undefined {
  return fact.kind === 'read' ? fact.value : undefined;
}

export function nodeIn(observation: Observation, name: string): NodeObservation | undefined {
  return observation.nodes.find((node) => node.node === name);
}

/** Returns when the observation was made, for measuring durations within a run. */
export function monotonicTime({ at, monotonicAt = at }: Observation): number {
  return monotonicAt;
}
