/**
 * The port to a cluster's Kubernetes API, as far as runs and health checks need it, in Ichor's own types. One
 * session speaks to one server; which control plane that is decides the caller, and it is never the VIP before that exists.
 */

export const KUBERNETES_API_PORT = 6443;

export interface KubernetesTarget {
  /** The name that the server's certificate is checked against. The socket that is dialled may be another one. */
  readonly host: string;
  readonly port: number;
}

export interface KubernetesCredentials {
  readonly caPem: string;
  /** Both are empty for a client without a certificate. */
  readonly certPem: string;
  readonly keyPem: string;
  /** Sent with every request, with names in lower case: `authorization`. */
  readonly headers?: Readonly<Record<string, string>>;
}

/** Opens sessions. Nothing is dialled before the first call. */
export interface KubernetesConnector {
  connect(target: KubernetesTarget, credentials: KubernetesCredentials): KubernetesSession;
}

export interface KubernetesCallOptions {
  readonly signal?: AbortSignal;
  /** How long the server may be silent, in milliseconds of the connector's clock; 5 s by default. */
  readonly timeoutMs?: number;
}

/** Every failure is an `IchorError`: `unreachable`, `deadline`, `permission-denied`, `identity-mismatch`, `not-found`, `failed`. */
export interface KubernetesSession {
  readonly target: KubernetesTarget;
  /** `v1.36.3` */
  version(options?: KubernetesCallOptions): Promise<string>;
  /** Resolves when `/readyz` says ok; else fails with the checks that do not pass. */
  ready(options?: KubernetesCallOptions): Promise<void>;
  /** When this cluster's data began, in milliseconds since the epoch: the first API server over a new etcd makes `kube-system`. */
  bornAt(options?: KubernetesCallOptions): Promise<number>;
  nodes(options?: KubernetesCallOptions): Promise<readonly KubernetesNode[]>;
  pods(query: ObjectQuery, options?: KubernetesCallOptions): Promise<readonly KubernetesPod[]>;
  deployments(query: ObjectQuery, options?: KubernetesCallOptions): Promise<readonly Workload[]>;
  daemonSets(query: ObjectQuery, options?: KubernetesCallOptions): Promise<readonly Workload[]>;
  runtimeClasses(options?: KubernetesCallOptions): Promise<readonly RuntimeClass[]>;
  storageClasses(options?: KubernetesCallOptions): Promise<readonly StorageClass[]>;
  /** Resolves when the API server reaches the Node's kubelet, and that calls itself healthy. */
  kubeletHealthy(node: string, options?: KubernetesCallOptions): Promise<void>;
  isAllowed(query: AccessQuery, options?: KubernetesCallOptions): Promise<boolean>;
  /** The output of the pod, read by its kubelet. */
  podLog(place: ObjectPlace, options?: KubernetesCallOptions): Promise<string>;
  /** Undefined when there is no ConfigMap of that name. */
  configMap(place: ObjectPlace, options?: KubernetesCallOptions): Promise<ConfigMap | undefined>;
  /** Of all namespaces. A server forgets events after an hour, unless it was told otherwise. */
  events(query: EventQuery, options?: KubernetesCallOptions): Promise<readonly KubernetesEvent[]>;
  /** Undefined when there is none. */
  lease(place: ObjectPlace, options?: KubernetesCallOptions): Promise<Lease | undefined>;
  /**
   * Writes a Lease in place of `before`, or makes it where that is undefined. Undefined when it is not as it was read any more: somebody else
   * was faster.
   */
  writeLease(write: LeaseWrite, options?: KubernetesCallOptions): Promise<Lease | undefined>;
  /** Removes it if it was not changed since it was read. */
  deleteLease(place: ObjectPlace, lease: Lease, options?: KubernetesCallOptions): Promise<void>;
  /** The nodes as Longhorn sees them; none where it is not installed. */
  longhornNodes(options?: KubernetesCallOptions): Promise<readonly LonghornNode[]>;
  /** Objects of any kind, in the form in which Kubernetes has them. */
  readonly objects: ObjectServer;
  close(): void;
}

/** The spec of a SubjectAccessReview, for all namespaces. */
export interface AccessQuery {
  readonly user: string;
  readonly groups: readonly string[];
  readonly resourceAttributes: Readonly<Record<'verb' | 'group' | 'resource' | 'subresource', string>>;
}

export interface ObjectQuery {
  readonly namespace: string;
  /** `k8s-app in (kube-apiserver,kube-scheduler)`; all when absent. */
  readonly labelSelector?: string;
}

export interface ObjectPlace {
  readonly namespace: string;
  readonly name: string;
}

/** coordination.k8s.io/v1: who holds it, and for how long after each renewal. */
export interface LeaseTerms {
  readonly holder: string;
  readonly durationMs: number;
  /** By the clock of its holder, milliseconds since the epoch: not to be compared with another clock. */
  readonly acquiredAt: number;
  readonly renewedAt: number;
  /** How often it went from one holder to another. */
  readonly transitions: number;
}

export interface Lease extends LeaseTerms {
  /** Another one after every write. */
  readonly resourceVersion: string;
}

export interface LeaseWrite {
  readonly place: ObjectPlace;
  readonly before: Lease | undefined;
  readonly terms: LeaseTerms;
}

export interface EventQuery {
  /** Of the object that it happened to: `Node`. */
  readonly kind?: string;
  readonly reason?: string;
}

export interface KubernetesCondition {
  readonly type: string;
  readonly status: 'True' | 'False' | 'Unknown';
  readonly reason: string;
  readonly message: string;
}

export interface KubernetesNode {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
  readonly internalIps: readonly string[];
  readonly kubeletVersion: string;
  /** `Talos (v1.13.9)` */
  readonly osImage?: string;
  /** The boot of the machine in which the kubelet reported this. */
  readonly bootId?: string;
  /** SMBIOS, as the kubelet reads it. */
  readonly systemUuid?: string;
  readonly machineId?: string;
  readonly conditions: readonly KubernetesCondition[];
  readonly unschedulable: boolean;
  /** Resources that pods may request: `{cpu: "4", "nvidia.com/gpu": "1"}`. */
  readonly allocatable: Readonly<Record<string, string>>;
  readonly taints: readonly { readonly key: string; readonly value?: string; readonly effect: string }[];
  /** The last writer of each key, by `labels/KEY`, `annotations/KEY`, `taints` and `unschedulable`, as far as Kubernetes shows it. */
  readonly writers: Readonly<Record<string, FieldWriter>>;
}

export interface FieldWriter {
  /** The name that a program gives itself: `kubectl-label`, `kubelet`, `nfd-master`. */
  readonly manager: string;
  /** Milliseconds since the epoch. */
  readonly at?: number;
}

export interface KubernetesPod {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
  readonly nodeName?: string;
  readonly hostIp?: string;
  readonly phase: string;
  readonly conditions: readonly KubernetesCondition[];
}

export interface Workload {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  /** Replicas of a Deployment, nodes of a DaemonSet. */
  readonly desired: number;
  readonly ready: number;
}

export interface RuntimeClass {
  readonly name: string;
  /** The name of the runtime in containerd. */
  readonly handler: string;
}

export interface StorageClass {
  readonly name: string;
  readonly provisioner: string;
}

export interface ConfigMap {
  readonly data: Readonly<Record<string, string>>;
}

export interface KubernetesEvent {
  readonly reason: string;
  readonly message: string;
  /** The object of the event. */
  readonly object: { readonly kind: string; readonly name: string };
  /** The node whose kubelet tells it, where it says so. */
  readonly nodeName?: string;
  /** How often, since the first time. */
  readonly count: number;
  /** RFC 3339, as the server wrote it; the last time. */
  readonly at: string;
}

export interface LonghornNode {
  readonly name: string;
  readonly conditions: readonly KubernetesCondition[];
  readonly disks: readonly { readonly path: string; readonly conditions: readonly KubernetesCondition[] }[];
}

export function isTrue(conditions: readonly KubernetesCondition[], type: string): boolean {
  return conditions.some((condition) => condition.type === type && condition.status === 'True');
}

export interface ObjectServer {
  /** All groups with their versions: `v1`, `monitoring.coreos.com/v1`. */
  apiVersions(options?: KubernetesCallOptions): Promise<readonly string[]>;
  /** The kinds that the server has under `apps/v1`; empty for a group or version that it does not know (yet). */
  kinds(apiVersion: string, options?: KubernetesCallOptions): Promise<readonly ObjectKind[]>;
  get(place: ObjectAddress, options?: KubernetesCallOptions): Promise<LiveObject | undefined>;
  /** Of one namespace or of all; empty for a kind that the server does not know. */
  list(of: ObjectSelection, options?: KubernetesCallOptions): Promise<readonly LiveObject[]>;
  /**
   * Server-side apply (creates it where there is none): what `object` names belongs to the field manager from then on, and what that manager
   * applied earlier and `object` does not name any more is taken away.
   */
  apply(place: ObjectAddress, object: Manifest, how: ApplyHow, options?: KubernetesCallOptions): Promise<ApplyAnswer>;
  /** JSON patch (RFC 6902). */
  patch(
    place: ObjectAddress,
    operations: readonly PatchOperation[],
    options?: KubernetesCallOptions,
  ): Promise<LiveObject>;
  /**
   * JSON merge patch (RFC 7386): null takes a key away. With `metadata.resourceVersion` only what is as it was read is changed; else it fails
   * with `world-moved`.
   */
  merge(
    place: ObjectAddress,
    part: Readonly<Record<string, unknown>>,
    options?: KubernetesCallOptions,
  ): Promise<LiveObject>;
  /** In the background; one that is gone is no error. Another object of the same name stays. */
  remove(place: ObjectAddress, uid: string, options?: KubernetesCallOptions): Promise<void>;
  /** Has a pod deleted with its own grace period, unless a PodDisruptionBudget forbids it. */
  evict(pod: EvictedPod, options?: KubernetesCallOptions): Promise<EvictionAnswer>;
}

export interface EvictedPod extends ObjectPlace {
  /** Another pod of the same name stays. */
  readonly uid: string;
}

export type EvictionAnswer =
  /** It has its time to stop now. */
  | { readonly kind: 'accepted' }
  | { readonly kind: 'gone' }
  /** Not now: `why` names the budget, where it is one. */
  | { readonly kind: 'held'; readonly why: string; readonly retryAfterMs?: number }
  /** No waiting changes it: two budgets for one pod, an admission webhook. */
  | { readonly kind: 'refused'; readonly why: string };

export interface ObjectKind {
  readonly kind: string;
  /** The name in paths: `daemonsets`. */
  readonly plural: string;
  readonly isNamespaced: boolean;
}

export interface ObjectSelection extends Omit<ObjectAddress, 'name'> {
  /** `spec.nodeName=w-1` */
  readonly fieldSelector?: string;
  readonly labelSelector?: string;
}

export interface ObjectAddress {
  readonly apiVersion: string;
  readonly plural: string;
  /** Absent for what belongs to the whole cluster. */
  readonly namespace?: string;
  readonly name: string;
}

/** An object as a file has it. */
export interface Manifest {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: ManifestMetadata;
  readonly [key: string]: unknown;
}

export interface ManifestMetadata {
  readonly name: string;
  readonly namespace?: string;
  readonly labels?: Readonly<Record<string, string>>;
  readonly annotations?: Readonly<Record<string, string>>;
  readonly [key: string]: unknown;
}

export interface LiveObject extends Manifest {
  readonly metadata: ManifestMetadata & { readonly uid: string; readonly resourceVersion: string };
}

export interface ApplyHow {
  /** The owner of the fields. */
  readonly manager: string;
  /** Takes fields from other managers. */
  readonly force: boolean;
  /** The answer says what would become of it, and nothing is changed. */
  readonly dryRun?: boolean;
}

export type ApplyAnswer =
  | { readonly kind: 'applied'; readonly object: LiveObject }
  /** Nothing was changed: these fields have another value and another owner. */
  | { readonly kind: 'conflict'; readonly fields: readonly FieldConflict[] };

export interface FieldConflict {
  /** `.spec.replicas` */
  readonly field: string;
  readonly manager: string;
}

export interface PatchOperation {
  readonly op: 'add' | 'remove' | 'replace' | 'test';
  readonly path: string;
  readonly value?: unknown;
}
