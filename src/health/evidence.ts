/** The data gathered about a cluster, as plain JSON. Rules read nothing else, so a report can be diagnosed anywhere. */
import type { Condition } from './condition.ts';
import type { NodeProblem } from '../observe/symptoms/problem.ts';
import type { KubernetesNode, Workload } from '../kubernetes/port.ts';
import type { Fact, FactValues, Reached } from '../observe/facts/observation.ts';
import type { Finding } from '../spec/finding.ts';
import type { Mount, MemoryUsage } from '../talos-api/port-node.ts';
import type { AddressStatus, RouteStatus } from '../talos-api/resources/network.ts';
import type { BundleState } from '../observe/facts/bundle-state.ts';
import type { VolumeBackupEvidence } from './gather/volume-backups.ts';
import type { Source } from './sources.ts';
import type { DnsPlacement } from './dns-placement.ts';
import type { Expiry } from './expiry.ts';
import type { ListedBackup } from '../backup/names.ts';
import type { Conflict } from '../observe/inventory/binding.ts';
import type { MissingObject } from '../kubernetes/bootstrap-manifests.ts';
import type { ObjectReadings, ProbeResult, UnavailableApi } from './object-evidence.ts';
import type { VersionOwner } from '../kubernetes/version-owners.ts';
import type { StorageState } from '../kubernetes/gates/storage.ts';
import type { FailedTest } from './pod-probe/failure-record.ts';
import type { PendingEdits } from './pending-edits.ts';
import type { SecondArgoCd } from '../kubernetes/addons/second-argocd.ts';
import type { BackupSummary, NodeLocalClaim } from './gather/protection.ts';
import type { NodeVitals, VitalFacts } from './vitals/vitals.ts';

export interface Evidence extends Partial<ClusterFacts> {
  readonly v: 1;
  readonly cluster: string;
  /** Milliseconds since the epoch, by this computer's clock. */
  readonly at: number;
  readonly endpoint: { readonly host: string; readonly port: number };
  readonly vip?: string;
  /** The sources that were read. */
  readonly sources: readonly Source[];
  /** Present if there is no cluster file: the flags that give `ichor` and `talosctl` access, such as `--talosconfig FILE`. */
  readonly accessFlags?: readonly string[];
  /** The talosconfig lacks the role os:admin, so the evidence has nothing from machine configs or files. */
  readonly isTalosReader?: true;
  /** The run that is currently changing the cluster. */
  readonly run?: ActiveRun;
  /** Absent if not recorded, as during a run. */
  readonly pending?: PendingEdits;
  /** The nodes that got all of the file's settings from this computer, by its own record. Read only while Kubernetes does not answer. */
  readonly sentFromHere?: readonly string[];
  /** No cluster has ever run with these secrets, so no data can be lost. Set only during a run, and never stored. */
  readonly hasUnusedSecrets?: boolean;
  /** When `ichor apply` would upgrade Kubernetes: now, or in a maintenance window. Absent if it would not upgrade. */
  readonly kubernetesUpgrade?: 'now' | 'window' | undefined;
  readonly backupSummary?: BackupSummary;
  /** A listing of backups has run out of time. */
  readonly isStoreSlow?: boolean;
  readonly certificates?: readonly Expiry[];
  /** When a volume will be full at the rate that a watcher has measured, by its `usageKey`. */
  readonly volumeForecasts?: Readonly<Record<string, number>>;
  readonly nodes: readonly NodeEvidence[];
  /** The state of the secrets bundle. Absent if not recorded. */
  readonly bundle?: BundleState;
  /** Absent while no API server answers. */
  readonly kubernetes?: KubernetesEvidence;
  /** Why no API server answers. */
  readonly whyNoKubernetes?: string | undefined;
  /** The objects of add-ons that somebody has deleted or edited, and the edited ones of Talos' manifests if they may cause a fault. */
  readonly changedObjects?: readonly ChangedObject[];
  /** The nodes whose maintenance window is closed. */
  readonly closedWindows?: readonly string[];
  /** The unreachable nodes whose STATE volume opens only with a TPM or a KMS. Talos starts no API while it is locked. */
  readonly sealedNodes?: readonly string[] | undefined;
  /** What the CNI that Ichor installs sends between the nodes, such as `UDP 8472`. Empty if it routes without a tunnel. */
  readonly cniTunnels?: readonly string[] | undefined;
  /** The items of the bootstrap chain that name nothing in Git. Only `ichor doctor` looks for them. */
  readonly missingChainItems?: readonly MissingChainItem[];
  /** What the plans of the advised runs show, by `cureKey`. Advice without an entry promises nothing. */
  readonly plannedCures?: Readonly<Record<string, PlannedCure>>;
  readonly probe?: readonly ProbeResult[];
  /** The image for a pod that the advice starts. Only `ichor doctor` sets it. */
  readonly podImage?: string;
  /** Findings of `ichor plan`, and about the local talosconfig. */
  readonly findings: readonly Finding[];
  /** The conditions that `ichor status` shows. */
  readonly conditions: readonly Condition[];
  /** Failed reads, each with its reason. */
  readonly unread: readonly string[];
  /** Why a fact or a kind could not be read, by the key that `needs.ts` gives it. */
  readonly unreadFacts?: Readonly<Record<string, string>>;
}

/** A rule sees one of these facts only if it declares it. The evidence may omit a fact that is empty or unread. */
export interface ClusterFacts {
  /** Descriptions of the work that earlier runs left unfinished. */
  readonly leftovers: readonly string[];
  /** The workloads that a restore has stopped, and not started again. */
  readonly stoppedWorkloads: readonly string[];
  /** The nodes that still have pods on flannel. Undefined except during a migration. */
  readonly nodesOnFlannel: readonly string[] | undefined;
  /** The controllers in the cluster that also upgrade it. */
  readonly versionOwners: readonly VersionOwner[];
  /** Undefined unless the cluster file has `backup`. */
  readonly backups: BackupEvidence | undefined;
  readonly volumeBackups: VolumeBackupEvidence;
  /** Read only for the summary, or while a node does not answer. */
  readonly localClaims: readonly NodeLocalClaim[];
  /** The objects of Talos' built-in manifests that the cluster lacks. */
  readonly missingObjects: readonly MissingObject[];
  /** The CNI agents that run, in any namespace. */
  readonly networkAgents: readonly { readonly product: string; readonly object: string; readonly isIchors: boolean }[];
  readonly secondArgoCds: readonly SecondArgoCd[];
  /** Those of the plan's findings that are about the running cluster. */
  readonly clusterFindings: readonly Finding[];
}

/** The values of `--prune`, `--node` and `--confirm`. */
export interface ApplyFlags {
  readonly prunes: boolean;
  readonly nodes?: readonly string[];
  readonly confirm: readonly string[];
}

/** The settings that a run must bring back to what the file says, and the flags to plan first. */
export interface CureRequest {
  readonly settings: readonly { readonly node: string; readonly name: string }[];
  readonly flags: ApplyFlags;
}

/** What the plan of `ichor apply` with these flags shows. */
export interface PlannedCure {
  readonly flags: ApplyFlags;
  /** Why the run may not correct the settings, as a sentence without a full stop. */
  readonly obstacle?: string;
  /** The plan's other changes, as phrases: `restart kubelet on w-1`. */
  readonly also: readonly string[];
  /** The pending changes that the same run may take up after the repair. */
  readonly later: readonly string[];
  /** The run may not cure, or has a side effect that no script should accept unseen. */
  readonly needsDecision: boolean;
}

export interface MissingChainItem {
  readonly name: string;
  /** A helmfile, or a line of the cluster file. */
  readonly listedIn: string;
  /** What was searched: `the checkout`. */
  readonly lacking: string;
}

export interface ChangedObject {
  /** `ConfigMap kube-system/coredns` */
  readonly object: string;
  /** Absent if the object is deleted. */
  readonly editedBy?: string;
  /** Absent for an object of Talos' manifests. */
  readonly addon?: { readonly name: string; readonly product: string };
}

export interface FileSetting {
  /** `v1alpha1`, `Kind` or `Kind/name` */
  readonly document: string;
  readonly path: string;
  /** `cluster.yaml:17`, or the node's name if there is no cluster file. */
  readonly where: string;
  /** The part of the value that the evidence of a fault quotes. */
  readonly value?: string;
  /** The value comes from a secret, which the doctor does not open. */
  readonly hasSecret?: true;
  /** The objects that an inline manifest defines. */
  readonly objects?: readonly string[];
}

/** A run that is currently changing the cluster, from any process or computer. */
export interface ActiveRun {
  /** The run's command, and its process and computer if known. */
  readonly holder: string;
  /** The nodes that the run disrupts; `any` if unknown. */
  readonly nodes: readonly string[] | 'any';
  /** The run creates the cluster, so nothing is down that was up. */
  readonly isBringUp?: true;
}

export interface BackupEvidence {
  readonly maxAgeMs?: number;
  /** True if the talos-backup CronJob should create the backups. */
  readonly hasJob: boolean;
  /** Newest first. */
  readonly listed: Fact<readonly ListedBackup[]>;
}

export interface NodeEvidence extends Partial<NodeReadings> {
  readonly name: string;
  readonly isControlPlane: boolean;
  readonly isContainer: boolean;
  /** The desired state from the cluster file. */
  readonly wanted: {
    readonly talos: string;
    readonly kubernetes?: string;
    readonly platform: string;
    readonly address?: string;
    readonly extensions?: readonly string[];
    /** The ids of the volumes with `encryption`. */
    readonly encrypted?: readonly string[];
    readonly kernelArgs?: readonly string[];
    /** The file has a use for an attached boot medium, or Ichor sets the boot order itself. */
    readonly keepsBootMedium?: true;
    /** What the file lets the node boot besides its disk. */
    readonly bootsFrom?: readonly ('drive' | 'network')[];
    /** The file's settings that can cause one of the node's faults, or that hold a secret. Only the doctor reads them. */
    readonly settings?: readonly FileSetting[];
  };
  readonly reached: Reached;
  readonly facts: Partial<FactValues>;
  /** The basic facts that the node failed to report although it is reachable, with the reasons. */
  readonly unreported?: readonly string[];
  /** The claims, host folders and last Longhorn replicas that a wipe of EPHEMERAL would erase. Read only if a service keeps failing. */
  readonly dataOnEphemeral?: readonly string[];
  /** Present if the node's BMC or plug controls another machine. */
  readonly miswired?: string;
  /** Present if the machine contradicts the file. */
  readonly conflict?: Conflict;
  readonly vitals?: NodeVitals;
}

/** Data read over the Talos API. A field is absent if the node did not provide it. */
export interface NodeReadings {
  readonly problems: readonly NodeProblem[];
  /** The controllers of Talos whose last attempt has failed. */
  readonly controllers?: readonly FailingController[];
  /** The node's time, taken from its newest log line. */
  readonly now: number;
  /** Keyed by source: `kernel`, `machined`, `controller-runtime`, or a service. */
  readonly logs: Readonly<Record<string, readonly LogLine[]>>;
  /** Talos has logged that no address suits the kubelet, and still has none. */
  readonly lacksNodeIp?: true;
  /** `names` has the kernel name first, then aliases. */
  readonly links: readonly { readonly names: readonly string[]; readonly mtu: number; readonly mac?: string }[];
  /** The ports of bonds that have no carrier: `eno2 of bond0`. */
  readonly bondPortsDown?: readonly string[];
  readonly addresses: readonly AddressStatus[];
  readonly routes: readonly RouteStatus[];
  /** The destinations of routes that discard packets. */
  readonly blackholes: readonly string[];
  /** `state`: `up`, `down`, or `unknown` while an endpoint is being tried. */
  readonly kubeSpanPeers: readonly {
    readonly name: string;
    readonly state: string;
    readonly endpoint: string;
    /** True if KubeSpan routes only this peer's mesh address to it, and none of its node addresses. */
    readonly isUnrouted?: boolean;
  }[];
  /** The DNS settings that the kubelet writes into each pod's resolv.conf. */
  readonly podDns: { readonly servers: readonly string[]; readonly domain: string };
  /** The paths of the files in /etc/cni/net.d. */
  readonly cniConfigs?: readonly string[];
  readonly sysctls: Readonly<Record<string, number>>;
  /** `layer` is the servers' origin: `configuration`, `operator` (DHCP), `platform`, `cmdline` or `default`. */
  readonly resolvers: { readonly servers: readonly string[]; readonly layer: string };
  /** The error of a DNS query that the node made for the doctor; empty when a name server answered. */
  readonly dnsError: string;
  /** The log lines in which kube-proxy, CoreDNS or a CNI's agent reports that the API server refuses its token. */
  readonly refusedPods?: readonly { readonly pod: string; readonly lines: readonly LogLine[] }[];
  /** Addresses that do not answer the node's ARP requests. */
  readonly silentNeighbours: readonly string[];
  /** The node's ARP table: the MAC that has answered for each IP address. */
  readonly neighbours: Readonly<Record<string, string>>;
  readonly losses: readonly PacketLoss[];
  readonly stuckConnections: readonly StuckConnection[];
  /** The number of TCP segments with a bad checksum received during sampling. */
  readonly checksumErrors: number;
  readonly mounts: readonly Mount[];
  /** The largest entries of the file systems that are full, largest first. Those that could not be measured follow without a size. */
  readonly largestFolders?: readonly FolderSize[];
  readonly memory: MemoryUsage;
  readonly etcd: { readonly sizeBytes: number; readonly usedBytes: number };
  readonly config: RunningConfig;
}

/** A series of failures. The times are by the node's clock. */
export interface FailingController {
  /** `runtime.KernelModuleSpecController` */
  readonly name: string;
  /** That of the last failure. */
  readonly error: string;
  readonly failures: number;
  readonly firstAt: number;
  readonly lastAt: number;
  /** How long the last attempt ran before it failed. */
  readonly attemptMs: number;
  /** Present if another attempt has begun since. */
  readonly retriedAt?: number;
}

export interface FolderSize {
  readonly path: string;
  readonly sizeBytes?: number;
}

export interface LogLine {
  /** The time on the node's clock; 0 if the log has no timestamps. */
  readonly at: number;
  readonly text: string;
}

/** A TCP connection that the kernel retransmits on. */
export interface StuckConnection {
  /** Undefined if not recorded. */
  readonly local: string | undefined;
  readonly peer: string;
  readonly port: number;
  /** False if the SYN is still unanswered. */
  readonly isOpen: boolean;
  readonly unsentBytes: number;
  readonly retransmits: number;
}

/** How often the node's connections to an address lost packets and recovered during sampling. */
export interface PacketLoss {
  readonly peer: string;
  readonly setbacks: number;
  readonly recoveries: number;
}

/** The parts of the running machine config that rules need. */
export interface RunningConfig {
  readonly links: readonly { readonly name?: string; readonly dhcp: boolean; readonly addresses: readonly string[] }[];
  readonly vips: readonly string[];
  readonly cni: string;
  /** Only a control plane's value counts. Undefined if not recorded. */
  readonly hasKubeProxy: boolean | undefined;
  readonly hasFirewall: boolean;
  readonly mirrors: readonly string[];
  /** The mirrors that have `overridePath`, but no `/v2` in their URL. */
  readonly mirrorsWithoutApi?: readonly { readonly registry: string; readonly url: string }[];
  readonly nameServers: readonly string[];
  /** The devices of `machine.disks`. Absent if there are none. */
  readonly userDisks?: readonly string[];
  readonly etcdQuotaBytes: number;
  /** The time of the last change, on the node's clock. Absent if not recorded. */
  readonly changedAt?: number;
}

export interface KubernetesEvidence extends Partial<KubernetesFacts> {
  /** The objects of the kinds that rules need directly, with only their declared fields. */
  readonly objects?: Readonly<Record<string, readonly unknown[]>>;
}

/** As with `ClusterFacts`, a rule must declare these. */
export interface KubernetesFacts extends ObjectReadings, VitalFacts {
  readonly nodes: readonly (Pick<KubernetesNode, 'name' | 'conditions' | 'allocatable' | 'kubeletVersion'> &
    Partial<Pick<KubernetesNode, 'internalIps'>>)[];
  /** Pods that are neither ready nor completed. */
  readonly pods: readonly TroubledPod[];
  /** The pod tests that failed after a change, and have not passed since. */
  readonly failedTests: readonly FailedTest[];
  /** The tests that failed at the end of the last run, and had failed before it too. */
  readonly olderFailedTests: readonly FailedTest[];
  /** Recent warning events. */
  readonly events: readonly WarningEvent[];
  /** The unapproved requests of kubelets that lack their serving certificate. */
  readonly pendingCertificates: readonly { readonly name: string; readonly signer: string; readonly node: string }[];
  /** The Deployments and DaemonSets in kube-system. */
  readonly workloads: readonly Omit<Workload, 'labels'>[];
  readonly ciliumReplacesKubeProxy: boolean;
  /** Cilium masquerades and routes in BPF, past the host's network stack. */
  readonly ciliumBypassesHost: boolean;
  /** The pods of StatefulSets, and those with claims, on Nodes whose machine is down. */
  readonly heldPods: readonly { readonly node: string; readonly name: string; readonly claims?: readonly string[] }[];
  /** The Nodes that have the out-of-service taint. */
  readonly outOfService: readonly string[];
  readonly storage: StorageState;
  readonly unavailableApis: readonly UnavailableApi[];
  /** The workloads of all namespaces that lack ready pods. */
  readonly unreadyWorkloads: readonly UnreadyWorkload[];
  /** The Service at the kubelet's `clusterDNS` and its workloads, each as `NAMESPACE/NAME`. Undefined for Talos' own CoreDNS. */
  readonly ownDns: { readonly service: string; readonly servers: readonly string[] } | undefined;
  /** Why nothing answers the DNS queries of pods. */
  readonly whyNoDns: string | undefined;
  readonly dnsPlacement: DnsPlacement | undefined;
  /** Of the scheduler and the controller manager, those without a leader. Read only just after an API server has restarted. */
  readonly leaderless: readonly string[];
  /** Undefined unless somebody has edited the Corefile of Talos' CoreDNS. */
  readonly corefileEdit: CorefileEdit | undefined;
}

export interface CorefileEdit {
  readonly editedBy: string;
  /** The lines in which it differs from Talos' own, each after `+` or `-`. */
  readonly lines: readonly string[];
  /** A `hosts` plugin answers for every name, so none reaches the `kubernetes` plugin. */
  readonly hidesServices: boolean;
}

export interface UnreadyWorkload {
  readonly kind: string;
  /** `namespace/name` */
  readonly name: string;
  readonly ready: number;
  readonly desired: number;
  /** Why the API server refuses its pods. */
  readonly why?: string;
}

export interface TroubledPod {
  /** `namespace/name` */
  readonly name: string;
  readonly node?: string;
  /** `ImagePullBackOff`, `CrashLoopBackOff`, `OOMKilled`, `Unschedulable`, `ContainerCreating` … */
  readonly reason: string;
  readonly unreadyMs?: number;
  /** The one host name that a pod without a node selects. */
  readonly selectedNode?: string;
  /** Messages from the pod's status and events, plus the log tail for system pods. */
  readonly messages: readonly string[];
}

export interface WarningEvent {
  /** `ReplicaSet default/web-5d4f` */
  readonly object: string;
  readonly reason: string;
  readonly message: string;
  readonly node?: string;
  /** For a PVC, the namespace of the provisioner that reports the event. */
  readonly provisionerNamespace?: string;
}
