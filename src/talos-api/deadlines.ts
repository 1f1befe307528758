/** The default timeout of each kind of call, in milliseconds on the connector's clock. A call's `timeoutMs` overrides it. */
export const DEADLINES_MS = {
  read: 10_000,
  /** Short, because etcd calls hang until etcd is bootstrapped. */
  etcd: 5_000,
  change: 30_000,
  /** Allows time for the node to validate the config and, on Talos ≤1.13, to check whether a reboot is needed. */
  apply: 60_000,
  /** The node waits 5 s for its time to be in sync before it answers. */
  bootstrap: 20_000,
  /** The node itself retries for 5 minutes while a member is unhealthy. */
  etcdLeave: 330_000,
  /** Long, because a defragmentation rewrites the whole database. */
  etcdDefragment: 120_000,
  etcdRecover: 600_000,
  /** A pull or legacy upgrade may be silent for up to 20 minutes, which is Talos' own pull timeout. */
  image: 1_230_000,
  /** The longest silence in a stream that ends by itself. */
  silence: 30_000,
  /** The longest silence of an installer. */
  installerSilence: 600_000,
  /** Followed streams may be silent for hours, so a periodic call checks that the node is alive. */
  heartbeatEvery: 10_000,
  heartbeat: 5_000,
  /** The liveness probe after an unanswered call. */
  probe: 3_000,
} as const satisfies Record<string, number>;
