/**
 * A feature: an entry that a person writes under `features:`, with all its parts on a node. Extensions, kernel arguments, modules and
 * sysctls of the image; Talos documents; checks after boot; workloads in the cluster; the steps to remove it.
 */
import type { RuleId } from '../../reference/rules/rules.ts';
import type { KernelModule } from '../hardware/profile.ts';
import type { Probe } from '../probes/probe.ts';
import type { FeatureAddon, FeatureRemoval } from './addon.ts';

/** A Talos document (`apiVersion`, `kind`, …) or a fragment of the legacy one, as plain data. */
export type FeatureDocument = Readonly<Record<string, unknown>>;

export type FeatureOptions = Readonly<Record<string, unknown>>;

export interface FeatureOption {
  /**
   * `secret`: a reference in the file, text when documents are made. `texts`: text or a list of them. `map`: everything below it is in
   * Talos' or the program's own format, and may have references.
   */
  readonly kind: 'text' | 'texts' | 'boolean' | 'number' | 'secret' | 'map';
  readonly brief: string;
  readonly isRequired?: boolean;
  readonly values?: readonly string[];
  /** Used in place of the secret where nothing real may be used, as in a rehearsal. Recognisable as a sample. */
  readonly sample?: string;
}

export interface FeatureUse {
  readonly options: FeatureOptions;
  readonly node: FeatureNode;
  readonly cluster: FeatureCluster;
}

export interface FeatureNode {
  readonly name: string;
  readonly role: 'controlplane' | 'worker';
  readonly talos: string;
  readonly platform: string;
  readonly arch: 'amd64' | 'arm64';
  readonly isVirtual: boolean;
  readonly volumes: readonly { readonly name: string; readonly kind: string; readonly isFromPatch?: true }[];
  readonly labels?: Readonly<Record<string, string>>;
  /** Those that keep pods away, with the one of a control plane that takes no workloads. Taints that only a patch sets are not known. */
  readonly taints?: readonly { readonly key: string; readonly effect: string }[];
  /** The file names this node for the feature, by `nodes` or on the node or its class. Otherwise it has the feature because all do. */
  readonly isChosen?: boolean;
  /** Where its virtual machine is on Proxmox VE, as far as the file says it. */
  readonly proxmox?: { readonly host?: string; readonly vmid?: number; readonly url?: string };
  /** Whether one of the person's patches names the word: Ichor does not set what users set themselves. */
  isPatched(word: string): boolean;
}

export interface FeatureCluster {
  readonly name: string;
  readonly subnet?: string;
  /** Shared by the control planes. */
  readonly vip?: string;
  readonly pods: readonly string[];
  readonly services: readonly string[];
  readonly nodeCount: number;
  /** How many of them have this feature. */
  readonly featureNodeCount: number;
  /** How many nodes have this node's value of the option. */
  readonly nodesSharing: (option: string) => number;
  /** The lowest Talos version among those. */
  readonly oldestTalos?: string;
  readonly backup?: BackupWants | undefined;
}

/** `backup` in the cluster file. */
export interface BackupWants {
  /** `s3://…`, or a folder, resolved against the file's folder. */
  readonly to: string | undefined;
  /** The two keys are references to secrets, as they stand in the file. */
  readonly s3: {
    readonly endpoint?: string | undefined;
    readonly region?: string | undefined;
    readonly ca?: string | undefined;
    readonly accessKeyId?: unknown;
    readonly secretAccessKey?: unknown;
  };
  /** `s3.ca`, resolved against the file's folder. */
  readonly caFile?: string | undefined;
  readonly recipients: readonly string[];
  readonly retention: Readonly<Partial<Record<'hourly' | 'daily' | 'weekly', number | undefined>>> | undefined;
  readonly maxAgeMs: number | undefined;
  readonly everyMs?: number | undefined;
}

/** Needs no secret: the image must be known before any secret is opened. */
export interface FeatureImage {
  readonly extensions?: readonly string[];
  readonly kernelArgs?: readonly string[];
  readonly modules?: readonly KernelModule[];
  readonly sysctls?: Readonly<Record<string, string>>;
}

export interface FeatureConfig {
  readonly documents?: readonly FeatureDocument[];
  /** Tables of containerd's configuration, by their names. Those of all features become one part. */
  readonly containerd?: FeatureDocument;
}

export interface FeatureRemark {
  readonly severity: 'error' | 'warning' | 'notice';
  readonly rule: RuleId;
  readonly message: string;
  readonly hint?: string;
  /** Option that it is about. */
  readonly option?: string;
}

/**
 * Holds a feature's tables of containerd back from a node until everything that they need is on it: with some of them containerd does not
 * start before, and then the node does not come up.
 */
export interface FeatureGate {
  /** `containerd’s part` */
  readonly what: string;
  /** Text that is in containerd's merged configuration when a node has the part. */
  readonly part: string;
  readonly until: readonly GateCondition[];
}

export interface GateCondition {
  /** Must exist on the node. */
  readonly path: string;
  /** And must not hold this text. */
  readonly lacks?: string;
  /** The instruction for a node where the condition is not met. */
  readonly todo: string;
}

/** Ready for use by other programs: `ichor export feature` writes it. */
export interface FeatureFile {
  readonly name: string;
  /** Its purpose, for the line at its top. */
  readonly use: string;
  readonly document: FeatureDocument;
}

export interface FeatureDefinition {
  readonly name: string;
  readonly title: string;
  readonly options: Readonly<Record<string, FeatureOption>>;
  readonly image?: (use: FeatureUse) => FeatureImage;
  /** Called with resolved secrets. */
  readonly config?: (use: FeatureUse) => FeatureConfig;
  /** While there is a gate, configs that bring a node up do not have the `containerd` part. */
  readonly gate?: (use: FeatureUse) => FeatureGate | undefined;
  /**
   * Objects that the control planes put into the cluster, by Talos' inline manifests: small, without secrets, the same on each of them.
   * From Talos 1.13 on they are removed with the feature.
   */
  readonly manifests?: (use: FeatureUse) => readonly FeatureDocument[];
  /** Brings an overlay network, and binds kubelet and etcd to `network.subnet` so that its addresses do not become the node's. */
  readonly isOverlay?: boolean;
  /** Its documents come after those of other features: Talos adds up lists, and in some of them the later entry wins. */
  readonly hasLastWord?: boolean;
  /** Its config lets the kubelet clear unused images before its disk is full. */
  readonly clearsImages?: boolean;
  /** Names of the ExtensionServiceConfig documents that `config` makes. */
  readonly serviceConfigs?: readonly string[];
  readonly lint?: (use: FeatureUse) => readonly FeatureRemark[];
  /** A reason against the value of a secret option; the text must not show the value. */
  readonly checkSecret?: (option: string, value: string, options: FeatureOptions) => FeatureRemark | undefined;
  /** Reminds of things that expire. */
  readonly remind?: (options: FeatureOptions, now: Date) => FeatureRemark | undefined;
  /**
   * Checks after boot that prove it works, besides those for its extensions, services, modules, arguments and sysctls, which are made
   * automatically.
   */
  readonly checks?: (use: FeatureUse) => readonly Probe[];
  /** Other software that must run in the cluster so that the feature is of use. */
  readonly inCluster?: string;
  /** That software, where Ichor installs it: for `install`. The uses are those of all nodes that have the feature. */
  readonly addon?: (uses: readonly [FeatureUse, ...FeatureUse[]]) => FeatureAddon;
  readonly beforeRemoval?: FeatureRemoval;
  /** Settings for that software about the nodes that have the feature, given in spec order. */
  readonly files?: (uses: readonly FeatureUse[]) => readonly FeatureFile[];
  /** Steps that remain after the feature was removed from the file. */
  readonly notDone?: readonly string[];
  /** In the order of the removal. */
  readonly removal: readonly string[];
  readonly notes?: readonly string[];
  readonly source: string;
}
