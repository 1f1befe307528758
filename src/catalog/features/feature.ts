/**
 * A feature: an entry that a person writes under `features:`, with all its parts on a node. Extensions, kernel arguments, modules and
 * sysctls of the image; Talos documents; checks after boot; workloads in the cluster; the steps to remove it.
 */
import type { RuleId } from '../../reference/rules/rules.ts';
import type { KernelModule } from '../hardware/profile.ts';
import type { Probe } from '../probes/probe.ts';
import type { FeatureAddon, FeatureRemoval } from './addon.ts';
import type { KubernetesName } from '../../base/kubernetes-name.ts';

/** A Talos document (`apiVersion`, `kind`, …) or a fragment of the legacy one, as plain data. */
export type FeatureDocument = Readonly<Record<string, unknown>>;

export type FeatureOptions = Readonly<Record<string, unknown>>;

export interface FeatureOption {
  /**
   * `secret`: a reference in the cluster file, resolved before rendering. `texts`: a string or a list of strings. `map`: free-form data for
   * Talos or the program, which may contain references.
   */
  readonly kind: 'text' | 'texts' | 'boolean' | 'number' | 'secret' | 'map';
  readonly brief: string;
  readonly isRequired?: boolean;
  readonly values?: readonly string[];
  /** An obviously fake value that replaces the secret, for example in a rehearsal. */
  readonly sample?: string;
}

/** A feature as configured on one node. */
export interface FeatureUse {
  readonly options: FeatureOptions;
  readonly node: FeatureNode;
  readonly cluster: FeatureCluster;
}

/** What a node really gets, whether by a key or by a patch. */
export interface RenderedSettings {
  /** The ranges of the pods and of the Services. */
  readonly ranges: readonly string[];
  /** True if the network overlaps `network.subnet`. */
  readonly isOnSubnet?: (network: string) => boolean;
  /** Taints that repel pods, except for the control-plane taint. */
  readonly taints: readonly { readonly key: string; readonly effect: string }[];
}

export interface FeatureNode {
  readonly name: string;
  readonly kubernetesName: KubernetesName;
  readonly role: 'controlplane' | 'worker';
  readonly talos: string;
  readonly platform: string;
  readonly arch: 'amd64' | 'arm64';
  readonly isVirtual: boolean;
  readonly volumes: readonly { readonly name: string; readonly kind: string; readonly isFromPatch?: true }[];
  readonly labels?: Readonly<Record<string, string>>;
  /** Taints that repel pods, including the control-plane taint if the node runs no workloads. Taints set only by a patch are missing. */
  readonly taints?: readonly { readonly key: string; readonly effect: string }[];
  /** True if the node was selected explicitly: by `nodes`, or on the node or its class. False if the feature is cluster-wide. */
  readonly isChosen?: boolean;
  /** The location of the node's VM on Proxmox VE, if the cluster file gives it. */
  readonly proxmox?: {
    readonly host?: string;
    readonly vmid?: number;
    readonly url?: string;
    /** How Ichor verifies the certificate of `url`. */
    readonly trust?: 'fingerprint' | 'ca' | 'system';
  };
  /** True if the config has no KubeletConfig, so that the kubelet's settings belong under `machine.kubelet` on every Talos. */
  readonly hasKubeletFields?: boolean;
  /** True if a key or value of a user patch has the word. Ichor then leaves that setting to the user. */
  isPatched(word: string): boolean;
  /** The options of another feature on this node. Undefined if the node lacks that feature. */
  readonly optionsOf?: (feature: string) => FeatureOptions | undefined;
}

export interface FeatureCluster {
  readonly name: string;
  readonly subnet?: string;
  /** The virtual IP that the control planes share. */
  readonly vip?: string;
  readonly pods: readonly string[];
  readonly services: readonly string[];
  readonly nodeCount: number;
  /** The number of nodes with this feature. */
  readonly featureNodeCount: number;
  /** Counts the nodes that have the same value for the option as this node. */
  readonly nodesSharing: (option: string) => number;
  /** The lowest Talos version among the nodes with this feature. */
  readonly oldestTalos?: string;
  readonly backup?: BackupSpec;
  /** True if a node with this feature also has the other one. */
  readonly sharesNodeWith?: (feature: string) => boolean;
  /** True for the name or address of a Service, a pod or a node of this cluster, and for the loopback address. */
  readonly isOwnHost?: (host: string) => boolean;
}

/** `backup` in the cluster file. */
export interface BackupSpec {
  /** An `s3://…` URL, or a folder resolved relative to the cluster file. */
  readonly to: string | undefined;
  /** The two access keys are unresolved secret references. */
  readonly s3: {
    readonly endpoint?: string;
    readonly region?: string;
    readonly ca?: string;
    readonly accessKeyId?: unknown;
    readonly secretAccessKey?: unknown;
  };
  /** `s3.ca`, resolved relative to the cluster file. */
  readonly caFile?: string;
  readonly recipients: readonly string[];
  readonly retention: Readonly<Partial<Record<'hourly' | 'daily' | 'weekly', number | undefined>>> | undefined;
  readonly maxAgeMs: number | undefined;
  readonly everyMs?: number;
}

/** A feature's image settings. They cannot depend on secrets, which are resolved later. */
export interface FeatureImage {
  readonly extensions?: readonly string[];
  readonly kernelArgs?: readonly string[];
  readonly modules?: readonly KernelModule[];
  readonly sysctls?: Readonly<Record<string, string>>;
}

export interface FeatureConfig {
  readonly documents?: readonly FeatureDocument[];
  /** containerd config tables by name. The tables of all features are merged into one config fragment. */
  readonly containerd?: FeatureDocument;
}

export interface FeatureRemark {
  readonly severity: 'error' | 'warning' | 'notice';
  readonly rule: RuleId;
  readonly message: string;
  readonly hint?: string;
  /** The option that the remark concerns. */
  readonly option?: string;
}

/**
 * Withholds a feature's containerd config until its prerequisites exist on the node. Otherwise containerd, and with it the node, may fail to
 * start.
 */
export interface FeatureGate {
  /** Display name of the withheld config, such as `the containerd config`. */
  readonly what: string;
  /** Text whose presence in containerd's merged config shows that the fragment is applied. */
  readonly part: string;
  readonly until: readonly GateCondition[];
}

export interface GateCondition {
  /** A path that must exist on the node. */
  readonly path: string;
  /** Text that the file must not contain. */
  readonly lacks?: string;
  /** Text that the file must contain. */
  readonly contains?: string;
  /** The instruction for a node where the condition is not met. */
  readonly todo: string;
}

/** A file for other tools, written by `ichor export feature`. */
export interface FeatureFile {
  readonly name: string;
  /** The file's purpose, for its header line. */
  readonly use: string;
  readonly document: FeatureDocument;
}

export interface FeatureDefinition {
  readonly name: string;
  readonly title: string;
  readonly options: Readonly<Record<string, FeatureOption>>;
  readonly image?: (use: FeatureUse) => FeatureImage;
  /** Builds the feature's machine config. Secret options are already resolved when this is called. */
  readonly config?: (use: FeatureUse) => FeatureConfig;
  /** If there is a gate, the node's initial config omits the `containerd` fragment. */
  readonly gate?: (use: FeatureUse) => FeatureGate | undefined;
  /**
   * Objects deployed as Talos inline manifests. They must be small, free of secrets and identical on all control planes. They stay in the
   * cluster when the feature is removed.
   */
  readonly manifests?: (use: FeatureUse) => readonly FeatureDocument[];
  /** The feature adds an overlay network, and pins kubelet and etcd to `network.subnet` to keep them off it. */
  readonly isOverlay?: boolean;
  /** The feature's documents are merged last. Talos concatenates lists, and in some lists the later entry wins. */
  readonly mergesLast?: boolean;
  /** The feature makes the kubelet delete unused images before the disk fills up. */
  readonly clearsImages?: boolean;
  /** True if the feature's config has `machine.kubelet.extraMounts`. */
  readonly mountsIntoKubelet?: (use: FeatureUse) => boolean;
  /** Names of the ExtensionServiceConfig documents that `config` makes. */
  readonly serviceConfigs?: readonly string[];
  readonly lint?: (use: FeatureUse) => readonly FeatureRemark[];
  /** Checks the feature against the rendered config. `use` has only what the keys say, since the feature is an input of that config. */
  readonly lintRendered?: (use: FeatureUse, rendered: RenderedSettings) => readonly FeatureRemark[];
  /** Validates the value of a secret option. The remark must not reveal the value. */
  readonly checkSecret?: (option: string, value: string, options: FeatureOptions) => FeatureRemark | undefined;
  /** Warns about options that expire soon, such as an auth key. */
  readonly remind?: (options: FeatureOptions, now: Date) => FeatureRemark | undefined;
  /** Extra checks after boot. Checks for extensions, services, modules, kernel arguments and sysctls are generated automatically. */
  readonly checks?: (use: FeatureUse) => readonly Probe[];
  /** Health rules of its own judge the feature, so it has no health check. */
  readonly isJudgedByRules?: boolean;
  /** Other software that the feature needs in the cluster. */
  readonly inCluster?: string;
  /** The add-on that `install` deploys. `uses` has one entry per node with the feature. */
  readonly addon?: (uses: readonly [FeatureUse, ...FeatureUse[]]) => FeatureAddon;
  readonly beforeRemoval?: FeatureRemoval;
  /** Config files for the in-cluster software. `uses` is in spec order. */
  readonly files?: (uses: readonly FeatureUse[]) => readonly FeatureFile[];
  /** Setup steps that the feature leaves to the user. */
  readonly notDone?: readonly string[];
  /** Steps to remove the feature, in order. */
  readonly removal: readonly string[];
  /** What its removal leaves behind, and what to do about it. Each text continues "After the removal, ". */
  readonly stays?: readonly string[];
  readonly notes?: readonly string[];
  readonly source: string;
}
