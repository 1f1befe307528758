/** The interface to a Proxmox VE cluster. A "host" here is a "node" in Proxmox. These calls have no safety checks; `machines.ts` adds them. */

export interface ProxmoxTarget {
  /** Any host of the Proxmox cluster; each serves the whole API. */
  readonly host: string;
  readonly port: number;
  readonly trust: ProxmoxTrust;
}

/** How the server is verified before the token is sent to it. A fingerprint is SHA-256 in lower-case hexadecimal without colons. */
export type ProxmoxTrust =
  | { readonly kind: 'system' }
  | { readonly kind: 'authority'; readonly pem: string }
  | { readonly kind: 'fingerprint'; readonly sha256: string };

/** Opens sessions. Nothing is dialled before the first call. */
export interface ProxmoxConnector {
  /** `token` is `USER@REALM!NAME=SECRET`. It never appears in a message. */
  connect(target: ProxmoxTarget, token: string): ProxmoxSession;
}

export interface ProxmoxCallOptions {
  readonly signal?: AbortSignal;
  /** The call's timeout, measured on the connector's clock. Defaults to 30 s. */
  readonly timeoutMs?: number;
}

/** Options of a virtual machine by Proxmox' names, `{cores: 2, net0: "virtio=…,bridge=vmbr0"}`. */
export type VmOptions = Readonly<Record<string, string | number>>;

/**
 * Every failure is an `IchorError`. A busy server counts as `unreachable`. A `permission-denied` error names the missing privilege.
 */
export interface ProxmoxSession {
  /** The privileges that the token has at a path such as `/vms/301`, `VM.Allocate` … */
  rights(path: string, options?: ProxmoxCallOptions): Promise<readonly string[]>;
  version(options?: ProxmoxCallOptions): Promise<{ readonly major: number; readonly minor: number }>;
  /** Reads the host's memory and running guests. Undefined if the token may not see the host's memory. The data may be up to 10 s old. */
  load(host: string, options?: ProxmoxCallOptions): Promise<HostLoad | undefined>;
  /** The resource mappings that the token has permissions for. */
  mappings(kind: 'pci' | 'usb', host: string, options?: ProxmoxCallOptions): Promise<readonly Mapping[]>;
  /** The MTU of each bridge or other interface of the host, if known from its configuration. */
  interfaceMtus(host: string, options?: ProxmoxCallOptions): Promise<ReadonlyMap<string, number>>;
  /** True if no VM or container in the cluster has this id, including those hidden from the token. */
  isFree(vmid: number, options?: ProxmoxCallOptions): Promise<boolean>;
  /** The VM's host. Undefined if the token sees no VM with this id. The data may be up to 10 s old. */
  hostOf(vmid: number, options?: ProxmoxCallOptions): Promise<string | undefined>;
  /** The VMs that the token may see, without containers. Up to 10 s old. */
  machines(options?: ProxmoxCallOptions): Promise<readonly { readonly vmid: number; readonly host: string }[]>;
  /** The options in effect, with their `digest`; undefined when the host has no such machine. */
  config(host: string, vmid: number, options?: ProxmoxCallOptions): Promise<VmOptions | undefined>;
  /** The options that each snapshot has saved, by the snapshot's name. */
  snapshots(host: string, vmid: number, options?: ProxmoxCallOptions): Promise<ReadonlyMap<string, VmOptions>>;
  /** The ids of the VM's replication jobs. */
  replicationJobs(vmid: number, options?: ProxmoxCallOptions): Promise<readonly string[]>;
  /** The values that wait for the next start; null for an option that will be deleted. */
  pending(host: string, vmid: number, options?: ProxmoxCallOptions): Promise<PendingOptions>;
  status(host: string, vmid: number, options?: ProxmoxCallOptions): Promise<VmStatus>;
  /** Returns `taken` if another VM has claimed the id meanwhile. Otherwise the id is reserved as soon as the call returns. */
  create(host: string, vmid: number, wanted: VmOptions, options?: ProxmoxCallOptions): Promise<Creation>;
  start(host: string, vmid: number, options?: ProxmoxCallOptions): Promise<TaskId>;
  /** Cuts the power. For a VM under HA the task ends before the VM has stopped. */
  stop(host: string, vmid: number, options?: ProxmoxCallOptions): Promise<TaskId>;
  /** Asks the guest to shut down, and waits up to `seconds` for it. */
  shutdown(host: string, vmid: number, seconds: number, options?: ProxmoxCallOptions): Promise<TaskId>;
  /** Resets the VM, like pressing its reset button. Pending config changes are not applied. */
  reset(host: string, vmid: number, options?: ProxmoxCallOptions): Promise<TaskId>;
  /**
   * Updates the VM's config. The update is not atomic, and a `STORAGE:SIZE` value allocates a new volume on every call. Returns undefined if the
   * update finished without a task.
   */
  update(host: string, vmid: number, update: VmUpdate, options?: ProxmoxCallOptions): Promise<TaskId | undefined>;
  /** Grows a disk to an absolute size, so the call is idempotent. Undefined if it finished without a task. */
  grow(host: string, vmid: number, growth: DiskGrowth, options?: ProxmoxCallOptions): Promise<TaskId | undefined>;
  /** Deletes a stopped VM, and the volumes in its config that it owns. Its backup jobs and all other volumes are kept. */
  destroy(host: string, vmid: number, options?: ProxmoxCallOptions): Promise<TaskId>;
  storages(host: string, options?: ProxmoxCallOptions): Promise<readonly Storage[]>;
  volumes(host: string, storage: string, content: Content, options?: ProxmoxCallOptions): Promise<readonly Volume[]>;
  /** The size in bytes of the file at the URL, as queried by the host. */
  sizeOfUrl(host: string, url: string, options?: ProxmoxCallOptions): Promise<number>;
  /** Makes the host download a file. The task fails if a file with that name exists. */
  download(host: string, order: DownloadOrder, options?: ProxmoxCallOptions): Promise<TaskId>;
  task(task: TaskId, options?: ProxmoxCallOptions): Promise<TaskState>;
}

/** A Proxmox task id (UPID). It includes the name of the host that runs the task. */
export type TaskId = string;

export type TaskState =
  | { readonly kind: 'running' }
  | { readonly kind: 'done' }
  /** `why` is Proxmox' own error text. */
  | { readonly kind: 'failed'; readonly why: string };

export type Creation =
  | { readonly kind: 'begun'; readonly task: TaskId }
  | { readonly kind: 'taken'; readonly why: string };

export interface VmStatus {
  readonly isRunning: boolean;
  /** The operation that has locked the VM: `create`, `backup` … */
  readonly lock?: string;
  /** True if Proxmox HA manages the VM. HA restarts the VM if it powers itself off. */
  readonly isHaManaged?: true;
}

export type PendingOptions = Readonly<Record<string, string | null>>;

export interface VmUpdate {
  /** The digest of the config that the update is based on. Proxmox refuses the update if the config has changed. */
  readonly digest: string;
  readonly set?: VmOptions;
  /** The options to delete. Deleting an `unusedN` option (a detached disk) destroys its volume. */
  readonly delete?: readonly string[];
  /** Options whose pending values are dropped. */
  readonly revert?: readonly string[];
}

export interface DiskGrowth {
  readonly digest: string;
  readonly disk: string;
  readonly gibibytes: number;
}

export interface HostLoad {
  readonly memoryBytes: number;
  /** The running VMs and containers that the token may see, with the memory that each may use. */
  readonly guests: readonly { readonly vmid: number; readonly memoryBytes: number }[];
}

export interface Mapping {
  readonly id: string;
  /** The reasons why a VM with this mapping would not start on the host. */
  readonly faults: readonly string[];
}

/** `import`: disk images to copy from. `images`: disks of VMs. */
export type Content = 'iso' | 'import' | 'images';

export interface Storage {
  readonly name: string;
  /** The allowed content types: `images`, `iso`, `import` … */
  readonly content: readonly string[];
  readonly isActive: boolean;
}

export interface Volume {
  /** `local:iso/talos.iso` */
  readonly id: string;
  readonly sizeBytes: number;
}

export interface DownloadOrder {
  readonly storage: string;
  readonly content: 'iso' | 'import';
  readonly url: string;
  readonly fileName: string;
}
