/** Reads one etcd member's report on its database and the cluster's alarms. */
import { alarmsIn, isAlarm, type EtcdAlarmName } from '../../talos-api/etcd-alarms.ts';
import { formatEtcdMemberId } from '../../talos-api/etcd-id.ts';
import type { CallOptions, TalosNodeSession } from '../../talos-api/port.ts';
import { ETCD_ANSWER_MS } from '../symptoms/etcd.ts';
import { readQuota } from './etcd-room.ts';

export interface MemberReport {
  readonly node: string;
  readonly id: string;
  readonly role: 'leader' | 'voter' | 'learner';
  readonly hasLeader: boolean;
  readonly version: string;
  /** The database file size. The quota limits it, and only a defragmentation shrinks it. */
  readonly sizeBytes: number;
  readonly usedBytes: number;
  readonly quotaBytes: number;
  readonly raftIndex: number;
  readonly appliedIndex: number;
  /** All alarms in the cluster, each with the id of the member that raised it. */
  readonly alarms: readonly { readonly alarm: EtcdAlarmName; readonly member: string }[];
  readonly errors: readonly string[];
}

/** Works without quorum, since the member answers locally. */
export async function readMemberReport(
  node: string,
  session: TalosNodeSession,
  options: CallOptions,
): Promise<MemberReport> {
  const [status, quotaBytes] = await Promise.all([
    session.etcdStatus({ ...options, timeoutMs: ETCD_ANSWER_MS }),
    readQuota(session, options),
  ]);
  const alarms = status.errors.flatMap((error) =>
    alarmsIn({ errors: [error] }).map((alarm) => ({
      alarm,
      member: formatEtcdMemberId(BigInt(/memberID:\s*(\d+)/.exec(error)?.[1] ?? 0)),
    })),
  );

  return {
    node,
    id: formatEtcdMemberId(status.memberId),
    role: status.isLearner ? 'learner' : status.leaderId === status.memberId ? 'leader' : 'voter',
    hasLeader: status.leaderId !== 0n,
    version: status.protocolVersion,
    sizeBytes: status.dbSizeBytes,
    usedBytes: status.dbSizeInUseBytes,
    quotaBytes,
    raftIndex: Number(status.raftIndex),
    appliedIndex: Number(status.raftAppliedIndex),
    alarms,
    errors: status.errors.filter((error) => !isAlarm(error)),
  };
}
