/** The Etcd* methods. They hang until etcd is running. */
import type { MessageInitShape } from '@bufbuild/protobuf';
import { Code, ConnectError } from '@connectrpc/connect';
import {
  EtcdMemberAlarm_AlarmType,
  type EtcdMembersSchema,
  type EtcdStatusSchema,
} from '../../gen/proto/machine/etcd_pb.ts';
import { sleep } from '../../base/system.ts';
import { encodeSnapshot, readDatabase } from '../cluster/etcd-database.ts';
import {
  hasQuorum,
  canServeRequests,
  LEAVE_TIMEOUT_MS,
  listedMembers,
  peerUrlsOf,
  moveLeadership,
  raiseAlarms,
  removeMember,
  databaseSizes,
  nextLeader,
  UNHEALTHY,
  updateMember,
  memberRemovalError,
  type EtcdCluster,
  type EtcdMember,
} from '../cluster/etcd.ts';
import { leaveEtcdCluster } from '../machine/etcd.ts';
import type { RunningView } from '../machine/resources/resource.ts';
import { clusterOf, clustersOf, updateCluster, updateRun, type ClusterState } from '../machine/turn.ts';
import { hang, type Call } from './call.ts';
import { chunks } from './machine-reads.ts';
import { hasEtcdControllers } from '../versions.ts';

/** How long Talos' etcd client looks for a member that has a leader. */
const NO_LEADER_MS = 3_000;
/** Delay between attempts to leave an unhealthy cluster (internal/pkg/etcd/etcd.go). */
const LEAVE_PERIOD_MS = 10_000;

export async function listMembers(call: Call, isLocal: boolean): Promise<MessageInitShape<typeof EtcdMembersSchema>> {
  const { run, cluster, member } = requireControlPlane(call, 'member list');
  const hasLocalMember = run.etcd === 'running' && member !== undefined;
  if (hasLocalMember && isLocal && member.isLearner)
    throw new ConnectError('etcdserver: rpc not supported for learner', Code.Unknown);

  const queriedCluster = isLocal ? (hasLocalMember ? cluster : undefined) : findRunningEtcd(call);
  if (queriedCluster === undefined) return hang(call.signal);
  if (isLocal ? !canServeRequests(queriedCluster.etcd, call.machine) : !hasQuorum(queriedCluster.etcd)) {
    await sleep(call.simulation.clock, NO_LEADER_MS, call.signal);
    throw new ConnectError('etcdserver: no leader', Code.Unknown);
  }

  const members = listedMembers(queriedCluster.etcd);
  return { legacyMembers: members.map((other) => other.name), members: members.map(encodeMember) };
}

/**
 * The running etcd cluster, if any, that answers a query to all control planes. After a split, real Talos reaches either cluster by chance; the
 * simulator prefers the older.
 */
function findRunningEtcd(call: Call): ClusterState | undefined {
  const { run, world } = call.view();
  const running = clustersOf(world, run.config?.facts.clusterKey ?? '').filter(({ etcd }) =>
    etcd.members.some(({ isUp }) => isUp),
  );
  return running.find(({ etcd }) => hasQuorum(etcd)) ?? running[0];
}

function encodeMember(member: EtcdMember): {
  id: bigint;
  hostname: string;
  peerUrls: string[];
  clientUrls: string[];
  isLearner: boolean;
} {
  return {
    id: BigInt(`0x${member.id}`),
    hostname: member.name,
    peerUrls: [...peerUrlsOf(member)],
    clientUrls: member.clientUrl === '' ? [] : [member.clientUrl],
    isLearner: member.isLearner,
  };
}

export async function memberStatus(call: Call): Promise<MessageInitShape<typeof EtcdStatusSchema>> {
  const { member, cluster } = await requireEtcd(call, 'etcd status');
  const { etcd } = cluster;

  return {
    memberStatus: {
      protocolVersion: call.view().run.version.minor >= 14 ? '3.7.1' : '3.6.12',
      dbSize: BigInt(databaseSizes(etcd, member).file),
      dbSizeInUse: BigInt(databaseSizes(etcd, member).used),
      leader: etcd.leader === undefined || !canServeRequests(etcd, call.machine) ? 0n : BigInt(`0x${etcd.leader}`),
      raftIndex: BigInt(etcd.raftIndex),
      raftTerm: BigInt(etcd.raftTerm),
      raftAppliedIndex: BigInt(etcd.raftIndex),
      errors: [
        ...(etcd.leader === undefined ? ['etcdserver: no leader'] : []),
        ...alarmsOf(cluster).memberAlarms.map(
          ({ memberId, alarm }) =>
            `memberID:${memberId} alarm:${alarm === EtcdMemberAlarm_AlarmType.CORRUPT ? 'CORRUPT' : 'NOSPACE'} `,
        ),
      ],
      isLearner: member.isLearner,
      memberId: BigInt(`0x${member.id}`),
      storageVersion: member.isLearner ? '3.5.0' : etcd.storage === '3.7' ? '3.7.0' : '3.6.0',
    },
  };
}

interface Alarms {
  readonly memberAlarms: { memberId: bigint; alarm: EtcdMemberAlarm_AlarmType }[];
}

function alarmsOf({ etcd: { noSpace = [], corrupt = [] } }: ClusterState): Alarms {
  const of = (ids: readonly string[], alarm: EtcdMemberAlarm_AlarmType) =>
    ids.map((id) => ({ memberId: BigInt(`0x${id}`), alarm }));
  return {
    memberAlarms: [
      ...of(noSpace, EtcdMemberAlarm_AlarmType.NOSPACE),
      ...of(corrupt, EtcdMemberAlarm_AlarmType.CORRUPT),
    ],
  };
}

export async function listAlarms(call: Call): Promise<Alarms> {
  return alarmsOf((await requireEtcd(call, 'etcd alarm list')).cluster);
}

/** Clears etcd's alarms and returns them. An alarm whose cause persists is raised again at once. */
export async function disarmAlarms(call: Call): Promise<Alarms> {
  const { cluster } = await requireEtcd(call, 'etcd alarm disarm');
  changeEtcd(call, (etcd) => raiseAlarms({ ...etcd, noSpace: [], corrupt: [] }));
  return alarmsOf(cluster);
}

/** Shrinks only this member's database file, and does not clear alarms. */
export async function defragment(call: Call): Promise<Record<string, never>> {
  const { member } = await requireEtcd(call, 'etcd defragment');
  changeEtcd(call, (etcd) => updateMember(etcd, member.id, { fileBytes: databaseSizes(etcd, member).used }));
  return {};
}

function changeEtcd(call: Call, change: (etcd: EtcdCluster) => EtcdCluster): void {
  call.act((turn) => {
    const own = clusterOf(turn);
    if (own !== undefined) updateCluster(turn, { ...own, etcd: change(own.etcd) });
  });
}

export async function leaveCluster(call: Call): Promise<Record<string, never>> {
  const { run } = requireControlPlane(call, 'etcd leave');
  if (hasEtcdControllers(run.version) && (run.etcd === 'waiting' || run.etcd === 'left')) {
    call.act(leaveEtcdCluster);
    return {};
  }

  await requireEtcd(call, 'etcd leave');
  const since = call.simulation.clock.now();

  for (;;) {
    const { member, cluster } = localEtcd(call) ?? (await hang(call.signal));
    const why = memberRemovalError(cluster.etcd, member.id);
    if (why === undefined) break;
    if (why !== UNHEALTHY || call.simulation.clock.now() - since >= LEAVE_TIMEOUT_MS)
      throw new ConnectError(`failed to leave cluster: ${removalErrorText(member.id, why)}`, Code.Unknown);
    await sleep(call.simulation.clock, LEAVE_PERIOD_MS, call.signal);
  }

  call.act(leaveEtcdCluster);
  return {};
}

function removalErrorText(id: string, why: string): string {
  return `failed to remove member ${BigInt(`0x${id}`)}: ${why}`;
}

export async function removeMemberById(call: Call, id: bigint): Promise<Record<string, never>> {
  const { cluster } = await requireEtcd(call, 'etcd remove member');
  const hex = id.toString(16).padStart(16, '0');
  const found = cluster.etcd.members.find((member) => member.id === hex);
  if (found === undefined) throw new ConnectError(removalErrorText(hex, 'etcdserver: member not found'), Code.NotFound);

  const why = memberRemovalError(cluster.etcd, hex);
  if (why !== undefined) throw new ConnectError(`failed to remove member: ${removalErrorText(hex, why)}`, Code.Unknown);

  changeEtcd(call, (etcd) => removeMember(etcd, hex));
  return {};
}

export async function forfeitLeadership(call: Call): Promise<{ member?: string }> {
  const { member, cluster } = await requireEtcd(call, 'etcd forfeit leadership');
  const next = nextLeader(cluster.etcd);
  if (cluster.etcd.members.length === 1)
    throw new ConnectError('failed to forfeit leadership: cannot forfeit leadership, only one member', Code.Unknown);
  if (cluster.etcd.leader !== member.id || next === undefined) return {};
  if (next.isLearner)
    throw new ConnectError('failed to forfeit leadership: etcdserver: bad leader transferee', Code.Unknown);

  // etcd waits for the transfer until the caller gives up.
  if (!next.isUp) return hang(call.signal);

  changeEtcd(call, (etcd) => moveLeadership(etcd, next.id));
  return next.name === '' ? {} : { member: next.name };
}

/** Streams the member's local database, which needs no quorum. */
export async function* snapshot(call: Call): AsyncGenerator<{ bytes: Uint8Array }> {
  const { cluster } = await requireEtcd(call, 'etcd snapshot');
  const given = call.simulation.etcdSnapshot?.();
  if (given !== undefined) for (const bytes of given) yield { bytes };
  else yield* chunks(encodeSnapshot({ cluster, facts: call.view().run.config?.facts }));
}

/** Stores the upload, replacing any earlier one. Only the next Bootstrap validates it. */
export async function recover(
  call: Call,
  request: AsyncIterable<{ readonly bytes: Uint8Array }>,
): Promise<{ messages: Record<string, never>[] }> {
  requireControlPlane(call, 'etcd recover');
  if (call.view().machine.installation === undefined)
    throw new ConnectError('etcd service is not ready for recovery yet', Code.FailedPrecondition);

  const parts: Uint8Array[] = [];
  for await (const data of request) parts.push(data.bytes);
  const recovery = readDatabase(Buffer.concat(parts));
  call.act((turn) => updateRun(turn, { recovery }));

  return { messages: [{}] };
}

interface LocalEtcd {
  readonly member: EtcdMember;
  readonly cluster: ClusterState;
}

/** Methods that do not hang without quorum, because the member answers or refuses them locally. */
const ANSWERED_WITHOUT_QUORUM = ['etcd status', 'etcd snapshot', 'etcd leave', 'etcd remove member'];

/** Returns this node's etcd member. Hangs if there is none and, for most methods, if etcd has no quorum. */
export async function requireEtcd(call: Call, what: string): Promise<LocalEtcd> {
  requireControlPlane(call, what);
  const local = localEtcd(call);
  if (local === undefined) return hang(call.signal);
  return hasQuorum(local.cluster.etcd) || ANSWERED_WITHOUT_QUORUM.includes(what) ? local : hang(call.signal);
}

function localEtcd(call: Call): LocalEtcd | undefined {
  const { run, member, cluster } = call.view();
  return run.etcd === 'running' && member !== undefined && cluster !== undefined ? { member, cluster } : undefined;
}

export function requireControlPlane(call: Call, what: string): RunningView {
  const view = call.view();
  if (view.run.config?.facts.isComplete !== true || view.run.config.facts.role !== 'controlplane') {
    throw new ConnectError(`${what} is only available on control plane nodes`, Code.Unimplemented);
  }
  return view;
}

/** Checks that the version is `MAJOR.MINOR` and at least 3.5. */
export function checkDowngrade(version: string): void {
  if (version === '') throw new ConnectError('version is required for etcd downgrade', Code.InvalidArgument);
  const match = /^(\d+)\.(\d+)$/.exec(version);
  if (match === null) throw new ConnectError('version should be in MAJOR.MINOR format', Code.InvalidArgument);
  if (Number(match[1]) < 3 || (Number(match[1]) === 3 && Number(match[2]) < 5))
    throw new ConnectError('etcd downgrade is only supported to 3.5 and later versions', Code.InvalidArgument);
}
