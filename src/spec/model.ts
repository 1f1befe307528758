/**
 * The model of the desired cluster, with layers, classes and defaults resolved. The loader builds it once from the cluster file, and all other
 * modules read it. It is independent of YAML.
 */
import type { BackupSpec } from '../catalog/features/feature.ts';
import type { BootPolicy } from '../catalog/boot.ts';
import type { SourcePosition } from '../base/errors.ts';
import type { ChartMirror } from './chart-mirror.ts';
import type { VirtualMachine } from './virtual-machine.ts';
import type { PowerSpec } from './power.ts';
import type { Bootstrap } from './bootstrap/model.ts';

export type Role = 'controlplane' | 'worker';
/** A Talos platform name, such as `metal` or `nocloud`. */
export type Platform = string;
export type Arch = 'amd64' | 'arm64';

/** Which layer of the spec set a value (the last one wins). */
export type Layer =
  | { readonly kind: 'default' }
  | { readonly kind: 'base'; readonly file: string }
  | { readonly kind: 'cluster' }
  | { readonly kind: 'class'; readonly name: string }
  | { readonly kind: 'node'; readonly name: string };

export interface Origin {
  readonly layer: Layer;
  /** The position at which the value was set. Absent for a default value. */
  readonly where?: SourcePosition;
}

/** A reference to a secret stored outside the cluster file. `secrets/` resolves it once per run. */
export type SecretReference = SecretLocation & {
  /** True for a short-lived value that differs on every read. It is fetched when a config is sent, and never counts as drift on a running node. */
  readonly isEphemeral?: true;
};

type SecretLocation =
  | { readonly kind: 'env'; readonly name: string }
  | { readonly kind: 'file'; readonly path: string }
  | { readonly kind: 'sops'; readonly path: string; readonly key: string }
  | { readonly kind: 'exec'; readonly command: readonly string[] };

export interface Endpoint {
  readonly url: string;
  readonly host: string;
  readonly port: number;
  /** The user's description of an external endpoint, such as a load balancer. Set if the host is not a node or VIP of this cluster. */
  readonly outside?: string;
}

/** The CNI that Talos installs. With `none`, Ichor installs the CNI in `install`, or the user installs one if `install` is absent. */
export type Cni =
  | { readonly kind: 'flannel' }
  | { readonly kind: 'none'; readonly install?: CniWants }
  | { readonly kind: 'custom'; readonly urls: readonly string[] };

export interface CniWants {
  readonly product: 'cilium' | 'calico' | 'chart' | 'manifests';
  readonly version?: string;
  /** Chart values or, for Calico, the Installation spec. They override Ichor's defaults. */
  readonly values?: Readonly<Record<string, unknown>>;
  /** URLs, and paths already resolved against the cluster file's folder. */
  readonly manifests?: readonly string[];
  /** A chart supplied by the user. */
  readonly chart?: ChartWants;
  /** Another source for Cilium's chart. */
  readonly mirror?: ChartMirror;
}

export interface ChartWants {
  /** The chart's name in the Helm repository, an `oci://…` URL, or a local path. */
  readonly name: string;
  readonly repository?: string;
  readonly release: string;
  readonly namespace: string;
}

export interface ClusterNetwork {
  readonly subnet?: string;
  readonly gateway?: string;
  readonly nameservers: readonly string[];
  readonly timeservers: readonly string[];
  readonly searchDomains: readonly string[];
  readonly vip?: string;
  /** The defaults are Talos' own: 10.244.0.0/16 for pods and 10.96.0.0/12 for services. A dual-stack cluster has two ranges of each. */
  readonly pods: readonly string[];
  readonly services: readonly string[];
  readonly domain: string;
  readonly cni: Cni;
  readonly kubeProxy: boolean;
  /** False if the rendered configs show that no node forwards cluster DNS to its host. Only set for Cilium, whose values depend on it. */
  readonly forwardsDnsToHost?: boolean;
  readonly discovery: boolean;
  readonly kubePrism: { readonly enabled: boolean; readonly port: number };
  readonly kubeSpan: boolean;
}

/** The permanent address of the node. */
export type NodeAddress =
  | { readonly kind: 'static'; readonly ip: string; readonly prefix: number }
  | { readonly kind: 'reserved'; readonly ip: string }
  | { readonly kind: 'dhcp' };

/** `powercycle` goes through the firmware; by default Talos uses kexec where it can. */
export type RebootMode = 'default' | 'powercycle';

/** How the machine is recognised, independent of its name and address. */
export interface Identity {
  readonly macs: readonly string[];
  readonly uuid?: string;
  readonly serial?: string;
  readonly vmid?: number;
}

/** Selects a disk by its properties. `size` is a comparison in Talos syntax, such as `>= 100GB`. */
export interface DiskSelector {
  readonly serial?: string;
  readonly wwid?: string;
  readonly model?: string;
  readonly type?: 'ssd' | 'hdd' | 'nvme' | 'sd' | 'virtio';
  readonly size?: string;
  readonly busPath?: string;
  readonly name?: string;
  readonly modalias?: string;
  readonly uuid?: string;
  /** A Talos CEL expression. */
  readonly match?: string;
}

export interface Install {
  readonly disk?: DiskSelector;
  /** A `/dev/…` path. Allowed, but lint warns about unstable names. */
  readonly device?: string;
  readonly wipe: boolean;
}

export interface ImageWants {
  readonly extensions: readonly string[];
  /** The digests of pinned extensions, by short name. */
  readonly digests?: Readonly<Record<string, string>>;
  readonly kernelArgs: readonly string[];
  readonly schematic?: string;
  readonly overlay?: {
    readonly name: string;
    readonly image: string;
    readonly options?: Readonly<Record<string, unknown>>;
  };
  readonly installer?: string;
  readonly factory?: string;
  readonly secureboot: boolean;
  readonly arch: Arch;
}

/** A network link in Talos' config format, validated only as far as needed to compute the effective network. */
export interface Link {
  readonly name?: string;
  readonly mac?: string;
  readonly selector?: Readonly<Record<string, unknown>>;
  readonly addresses: readonly string[];
  readonly dhcp?: boolean;
  readonly mtu?: number;
  readonly routes: readonly Readonly<Record<string, unknown>>[];
  readonly bond?: Readonly<Record<string, unknown>>;
  readonly bridge?: Readonly<Record<string, unknown>>;
  readonly vlans: readonly Readonly<Record<string, unknown>>[];
  readonly vip?: string;
  /** Talos keys that Ichor passes through unchanged. */
  readonly rest: Readonly<Record<string, unknown>>;
}

export interface Volume {
  readonly name: string;
  /** The cluster file's `size` key sets both this minimum and `maxSizeBytes`. */
  readonly minSizeBytes?: bigint;
  readonly maxSizeBytes?: bigint;
  /** In place of `maxSizeBytes`, a maximum that depends on the disk: `60%`, `-100GiB`. */
  readonly relativeMaxSize?: string;
  readonly grow: boolean;
  /** The file says `grow: false`, which also holds for a volume that takes its disk. */
  readonly neverGrows?: true;
  readonly disk: DiskSelector;
  readonly filesystem?: 'xfs' | 'ext4';
  readonly encryption?: Readonly<Record<string, unknown>>;
  readonly kind: 'user' | 'raw' | 'existing' | 'swap' | 'system';
}

export interface Taint {
  readonly value?: string;
  readonly effect: 'NoSchedule' | 'PreferNoSchedule' | 'NoExecute';
}

/** A patch as the user wrote it: any Talos document or fragment, or a JSON6902 list. */
export interface Patch {
  readonly text: string;
  readonly origin: Origin;
  /** The patch's content, parsed together with the cluster file. Set only for inline YAML patches. */
  readonly written?: WrittenPatch;
  /** True if `${ichor.…}` placeholders were filled in, so the patch text differs between nodes. */
  readonly isOfNode?: boolean;
}

export interface WrittenPatch {
  readonly value: unknown;
  /** The source position of the value at a path, or of its nearest existing parent. */
  place(path: readonly (string | number)[]): SourcePosition | undefined;
}

export interface Feature {
  readonly name: string;
  /** The cluster-level options, or the first node's if only classes or nodes enable the feature. */
  readonly options: Readonly<Record<string, unknown>>;
  /** The full options of each node that configures the feature itself or through its class. */
  readonly ofNodes?: Readonly<Record<string, Readonly<Record<string, unknown>>>>;
  /** The nodes that get the feature. Defaults to all nodes. */
  readonly nodes: readonly string[];
  readonly origin: Origin;
}

/** Free-form notes for operators, used only by `ichor runbook`. */
export interface MachineNotes {
  readonly description?: string;
  readonly location?: string;
  readonly firmware?: readonly string[];
  readonly spareMedia?: readonly string[];
  readonly lastDrill?: string;
}

export interface NodeSpec {
  readonly name: string;
  readonly role: Role;
  /** The node's class and the classes that it extends, starting with the base class. */
  readonly classes: readonly string[];
  readonly platform: Platform;
  readonly talos: string;
  readonly kubernetes: string;
  readonly address: NodeAddress;
  /** The DNS name by which this computer reaches the node. */
  readonly dnsName?: string;
  readonly rebootMode?: RebootMode;
  /** Set by `address: unmanaged`. Ichor configures no link, and uses `address` only to reach the node. The VIP goes on `link`. */
  readonly hasUnmanagedLinks?: true;
  /** `hostname: unmanaged`: the config sets no hostname, unless a patch does. */
  readonly hasUnmanagedHostname?: true;
  readonly identity: Identity;
  /** The name of the link that carries `address`. Defaults to the link with the first MAC. */
  readonly link?: string;
  readonly links: readonly Link[];
  readonly nameservers: readonly string[];
  readonly timeservers: readonly string[];
  readonly gateway?: string;
  readonly install: Install;
  readonly hardware: readonly string[];
  readonly image: ImageWants;
  /** META values for the node's boot media. They are separate from `image`, because an installer image has no META values. */
  readonly meta?: readonly { readonly key: number; readonly value: string }[];
  readonly volumes: readonly Volume[];
  readonly labels: Readonly<Record<string, string>>;
  /** True if `labels` removes Talos' label `exclude-from-external-load-balancers`. */
  readonly servesLoadBalancers?: true;
  readonly annotations: Readonly<Record<string, string>>;
  readonly taints: Readonly<Record<string, Taint>>;
  readonly certSANs: readonly string[];
  readonly boot: BootPolicy;
  readonly proxmox?: VirtualMachine;
  readonly power?: PowerSpec;
  readonly notes?: MachineNotes;
  /** The patches in the order they are applied: cluster, then classes from base to derived, then node. */
  readonly patches: readonly Patch[];
  readonly origin: Origin;
}

export interface Limits {
  /** The number of workers that may be disrupted at once; at least 1. */
  readonly maxUnavailable: number;
  /** The node that is changed first, alone. The others wait until it is healthy again. */
  readonly canary?: string;
  /** Groups of nodes that are changed in order. Nodes in no wave come last. */
  readonly waves?: readonly Wave[];
  /** Set if a run takes back a change that breaks its node or the pod test. */
  readonly onFailure?: 'revert';
  /** Set if an unattended run may upgrade Talos on the only control plane, in its window. */
  readonly upgradeOnlyControlPlane?: 'unattended';
  /** The times at which nodes may be disrupted. Default: any time. */
  readonly windows?: readonly MaintenanceWindow[];
}

export interface Wave {
  /** The nodes listed by name or matched by labels. */
  readonly nodes: readonly string[];
  /** Overrides the cluster's windows. */
  readonly windows?: readonly MaintenanceWindow[];
}

export interface MaintenanceWindow {
  /** The weekdays on which the window opens; 0 is Sunday. */
  readonly days: readonly number[];
  /** Minutes after midnight. If `to` is not after `from`, the window ends on the next day. */
  readonly from: number;
  readonly to: number;
  /** An IANA time zone name, such as `Europe/Berlin`. */
  readonly timezone: string;
}

/**
 * A check that must pass before a node goes down, and again when it is back. A command is a program with its arguments, run in the cluster
 * file's folder.
 */
export type Gate =
  | GateCommands
  | (GateCommands &
      ({ readonly http: string } | { readonly command: readonly string[] } | { readonly object: ObjectGate }));

/** Selects Kubernetes objects that must all meet a condition. */
export interface ObjectGate {
  readonly apiVersion: string;
  readonly kind: string;
  readonly namespace?: string;
  readonly name?: string;
  readonly labels?: Readonly<Record<string, string>>;
  /** `Ready`, `Synchronizing=False` or `status.phase!=InProgress`. */
  readonly condition: string;
}

interface GateCommands {
  readonly name: string;
  /** Runs before a node goes down, when all checks have passed. */
  readonly before?: readonly string[];
  /** Runs when the node is back, before the checks. */
  readonly after?: readonly string[];
}

/** An entry under `accept`: a warning that the user has acknowledged, with the reason. */
export interface Acceptance {
  readonly rule: string;
  /** If absent, the entry covers every node and the cluster as a whole. */
  readonly nodes?: readonly string[];
  readonly reason: string;
}

export interface Cluster {
  readonly name: string;
  /** The cluster file's path, as the user gave it. Paths inside the file are relative to its folder. */
  readonly file: string;
  readonly endpoint: Endpoint;
  readonly talos: string;
  readonly kubernetes: string;
  /** Path of the secrets bundle, resolved against the file's folder. */
  readonly secrets: string;
  readonly network: ClusterNetwork;
  /** True if workloads may run on control planes (`scheduling: true`). */
  readonly scheduleOnControlPlanes: boolean;
  readonly certSANs: readonly string[];
  readonly limits: Limits;
  readonly gates?: readonly Gate[];
  readonly accept?: readonly Acceptance[];
  readonly features: readonly Feature[];
  readonly bootstrap?: Bootstrap;
  readonly gitops?: Readonly<Record<string, unknown>>;
  /** Secrets that outlive the cluster, and their encrypted file. The path is resolved against the cluster file's folder. */
  readonly keep?: { readonly secrets: readonly string[]; readonly file: string };
  readonly backup?: BackupSpec;
  /** Logins for Helm repositories and OCI registries. */
  readonly chartLogins?: readonly {
    readonly host: string;
    readonly username: string;
    readonly password: SecretReference;
  }[];
  /** Overrides the images of Ichor's short-lived pods. */
  readonly podImages?: { readonly test?: string; readonly helm?: string };
  /** Digests of the manifests and charts beside the file, by path. */
  readonly addonFiles?: Readonly<Record<string, string>>;
  /** Secrets that patches name as `${NAME}`. */
  readonly variables?: Readonly<Record<string, unknown>>;
  /** Strings such as `${HOME}` that look like placeholders, but are meant to reach the node unchanged. */
  readonly literal?: readonly string[];
  /** The nodes in cluster file order. `etcdStarters` says which one is bootstrapped. */
  readonly nodes: readonly NodeSpec[];
  /** Present if there is no cluster file, and the model describes the nodes as they run. Nothing may be rendered or applied from it. */
  readonly running?: RunningSource;
  /** The paths of the cluster file and of the layers, patches and values that it includes. */
  filesRead?(): readonly string[];
  /** The origin of the value at a cluster file path, such as `['nodes','cp-1','address']`. */
  originOf(path: readonly (string | number)[]): Origin | undefined;
}

export interface RunningSource {
  /** The flags that give `ichor` and `talosctl` access: `--talosconfig FILE`. */
  readonly flags: readonly string[];
  /** The talosconfig lacks the role os:admin, so Ichor knows no machine config and none of the cluster's secrets. */
  readonly isReader?: boolean;
  /** What could not be read or understood, each with its reason. */
  readonly unread: readonly string[];
  /** The node's machine config, with its secrets. Undefined if the node did not answer. */
  configOf(node: string): string | undefined;
}

export function controlPlanes<Node extends Pick<NodeSpec, 'role'>>(cluster: {
  readonly nodes: readonly Node[];
}): readonly Node[] {
  return cluster.nodes.filter((node) => node.role === 'controlplane');
}

/** A node's static or reserved IP, if it has one. */
export function wantedIp({
  address,
}: {
  readonly address: { readonly kind: string; readonly ip?: string };
}): string | undefined {
  return address.ip;
}

export function hasIdentity({ identity: { macs, uuid, serial, vmid } }: NodeSpec): boolean {
  return macs.length > 0 || (uuid ?? serial ?? vmid) !== undefined;
}
