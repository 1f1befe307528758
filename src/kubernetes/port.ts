/**
 * The port to the Kubernetes API, in Ichor's own types, for runs and health checks. A session talks to one server. The caller picks the
 * control plane, and never uses the VIP before it exists.
 */

export interface KubernetesTarget {
  /** The host name that the server's certificate must match. The dialer may connect to a different address. */
  readonly host: string;
  readonly port: number;
}

export interface KubernetesCredentials {
  readonly caPem: string;
  /** The client certificate. It and `keyPem` are empty for a client without a certificate. */
  readonly certPem: string;
  readonly keyPem: string;
  /** Sent with every request, with names in lower case: `authorization`. */
  readonly headers?: Readonly<Record<string, string>>;
  /** The user gave them as read-only, so a 403 is expected for some requests. */
  readonly isLimited?: boolean;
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
export interface KubernetesSession extends Disposable {
  readonly target: KubernetesTarget;
  /** The API server's version, such as `v1.36.3`. */
  version(options?: KubernetesCallOptions): Promise<string>;
  /** Resolves when `/readyz` says ok; else fails with the checks that do not pass. */
  ready(options?: KubernetesCallOptions): Promise<void>;
  /** The cluster's creation time in milliseconds since the epoch, taken from `kube-system`, which the first API server on a new etcd creates. */
  bornAt(options?: KubernetesCallOptions): Promise<number>;
  nodes(options?: KubernetesCallOptions): Promise<readonly KubernetesNode[]>;
  pods(query: ObjectQuery, options?: KubernetesCallOptions): Promise<readonly KubernetesPod[]>;
  deployments(query: ObjectQuery, options?: KubernetesCallOptions): Promise<readonly Workload[]>;
  daemonSets(query: ObjectQuery, options?: KubernetesCallOptions): Promise<readonly Workload[]>;
  runtimeClasses(options?: KubernetesCallOptions): Promise<readonly RuntimeClass[]>;
  storageClasses(options?: KubernetesCallOptions): Promise<readonly StorageClass[]>;
  /** Resolves if the API server reaches the Node's kubelet and the kubelet reports healthy. */
  kubeletHealthy(node: string, options?: KubernetesCallOptions): Promise<void>;
  /** Rejects if the API server cannot open a new connection to the kubelet. A firewall spares the open one that `kubeletHealthy` uses. */
  dialKubelet?(node: string, options?: KubernetesCallOptions): Promise<void>;
  isAllowed(query: AccessQuery, options?: KubernetesCallOptions): Promise<boolean>;
  /** The output of the pod, read by its kubelet. */
  podLog(place: NamespacedName, options?: KubernetesCallOptions): Promise<string>;
  /** Undefined when there is no ConfigMap of that name. */
  configMap(place: NamespacedName, options?: KubernetesCallOptions): Promise<ConfigMap | undefined>;
  /** Lists events in all namespaces. By default the server drops events after an hour. */
  events(query: EventQuery, options?: KubernetesCallOptions): Promise<readonly KubernetesEvent[]>;
  /** Undefined if the Lease does not exist. */
  lease(place: NamespacedName, options?: KubernetesCallOptions): Promise<Lease | undefined>;
  /** Replaces the Lease `before`, or creates one if `before` is undefined. Returns undefined on a write conflict. */
  writeLease(write: LeaseWrite, options?: KubernetesCallOptions): Promise<Lease | undefined>;
  /** Deletes the Lease unless it has changed since it was read. */
  deleteLease(place: NamespacedName, lease: Lease, options?: KubernetesCallOptions): Promise<void>;
  /** Longhorn's Node objects; empty if Longhorn is not installed. */
  longhornNodes(options?: KubernetesCallOptions): Promise<readonly LonghornNode[]>;
  /** Access to raw objects of any kind. */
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

export interface NamespacedName {
  readonly namespace: string;
  readonly name: string;
}

/** The spec of a coordination.k8s.io/v1 Lease: its holder, and how long each renewal lasts. */
export interface LeaseTerms {
  readonly holder: string;
  readonly durationMs: number;
  /** Milliseconds since the epoch by the holder's clock. Do not compare with another clock. */
  readonly acquiredAt: number;
  readonly renewedAt: number;
  /** How often the Lease has changed holders. */
  readonly transitions: number;
}

export interface Lease extends LeaseTerms {
  /** Changes with every write. */
  readonly resourceVersion: string;
}

export interface LeaseWrite {
  readonly place: NamespacedName;
  readonly before: Lease | undefined;
  readonly terms: LeaseTerms;
}

export interface EventQuery {
  /** The kind of the involved object, such as `Node`. */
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
  /** The machine's boot id when the kubelet reported this status. */
  readonly bootId?: string;
  /** The SMBIOS UUID, as read by the kubelet. */
  readonly systemUuid?: string;
  readonly machineId?: string;
  readonly conditions: readonly KubernetesCondition[];
  readonly unschedulable: boolean;
  /** `spec.podCIDRs` */
  readonly podRanges?: readonly string[];
  /** Resources that pods may request: `{cpu: "4", "nvidia.com/gpu": "1"}`. */
  readonly allocatable: Readonly<Record<string, string>>;
  readonly taints: readonly { readonly key: string; readonly value?: string; readonly effect: string }[];
  /** The last writer of each field, if Kubernetes records it. Keyed by `labels/KEY`, `annotations/KEY`, `taints` or `unschedulable`. */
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
  /** The desired number of pods: a Deployment's replicas, or the number of nodes that should run a DaemonSet. */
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
  /** The node whose kubelet reported the event, if known. */
  readonly nodeName?: string;
  /** How often the event has occurred. */
  readonly count: number;
  /** The last occurrence, in RFC 3339 as the server wrote it. */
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
  /** The kinds served under an API version such as `apps/v1`. Empty if the server does not know that version (yet). */
  kinds(apiVersion: string, options?: KubernetesCallOptions): Promise<readonly ObjectKind[]>;
  get(place: ObjectAddress, options?: KubernetesCallOptions): Promise<LiveObject | undefined>;
  /** Lists objects in one or all namespaces. Empty if discovery has succeeded, and lacks the kind. */
  list(of: ObjectSelection, options?: KubernetesCallOptions): Promise<readonly LiveObject[]>;
  /**
   * Server-side apply; creates the object if needed. The field manager then owns the fields in `object`. Fields that it applied earlier and now
   * omits are removed.
   */
  apply(
    place: ObjectAddress,
    object: Manifest,
    how: ServerSideApplyOptions,
    options?: KubernetesCallOptions,
  ): Promise<ApplyAnswer>;
  /** JSON patch (RFC 6902). */
  patch(
    place: ObjectAddress,
    operations: readonly PatchOperation[],
    options?: KubernetesCallOptions,
  ): Promise<LiveObject>;
  /** JSON merge patch (RFC 7386): null removes a key. With `metadata.resourceVersion`, fails with `world-moved` if the object has changed. */
  merge(
    place: ObjectAddress,
    mergePatch: Readonly<Record<string, unknown>>,
    options?: KubernetesCallOptions,
  ): Promise<LiveObject>;
  /** Deletes with background propagation. A missing object is not an error, and one with another uid is left alone. */
  remove(place: ObjectAddress, uid: string, options?: KubernetesCallOptions): Promise<void>;
  /** Evicts a pod with its own grace period, unless a PodDisruptionBudget forbids it. */
  evict(pod: EvictedPod, options?: KubernetesCallOptions): Promise<EvictionAnswer>;
}

export interface EvictedPod extends NamespacedName {
  /** Guards against evicting a newer pod of the same name. */
  readonly uid: string;
}

export type EvictionAnswer =
  /** The pod's grace period has started. */
  | { readonly kind: 'accepted' }
  | { readonly kind: 'gone' }
  /** Retry later. `why` names the budget, if one is the cause. */
  | { readonly kind: 'held'; readonly why: string; readonly retryAfterMs?: number }
  /** A permanent refusal, for example because of two budgets for one pod, or an admission webhook. */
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
  /** Absent for cluster-scoped objects. */
  readonly namespace?: string;
  readonly name: string;
}

/** An object as written in a manifest file. */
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

export interface ServerSideApplyOptions {
  /** The owner of the fields. */
  readonly manager: string;
  /** Takes fields from other managers. */
  readonly force: boolean;
  /** Returns the result without storing it. */
  readonly dryRun?: boolean;
}

export type ApplyAnswer =
  | { readonly kind: 'applied'; readonly object: LiveObject }
  /** Nothing was changed, because another manager owns these fields and has set different values. */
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
