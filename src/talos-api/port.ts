/**
 * The interface to one node's Talos API, in Ichor's own types. It is implemented over TLS sockets (`sockets.ts`) and by the simulator's
 * in-process transport (in `test/support/`). Both pass the same contract tests (test/contract/talos-api/talos-api.ts). Every failure is a
 * `TalosApiError` (errors.ts).
 */
import type { NodeMode } from './channel.ts';
import type { NodeCalls } from './port-node.ts';
import type { Resource, ResourceEvent, ResourceQuery } from './resource.ts';

export const TALOS_API_PORT = 50_000;
export const TRUSTD_PORT = 50_001;

export interface TalosTarget {
  /** The node's name in the spec, for messages. */
  readonly node: string;
  /** The address or DNS name that the server's certificate must match. The dialled address may differ. */
  readonly host: string;
  readonly port: number;
}

export interface TalosCredentials {
  /** The Talos CA; several certificates while a CA is rotated. */
  readonly caPem: string;
  readonly certPem: string;
  readonly keyPem: string;
}

export interface MaintenanceOptions {
  /** The base64 SHA-256 of the node's public key, as shown on its console. Any other key is rejected before anything is sent. */
  readonly fingerprint?: string;
}

export interface SecureOptions {
  /** Proxies calls through this control plane, using `node` metadata. TLS then verifies the control plane's identity. */
  readonly via?: TalosTarget;
}

/** Opens sessions. Nothing is dialled before the first call. */
export interface TalosConnector {
  /** Opens a session to a node in maintenance mode. The node's certificate cannot be verified, and no client certificate is sent. */
  maintenance(target: TalosTarget, options?: MaintenanceOptions): TalosNodeSession;
  secure(target: TalosTarget, credentials: TalosCredentials, options?: SecureOptions): TalosNodeSession;
  /**
   * Accepts a node in either mode. One handshake works for both, because maintenance mode asks for no client certificate. The session keeps
   * the first `mode` that it sees.
   */
  either(target: TalosTarget, credentials: TalosCredentials, options?: MaintenanceOptions): TalosNodeSession;
  /** Connects to a control plane's trustd. The certificate is verified before any token is sent. */
  trustd(target: TalosTarget, credentials: TalosCredentials): TrustdSession;
}

export interface TrustdSession extends Disposable {
  acceptsToken(token: string, options?: CallOptions): Promise<boolean>;
  close(): void;
}

export interface CallOptions {
  readonly signal?: AbortSignal;
  /** Milliseconds of the connector's clock; each call has a default (deadlines.ts). For streams: the longest silence allowed. */
  readonly timeoutMs?: number;
}

/**
 * The calls to one node (`nodes` fan-out is never used). A session keeps one connection, and reconnects at the next call if that connection
 * dies. Breaking out of a stream's loop cancels the call. If the node goes down, Events ends without an error, and watches fail as
 * `unreachable`.
 */
export interface TalosNodeSession
  extends NodeCalls, ServiceCalls, EtcdCalls, ImageCalls, DiskCalls, ResourceCalls, Disposable {
  readonly target: TalosTarget;
  /** For an `either` session, undefined until the first connection. */
  mode(): NodeMode | undefined;
  /** The base64 SHA-256 of the public key that the dialled node presented. Undefined before the first connection. */
  peerFingerprint(): string | undefined;
  /** Ends open calls and the connection. Close maintenance sessions before an apply takes effect: open streams delay it by 10 s. */
  close(): void;
}

export type ServiceHealth = 'healthy' | 'unhealthy' | 'unknown';

export interface ServiceInfo {
  readonly id: string;
  /** The Talos service state: `Running`, `Preparing`, `Waiting`, `Finished`, `Failed`, `Skipped` … */
  readonly state: string;
  readonly health: ServiceHealth;
  /** The last health message, else the last event's. */
  readonly message: string;
  readonly events: readonly { readonly state: string; readonly message: string; readonly atMs: number }[];
}

export interface LogsRequest {
  /** A service id, or a container id as `containers` gives it. */
  readonly id: string;
  /** `system` (default) or `k8s.io`. */
  readonly namespace?: 'system' | 'k8s.io';
  readonly follow?: boolean;
  /** The number of lines from the end. Default: the whole log. */
  readonly tailLines?: number;
}

/** A pod's container, running or exited. */
export interface ContainerInfo {
  /** The id that `logs` takes: `kube-system/kube-apiserver-cp-1:kube-apiserver:1f0e8c3a9b27`. */
  readonly id: string;
  readonly name: string;
  /** `kube-system/kube-apiserver-cp-1` */
  readonly pod: string;
  readonly isRunning: boolean;
  /** The image's first tag, or its id if it has none. */
  readonly image?: string;
}

export interface ServiceCalls {
  serviceList(options?: CallOptions): Promise<readonly ServiceInfo[]>;
  /** Only `kubelet` and `ext-*` can be started. Starting any service that is already running succeeds and does nothing. */
  serviceStart(id: string, options?: CallOptions): Promise<void>;
  /** Only extension services (`ext-*`) can be stopped. */
  serviceStop(id: string, options?: CallOptions): Promise<void>;
  /** Only `kubelet` and extension services (`ext-*`) can be restarted. */
  serviceRestart(id: string, options?: CallOptions): Promise<void>;
  /** The system log ids that `logs` accepts: services that have run, `machined`, `kernel` and `controller-runtime`. */
  logIds(options?: CallOptions): Promise<readonly string[]>;
  /** Lists pod containers. Fails with `not-available-yet` until the CRI runs. */
  containers(options?: CallOptions): Promise<readonly ContainerInfo[]>;
  /** Ends a pod's container, so that the kubelet starts it again. `id` is as `containers` gives it. */
  containerRestart(id: string, options?: CallOptions): Promise<void>;
  /** Yields log lines without their newline. */
  logs(request: LogsRequest, options?: CallOptions): AsyncIterable<string>;
}

/** These calls hang until etcd is bootstrapped, so a `deadline` error can mean that etcd is not running yet. */
export interface EtcdCalls {
  /** With `local`, this node's own member answers. Otherwise any member may answer. */
  etcdMemberList(request?: { readonly local?: boolean }, options?: CallOptions): Promise<readonly EtcdMember[]>;
  etcdStatus(options?: CallOptions): Promise<EtcdMemberStatus>;
  etcdAlarms(options?: CallOptions): Promise<readonly EtcdAlarm[]>;
  etcdDisarmAlarms(options?: CallOptions): Promise<readonly EtcdAlarm[]>;
  etcdDefragment(options?: CallOptions): Promise<void>;
  /** The new leader's name; undefined when this member did not lead. */
  etcdForfeitLeadership(options?: CallOptions): Promise<string | undefined>;
  /** Leaves the etcd cluster and wipes the member's data. etcd stays stopped until the next boot. */
  etcdLeave(options?: CallOptions): Promise<void>;
  etcdRemoveMember(id: bigint, options?: CallOptions): Promise<void>;
  /** Streams the database, followed by its checksum. Verify the result, because Talos ends a truncated stream without an error. */
  etcdSnapshot(options?: CallOptions): AsyncIterable<Uint8Array>;
  /** Streams etcd's database file, even while etcd is down. It has no checksum, and may also be silently truncated. */
  etcdDatabaseFile(options?: CallOptions): AsyncIterable<Uint8Array>;
  /** Uploads a snapshot for the next `bootstrap({recoverEtcd: true})`. The node does not validate the snapshot until that call. */
  etcdRecover(snapshot: AsyncIterable<Uint8Array>, options?: CallOptions): Promise<void>;
}

export interface EtcdMember {
  readonly id: bigint;
  /** Empty until the member has started. */
  readonly hostname: string;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
  readonly isLearner: boolean;
}

export interface EtcdMemberStatus {
  readonly memberId: bigint;
  /** 0n without a leader. */
  readonly leaderId: bigint;
  readonly isLearner: boolean;
  readonly dbSizeBytes: number;
  readonly dbSizeInUseBytes: number;
  readonly raftIndex: bigint;
  readonly raftTerm: bigint;
  readonly raftAppliedIndex: bigint;
  readonly protocolVersion: string;
  readonly storageVersion: string;
  readonly errors: readonly string[];
}

export interface EtcdAlarm {
  readonly memberId: bigint;
  readonly alarm: 'none' | 'nospace' | 'corrupt';
}

/** The image store: `system` for installers, `cri` for Kubernetes, `inmem` on a node that runs from memory. */
export type ImageStore = 'system' | 'cri' | 'inmem';

export interface PulledImage {
  /** The image name with its digest on Talos ≥1.13, otherwise as requested. */
  readonly name: string;
}

export type InstallerProgress =
  | { readonly kind: 'message'; readonly text: string }
  /** A non-zero code means failure, even though the call itself succeeds. */
  | { readonly kind: 'exit'; readonly code: number };

export interface ImageCalls {
  /** ImageService.Pull, or MachineService.ImagePull where the node does not know that service (≤1.12). */
  imagePull(image: string, store: ImageStore, options?: CallOptions): Promise<PulledImage>;
  /** LifecycleService.Upgrade (≥1.13): the image must have been pulled into the same store. It does not reboot. */
  lifecycleUpgrade(
    request: { readonly image: string; readonly store: ImageStore },
    options?: CallOptions,
  ): AsyncIterable<InstallerProgress>;
  lifecycleInstall(
    request: { readonly image: string; readonly store: ImageStore; readonly disk: string },
    options?: CallOptions,
  ): AsyncIterable<InstallerProgress>;
}

export interface WipeRequest {
  /** Kernel name, `sda` or `sda1`. */
  readonly device: string;
  readonly method?: 'fast' | 'zeroes';
  readonly dropPartition?: boolean;
  readonly skipVolumeCheck?: boolean;
  readonly skipSecondaryCheck?: boolean;
}

export interface LegacyDisk {
  readonly devicePath: string;
  readonly sizeBytes: number;
  readonly model: string;
  readonly serial: string;
  readonly wwid: string;
  readonly uuid: string;
  readonly busPath: string;
  readonly type: 'unknown' | 'ssd' | 'hdd' | 'nvme' | 'sd' | 'cd';
  readonly isSystemDisk: boolean;
  readonly isReadonly: boolean;
}

export interface DiskCalls {
  /** Lists disks through StorageService, which works in maintenance mode on every version. The COSI `Disks` resources have more detail. */
  disks(options?: CallOptions): Promise<readonly LegacyDisk[]>;
  blockDeviceWipe(request: WipeRequest, options?: CallOptions): Promise<void>;
}

export interface ResourceCalls {
  /** Undefined when there is no resource of that id. A type that this Talos version does not know is `unimplemented`. */
  getResource(
    key: { readonly namespace: string; readonly type: string; readonly id: string },
    options?: CallOptions,
  ): Promise<Resource | undefined>;
  listResources(query: ResourceQuery, options?: CallOptions): Promise<readonly Resource[]>;
  /** Sends `created` for existing resources, then `bootstrapped` (when watching a whole type), then changes. */
  watchResources(query: ResourceQuery & { readonly id?: string }, options?: CallOptions): AsyncIterable<ResourceEvent>;
}
