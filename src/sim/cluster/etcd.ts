/**
 * The etcd state that a cluster's control planes share: membership, learners, quorum, leader, alarms. Data is not simulated, only its
 * size.
 */

export interface EtcdMember {
  /** 16 hex digits, as etcd prints it. */
  readonly id: string;
  /** The member's name. Empty until the member has started once. */
  readonly name: string;
  /** The simulated machine that runs the member. */
  readonly machine: string;
  readonly peerUrl: string;
  /** Present if the member advertises several addresses. */
  readonly morePeerUrls?: readonly string[];
  readonly clientUrl: string;
  readonly isLearner: boolean;
  /** True if the member's etcd process is running and responding. */
  readonly isUp: boolean;
  /** True if the member uses a different CA than its peers or its node. */
  readonly isShutOut?: boolean;
  readonly since: number;
  /** True if the member last started as etcd 3.7, not 3.6. */
  readonly isNewer?: boolean;
  /** The `quota-backend-bytes` that etcd started with, and the id of that boot. */
  readonly quota?: { readonly bytes: number; readonly bootId: string };
  /** The size of the member's database file, which only defragmentation shrinks. */
  readonly fileBytes?: number;
}

export interface EtcdCluster {
  /** How many times a cluster was bootstrapped under this id. More than once means a split brain. */
  readonly generation: number;
  readonly members: readonly EtcdMember[];
  readonly leader?: string;
  readonly raftTerm: number;
  readonly raftIndex: number;
  /** The storage version: `3.7` once all members run 3.7, `downgraded` after EtcdDowngradeEnable, and absent for 3.6. */
  readonly storage?: '3.7' | 'downgraded';
  /** The size of the data that every member holds. */
  readonly usedBytes?: number;
  /** IDs of the members that have raised NOSPACE. Alarms are stored with the data, and last until they are disarmed. */
  readonly noSpace?: readonly string[];
  readonly corrupt?: readonly string[];
}

export const NO_ETCD: EtcdCluster = { generation: 0, members: [], raftTerm: 1, raftIndex: 1 };

export function peerUrlsOf({ peerUrl, morePeerUrls = [] }: EtcdMember): readonly string[] {
  return [peerUrl, ...morePeerUrls];
}

export function votersOf(etcd: EtcdCluster): readonly EtcdMember[] {
  return etcd.members.filter((member) => !member.isLearner);
}

export function hasQuorum(etcd: EtcdCluster): boolean {
  const voters = votersOf(etcd);
  return voters.length > 0 && voters.filter((member) => member.isUp).length > voters.length / 2;
}

/** Whether this machine's member can serve requests: etcd has quorum and the member is connected. */
export function canServeRequests(etcd: EtcdCluster, machine: string): boolean {
  return hasQuorum(etcd) && memberOf(etcd, machine)?.isUp !== false;
}

export function memberOf(etcd: EtcdCluster, machine: string): EtcdMember | undefined {
  return etcd.members.find((member) => member.machine === machine);
}

/** A new cluster of one member. */
export function bootstrapEtcd(etcd: EtcdCluster, member: EtcdMember): EtcdCluster {
  const generation = etcd.generation + 1;
  return withStorageVersion({ generation, members: [member], leader: member.id, raftTerm: 2, raftIndex: 8 });
}

/** The only etcd error after which `etcd leave` and a graceful reset retry (internal/pkg/etcd/etcd.go LeaveCluster). */
export const UNHEALTHY = 'etcdserver: unhealthy cluster';
export const LEAVE_TIMEOUT_MS = 5 * 60_000;

/**
 * etcd's error text if it would refuse to remove the member (siderolabs/talos uses etcd's default, strict-reconfig-check; etcd
 * server/etcdserver/server.go mayRemoveMember).
 */
export function memberRemovalError(etcd: EtcdCluster, id: string): string | undefined {
  if (!hasQuorum(etcd)) return 'etcdserver: no leader';

  const voters = votersOf(etcd);
  const member = voters.find((voter) => voter.id === id);
  if (member === undefined) return undefined;
  if (voters.length === 1) return 'etcdserver: re-configuration failed due to not enough started members';
  if (!member.isUp) return undefined;

  const left = voters.filter((voter) => voter.isUp).length - 1;
  return left < 1 + Math.floor((voters.length - 1) / 2) ? UNHEALTHY : undefined;
}

/** etcd's error text if it would refuse a new learner (mayAddMember; membership/cluster.go: one learner at a time, no duplicate address). */
export function addLearnerError(etcd: EtcdCluster, url?: string): string | undefined {
  if (!hasQuorum(etcd)) return 'etcdserver: no leader';
  if (votersOf(etcd).some((voter) => !voter.isUp)) return UNHEALTHY;
  if (etcd.members.some(({ peerUrl }) => peerUrl === url)) return 'etcdserver: Peer URLs already exists';
  return etcd.members.some(({ isLearner }) => isLearner)
    ? 'etcdserver: too many learner members in cluster'
    : undefined;
}

export function addLearner(etcd: EtcdCluster, member: EtcdMember): EtcdCluster {
  // A stale member from before this machine was wiped stays listed until someone removes it.
  const others = etcd.members.map((other) =>
    other.machine === member.machine ? { ...other, machine: '', isUp: false } : other,
  );
  return electLeader({ ...etcd, members: [...others, { ...member, isLearner: true }], raftIndex: etcd.raftIndex + 2 });
}

export function updateMember(etcd: EtcdCluster, id: string, patch: Partial<EtcdMember>): EtcdCluster {
  const members = etcd.members.map((member) => (member.id === id ? { ...member, ...patch } : member));
  return withStorageVersion(electLeader({ ...etcd, members, raftIndex: etcd.raftIndex + 1 }));
}

/** The leader raises the storage version to the lowest member version. A downgrade ends when all members run the older version. */
function withStorageVersion(etcd: EtcdCluster): EtcdCluster {
  const { storage, ...rest } = etcd;
  const newer = etcd.members.filter(({ isNewer }) => isNewer === true).length;
  if (storage === 'downgraded') return newer === 0 ? rest : etcd;
  return newer === etcd.members.length && hasQuorum(etcd) ? { ...etcd, storage: '3.7' } : etcd;
}

export function removeMember(etcd: EtcdCluster, id: string): EtcdCluster {
  const members = etcd.members.filter((member) => member.id !== id);
  return withStorageVersion(electLeader({ ...etcd, members, raftIndex: etcd.raftIndex + 1 }));
}

/** The members in the order in which etcd lists them. */
export function listedMembers(etcd: EtcdCluster): readonly EtcdMember[] {
  return etcd.members.toSorted((one, other) => (one.id < other.id ? -1 : 1));
}

/** Talos transfers leadership to the first other member in the list, even if that member is down (internal/pkg/etcd/etcd.go). */
export function nextLeader(etcd: EtcdCluster): EtcdMember | undefined {
  return listedMembers(etcd).find(({ id }) => id !== etcd.leader);
}

export function moveLeadership(etcd: EtcdCluster, id: string): EtcdCluster {
  return { ...etcd, leader: id, raftTerm: etcd.raftTerm + 1 };
}

/** Elects a new leader if the current one is down. Without quorum there is no leader. */
function electLeader(etcd: EtcdCluster): EtcdCluster {
  if (!hasQuorum(etcd)) {
    const { leader: _, ...rest } = etcd;
    return rest;
  }

  const isLeaderUp = votersOf(etcd).some((member) => member.id === etcd.leader && member.isUp);
  const elected = votersOf(etcd).find((member) => member.isUp);
  if (isLeaderUp || elected === undefined) return etcd;

  return { ...etcd, leader: elected.id, raftTerm: etcd.raftTerm + 1 };
}

export const DEFAULT_QUOTA_BYTES: number = 2 * 2 ** 30;

export function databaseSizes(etcd: EtcdCluster, member: EtcdMember): { readonly file: number; readonly used: number } {
  const used = etcd.usedBytes ?? 4_096_000;
  return { file: Math.max(member.fileBytes ?? 8_192_000, used), used };
}

/** One member over its quota blocks writes for the whole cluster. */
export function acceptsWrites(etcd: EtcdCluster): boolean {
  return hasQuorum(etcd) && (etcd.noSpace ?? []).length + (etcd.corrupt ?? []).length === 0;
}

/** Raises NOSPACE for each member over its quota. Real etcd does so at the next write, and Kubernetes writes constantly. */
export function raiseAlarms(etcd: EtcdCluster): EtcdCluster {
  const { noSpace = [] } = etcd;
  const over = etcd.members.filter(
    (member) =>
      member.isUp &&
      !noSpace.includes(member.id) &&
      databaseSizes(etcd, member).file > (member.quota?.bytes ?? Infinity),
  );

  return over.length === 0 || !hasQuorum(etcd) ? etcd : { ...etcd, noSpace: [...noSpace, ...over.map(({ id }) => id)] };
}
