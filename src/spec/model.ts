/**
 * The wanted cluster, after layers, classes and defaults: every other module reads this. The loader makes it once from the cluster file;
 * nothing here knows YAML.
 */
import type { BackupWants } from '../catalog/features/feature.ts';
import type { BootPolicy } from '../catalog/boot.ts';
import type { SourcePosition } from '../base/errors.ts';
import type { ChartMirror } from './chart-mirror.ts';
import type { VirtualMachine } from './virtual-machine.ts';
import type { PowerSpec } from './power.ts';

export type Role = 'controlplane' | 'worker';
/** Talos platforms that the spec knows by name; any other platform name of Talos is carried through. */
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
  /** Absent for defaults. */
  readonly where?: SourcePosition;
}

/** A value that must not be in the file itself; `secrets/` resolves it once a run. */
export type SecretReference = SecretPlace & {
  /** The value changes each time and soon expires: it is fetched when a config is sent, and never counts as a difference on a running node. */
  readonly isEphemeral?: true;
};

type SecretPlace =
  | { readonly kind: 'env'; readonly name: string }
  | { readonly kind: 'file'; readonly path: string }
  | { readonly kind: 'sops'; readonly path: string; readonly key: string }
  | { readonly kind: 'exec'; readonly command: readonly string[] };

/** Where the API server of a control plane listens, unless a patch moves it. */
export const KUBERNETES_API_PORT = 6443;

export interface Endpoint {
  readonly url: string;
  readonly host: string;
  readonly port: number;
  /** What answers at the host when it is no node and no VIP of this cluster. */
  readonly outside?: string;
}

/** The CNI that Talos itself installs. With `none`, `install` is the one that Ichor installs; without it the operator installs one. */
export type Cni =
  | { readonly kind: 'flannel' }
  | { readonly kind: 'none'; readonly install?: CniWants }
  | { readonly kind: 'custom'; readonly urls: readonly string[] };

export interface CniWants {
  readonly product: 'cilium' | 'calico' | 'chart' | 'manifests';
  readonly version?: string;
  /** Of the chart; of Calico, the spec of its Installation. They override those that Ichor sets. */
  readonly values?: Readonly<Record<string, unknown>>;
  /** Paths (the folder of the cluster file is before them already) and addresses. */
  readonly manifests?: readonly string[];
  /** Of the person's own. */
  readonly chart?: ChartWants;
  /** Another source for Cilium's chart. */
  readonly mirror?: ChartMirror;
}

export interface ChartWants {
  /** Name in the repository, `oci://…`, or a path. */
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
  /** Default 10.244.0.0/16 and 10.96.0.0/12, Talos' own. Two of each for dual stack. */
  readonly pods: readonly string[];
  readonly services: readonly string[];
  readonly domain: string;
  readonly cni: Cni;
  readonly kubeProxy: boolean;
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

/** Sizes are bytes; a comparison as Talos writes it (`>= 100GB`) stays text. */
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
  /** A CEL expression, Talos' own. */
  readonly match?: string;
}

export interface Install {
  readonly disk?: DiskSelector;
  /** `/dev/…`; allowed, linted. */
  readonly device?: string;
  readonly wipe: boolean;
}

export interface ImageWants {
  readonly extensions: readonly string[];
  /** Of the extensions that are pinned, by short name. */
  readonly digests?: Readonly<Record<string, string>>;
  readonly kernelArgs: readonly string[];
  readonly schematic?: string;
  readonly overlay?: {
    readonly name: string;
    readonly image: string;
    readonly options?: Readonly<Record<string, unknown>> | undefined;
  };
  readonly installer?: string;
  readonly factory?: string;
  readonly secureboot: boolean;
  readonly arch: Arch;
}

/** One network link in Talos' own words, checked only as far as Ichor needs to know the effective network. */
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
  /** Keys of Talos that Ichor carries through untouched. */
  readonly rest: Readonly<Record<string, unknown>>;
}

export interface Volume {
  readonly name: string;
  /** Bytes. `size` means minimum = maximum. */
  readonly minSizeBytes?: bigint;
  readonly maxSizeBytes?: bigint;
  /** In place of `maxSizeBytes`, a maximum that depends on the disk: `60%`, `-100GiB`. */
  readonly relativeMaxSize?: string;
  readonly grow: boolean;
  readonly disk: DiskSelector;
  readonly filesystem?: 'xfs' | 'ext4';
  readonly encryption?: Readonly<Record<string, unknown>>;
  readonly kind: 'user' | 'raw' | 'existing' | 'swap' | 'system';
}

export interface Taint {
  readonly value?: string;
  readonly effect: 'NoSchedule' | 'PreferNoSchedule' | 'NoExecute';
}

/** A patch as the person wrote it: any Talos document or fragment, or a JSON6902 list. */
export interface Patch {
  readonly text: string;
  readonly origin: Origin;
  /** For a patch that is written as YAML in the cluster file: its content, read together with the file. */
  readonly written?: WrittenPatch;
  /** Its text has values of the node, so other nodes get another text from the same place. */
  readonly isOfNode?: boolean;
}

export interface WrittenPatch {
  readonly value: unknown;
  /** The place of the value at a path, or of the nearest thing above it. */
  place(path: readonly (string | number)[]): SourcePosition | undefined;
}

export interface Feature {
  readonly name: string;
  /** Of the cluster; of its first node where only classes or nodes name it. */
  readonly options: Readonly<Record<string, unknown>>;
  /** All options of nodes whose class, or which themselves, say something of it. */
  readonly ofNodes?: Readonly<Record<string, Readonly<Record<string, unknown>>>>;
  /** Names of the nodes that get it; all when the spec names none. */
  readonly nodes: readonly string[];
  readonly origin: Origin;
}

/** For people: only `ichor runbook` reads them. */
export interface MachineNotes {
  readonly description?: string | undefined;
  readonly location?: string | undefined;
  readonly firmware?: readonly string[];
  readonly spareMedia?: readonly string[];
  readonly lastDrill?: string | undefined;
}

export interface NodeSpec {
  readonly name: string;
  readonly role: Role;
  /** The class chain, base first. */
  readonly classes: readonly string[];
  readonly platform: Platform;
  readonly talos: string;
  readonly kubernetes: string;
  readonly address: NodeAddress;
  /** The name at which this computer reaches the node. */
  readonly dnsName?: string;
  readonly rebootMode?: RebootMode;
  /** `address: unmanaged`: Ichor configures no link, and `address` only says where the node answers. The VIP goes on `link`. */
  readonly hasUnmanagedLinks?: true;
  /** `hostname: unmanaged`: the config names no host, unless a patch does. */
  readonly hasUnmanagedHostname?: true;
  readonly identity: Identity;
  /** The link that carries `address`, by name; without it the link with the first MAC. */
  readonly link?: string;
  readonly links: readonly Link[];
  readonly nameservers: readonly string[];
  readonly timeservers: readonly string[];
  readonly gateway?: string;
  readonly install: Install;
  readonly hardware: readonly string[];
  readonly image: ImageWants;
  /** META values of its boot media. They are no part of `image`: an installer carries none. */
  readonly meta?: readonly { readonly key: number; readonly value: string }[];
  readonly volumes: readonly Volume[];
  readonly labels: Readonly<Record<string, string>>;
  /** `labels` removes Talos' label `exclude-from-external-load-balancers`. */
  readonly servesLoadBalancers?: true;
  readonly annotations: Readonly<Record<string, string>>;
  readonly taints: Readonly<Record<string, Taint>>;
  readonly certSANs: readonly string[];
  readonly boot: BootPolicy;
  readonly proxmox?: VirtualMachine;
  readonly power?: PowerSpec;
  readonly notes?: MachineNotes;
  /** Cluster patches, then each class's from base to derived, then the node's: in order of application. */
  readonly patches: readonly Patch[];
  readonly origin: Origin;
}

export interface Limits {
  /** Workers that may be in disruption at once; at least 1. */
  readonly maxUnavailable: number;
  /** Goes first, alone: the others wait until it is back and well. */
  readonly canary?: string;
  /** Groups that go one after the other; nodes in none go last. */
  readonly waves?: readonly Wave[];
  /** When nodes may be taken away; absent: at any time. */
  readonly windows?: readonly MaintenanceWindow[];
}

export interface Wave {
  /** Named in the file, or found by their labels. */
  readonly nodes: readonly string[];
  /** In place of those of the cluster. */
  readonly windows?: readonly MaintenanceWindow[];
}

export interface MaintenanceWindow {
  /** On which it opens; 0 is Sunday. */
  readonly days: readonly number[];
  /** Minutes after midnight. Where `to` is not later, it is on the next day. */
  readonly from: number;
  readonly to: number;
  /** IANA name: `Europe/Berlin`. */
  readonly timezone: string;
}

/** Has to pass before a node is taken away, and again when it is back. */
/** A command is a program with its arguments; it starts in the folder of the cluster file. */
export type Gate =
  | GateCommands
  | (GateCommands & ({ readonly http: string } | { readonly command: readonly string[] }));

interface GateCommands {
  readonly name: string;
  /** Runs before a node goes down, when all checks have passed. */
  readonly before?: readonly string[] | undefined;
  /** Runs when the node is back, before the checks. */
  readonly after?: readonly string[] | undefined;
}

/** A warning that the file accepts. */
export interface Acceptance {
  readonly rule: string;
  /** Absent: for every node, and for the cluster as a whole. */
  readonly nodes?: readonly string[] | undefined;
  readonly reason: string;
}

export interface Cluster {
  readonly name: string;
  /** The file that was loaded, as the person named it. Relative paths inside it are relative to its folder. */
  readonly file: string;
  readonly endpoint: Endpoint;
  readonly talos: string;
  readonly kubernetes: string;
  /** Path of the secrets bundle, resolved against the file's folder. */
  readonly secrets: string;
  readonly network: ClusterNetwork;
  /** Workloads on control planes (`scheduling: true`). */
  readonly scheduleOnControlPlanes: boolean;
  readonly certSANs: readonly string[];
  readonly limits: Limits;
  readonly gates?: readonly Gate[];
  readonly accept?: readonly Acceptance[];
  readonly features: readonly Feature[];
  readonly gitops?: Readonly<Record<string, unknown>>;
  /** Secrets that outlive the cluster, and the encrypted file that has them, resolved against the file's folder. */
  readonly keep?: { readonly secrets: readonly string[]; readonly file: string };
  readonly backup?: BackupWants;
  /** In place of the images that Ichor's own short-lived pods run. */
  readonly podImages?: { readonly test?: string; readonly helm?: string };
  /** Digests of the manifests and charts beside the file, by path. */
  readonly addonFiles?: Readonly<Record<string, string>>;
  /** Secrets that patches name as `${NAME}`. */
  readonly variables?: Readonly<Record<string, unknown>>;
  /** Texts such as `${HOME}` that are meant literally. */
  readonly literal?: readonly string[];
  /** In spec order: the first control plane of this list is the one that is bootstrapped. */
  readonly nodes: readonly NodeSpec[];
  /** Where the value at `path` (keys from the root of the file's own form, `['nodes','cp-1','address']`) was set. */
  originOf(path: readonly (string | number)[]): Origin | undefined;
}

export function controlPlanes<Node extends Pick<NodeSpec, 'role'>>(cluster: {
  readonly nodes: readonly Node[];
}): readonly Node[] {
  return cluster.nodes.filter((node) => node.role === 'controlplane');
}

/** The wanted IP of a node where the spec knows it. */
export function wantedIp({
  address,
}: {
  readonly address: { readonly kind: string; readonly ip?: string };
}): string | undefined {
  return address.ip;
}
