/** The evidence for failures that nothing else reports: dead volumes, starving nodes, failing hardware and applications that are down. */

/** The readings of one node. One that is absent has failed, or does not apply to a container. */
export interface NodeVitals {
  readonly kernel?: readonly KernelEvent[];
  /** The file systems of pods' volumes, EPHEMERAL and the user volumes. */
  readonly mounts?: readonly VolumeMount[];
  /** The node did not finish measuring its file systems, so one of them hangs. */
  readonly hasHungMount?: true;
  readonly pressure?: Readonly<Record<'memory' | 'io', Pressure>>;
  readonly smart?: readonly SmartStatus[];
  /** The last restart that a watcher saw. */
  readonly restart?: Restart;
  /** Why a reading is absent. */
  readonly unread?: Readonly<Partial<Record<VitalName, string>>>;
}

export type VitalName = 'kernel' | 'mounts' | 'pressure' | 'smart';

/** What a line of the kernel's log means. The line itself is dropped, so nothing that is derived from an event can leak a secret. */
export interface KernelEvent {
  readonly at: number;
  readonly kind: KernelEventKind;
  /** A device, a link, an NFS server or a pod's UID. Empty if the line names none. */
  readonly subject: string;
}

export type KernelEventKind =
  | 'io-error'
  /** The file system stays read-only or shut down until it is mounted again. */
  | 'fs-failed'
  | 'fs-mounted'
  | 'xfs-recovered'
  | 'xfs-clean'
  | 'iscsi-lost'
  | 'nfs-silent'
  | 'nfs-back'
  | 'link-down'
  | 'carrier-lost'
  | 'limit-kill'
  | 'kernel-kill'
  | 'talos-kill';

export interface VolumeMount {
  /** `/dev/sdc`, or `nas:/export` */
  readonly source: string;
  readonly path: string;
  /** Present for a pod's volume. `volume` is the name of the PersistentVolume, or that of an inline volume. */
  readonly of?: { readonly podUid: string; readonly volume: string };
  /** Both are 0 if the file system answers with an error, and absent if it was not measured. */
  readonly sizeBytes?: number;
  readonly availableBytes?: number;
  /** The file system was mounted read-only on purpose. */
  readonly isReadOnly?: true;
  /** The kernel has made a file system read-only that was mounted for writing. */
  readonly isForcedReadOnly?: true;
  /** The SCSI disk has lost its iSCSI session. */
  readonly isDisconnected?: true;
}

/** The percentage of time in which tasks were stalled, from the kernel's pressure stall information. */
export interface Pressure {
  readonly lastMinute: number;
  readonly lastFiveMinutes: number;
}

export interface SmartStatus {
  readonly disk: string;
  readonly isHealthy: boolean;
  readonly message: string;
}

export interface Restart {
  /** When the new boot was first seen, and when the previous one was last seen. */
  readonly at: number;
  readonly after: number;
  /** `announced`: it came with a cordon, a shutdown sequence, a run or a new image. `unknown`: the watcher could have missed these. */
  readonly notice: 'announced' | 'none' | 'unknown';
}

export interface VitalFacts {
  /** The PersistentVolumes that have a claim, by their names. Read only if a pod has mounted a volume, or a node has a hung mount. */
  readonly claimedVolumes: Readonly<Record<string, ClaimedVolume>>;
  /** The pods of the nodes that show a dead volume or a kill. */
  readonly affectedPods: readonly AffectedPod[];
  readonly downWorkloads: readonly DownWorkload[];
  readonly loadBalancers: readonly LoadBalancerState[];
  readonly silentServices: readonly SilentService[];
}

export interface ClaimedVolume {
  /** `NAMESPACE/NAME` */
  readonly claim: string;
  readonly nfsServer?: string;
}

export interface AffectedPod {
  /** `NAMESPACE/NAME` */
  readonly name: string;
  /** The UID in the pod's cgroup and folder. A static pod's differs from that of its object. */
  readonly uid: string;
  readonly node: string;
  readonly isActive: boolean;
  /** Each as `NAMESPACE/NAME`. */
  readonly claims: readonly string[];
}

/** A Deployment or StatefulSet that wants pods, had ready ones, and has none. */
export interface DownWorkload {
  readonly kind: string;
  /** `NAMESPACE/NAME` */
  readonly name: string;
  readonly since: number;
  readonly pods: readonly { readonly name: string; readonly node?: string; readonly reason: string }[];
}

/** A Service of the type LoadBalancer that lacks an address which a watcher has seen. */
export interface LoadBalancerState {
  /** `NAMESPACE/NAME` */
  readonly name: string;
  readonly addresses: readonly string[];
  readonly former: readonly string[];
  readonly since: number;
}

/** A labelled Service whose address used to accept the watcher's connections. */
export interface SilentService {
  /** `NAMESPACE/NAME` */
  readonly name: string;
  /** `HOST:PORT` */
  readonly address: string;
  readonly since: number;
}
