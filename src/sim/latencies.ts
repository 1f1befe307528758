/**
 * How long each step takes on a simulated machine, in simulated milliseconds. The defaults model a small server with an SSD and a decent
 * connection. Values from a real node are marked "measured".
 */
export interface Latencies {
  /** From power-on to the kernel's first log line. */
  readonly firmware: number;
  /** From kernel start to machined. After a kexec, this is the only boot delay. */
  readonly kernel: number;
  /** From the end of an install to the next kernel, by kexec. */
  readonly kexec: number;
  /** How long machined takes to read the stored config from STATE. */
  readonly loadConfig: number;
  /** From finding a config at boot until the secured API is up. */
  readonly secureApi: number;
  /** Startup of a control plane's trustd, which signs the workers' certificates. */
  readonly trustd: number;
  /** Pull of the installer image. */
  readonly installerPull: number;
  /** The installer writing the disk. */
  readonly install: number;
  /** Draining a node. Talos allows at most 5 minutes. */
  readonly drain: number;
  /** Services stopping at a reboot, shutdown or reset (cri alone takes 7 s). */
  readonly stop: number;
  /** From a Reboot call until apid stops answering. */
  readonly apiGone: number;
  /** Wiping the partitions of a reset. */
  readonly wipe: number;
  /** Creating, growing and formatting the configured volumes. */
  readonly volume: number;
  /** The CRI containerd becoming healthy (measured 1 s). */
  readonly cri: number;
  readonly kubeletPull: number;
  /** From kubelet start until its health check passes (measured 2 s). */
  readonly kubelet: number;
  readonly etcdPull: number;
  /** From etcd start until its first response (measured 1 s). */
  readonly etcdStart: number;
  /** From etcd's first answer until the service is healthy and EtcdMembers exists (measured 4 s). */
  readonly etcdHealth: number;
  /** From the first Bootstrap call until a second one returns AlreadyExists instead of OK (measured 1 s). */
  readonly etcdDirectory: number;
  /** From etcd running on another node until this member is added as a learner (measured 1.6 s). */
  readonly etcdJoin: number;
  readonly staticPodPull: number;
  /** From a static pod change until its old container stops. The kubelet polls Talos every 20 s (measured 5 to 25 s). */
  readonly podSync: number;
  /** From kube-apiserver start until /readyz passes. */
  readonly apiServer: number;
  readonly controllerManager: number;
  readonly scheduler: number;
  /** The kubelet registering its Node once the API server answers. */
  readonly nodeRegistration: number;
  /** From applying the manifests until the CNI runs on a node. */
  readonly cni: number;
  readonly coreDns: number;
  /** Until Kubernetes marks a node Unknown after its kubelet stops reporting (node-monitor-grace-period, 50 s since Kubernetes 1.32). */
  readonly nodeMonitorGrace: number;
  /** Until another node can claim a dead owner's VIP. This is the etcd client's default session TTL, which Talos does not change. */
  readonly vipLease: number;
  readonly vipClaim: number;
  readonly dhcp: number;
  readonly imagePull: number;
  readonly upgrade: number;
  /** Delay between a failed sequence and the automatic reboot. */
  readonly panicReboot: number;
  /** How long a boot that cannot write its files waits for a fixed config (constants.FailurePauseTimeout). */
  readonly bootPause: number;
  /** How long a boot waits for its services (constants.BootTimeout). */
  readonly bootTimeout: number;
  /** The network latency of one unary call. */
  readonly call: number;
}

export const DEFAULT_LATENCIES: Latencies = {
  firmware: 17_000,
  kernel: 6_500,
  kexec: 1_000,
  loadConfig: 1_500,
  secureApi: 500,
  trustd: 1_000,
  installerPull: 12_000,
  install: 26_000,
  drain: 10_000,
  stop: 8_000,
  apiGone: 260,
  wipe: 4_000,
  volume: 500,
  cri: 1_000,
  kubeletPull: 9_000,
  kubelet: 2_000,
  etcdPull: 6_000,
  etcdStart: 1_000,
  etcdHealth: 4_000,
  etcdDirectory: 1_000,
  etcdJoin: 1_600,
  staticPodPull: 14_000,
  podSync: 6_000,
  apiServer: 9_000,
  controllerManager: 3_000,
  scheduler: 2_000,
  nodeRegistration: 2_500,
  cni: 9_000,
  coreDns: 6_000,
  nodeMonitorGrace: 50_000,
  vipLease: 60_000,
  vipClaim: 500,
  dhcp: 1_500,
  imagePull: 8_000,
  upgrade: 30_000,
  panicReboot: 10_000,
  bootPause: 35 * 60_000,
  bootTimeout: 70 * 60_000,
  call: 1,
};

/** Validates latency overrides, given as milliseconds by name. Throws an error that names the invalid entry. */
export function parseLatencies(value: unknown): Partial<Latencies> {
  if (typeof value !== 'object' || value === null || Array.isArray(value))
    throw new Error('the value is not a JSON object');

  for (const [name, ms] of Object.entries(value)) {
    if (!Object.hasOwn(DEFAULT_LATENCIES, name)) throw new Error(`there is no latency named ${name}`);
    if (typeof ms !== 'number' || !Number.isFinite(ms) || ms < 0)
      throw new Error(`${name} is not a number of milliseconds`);
  }

  return value;
}
