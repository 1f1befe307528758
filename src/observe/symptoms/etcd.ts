/** Problems that a running etcd member reports: no leader, and alarms. */
import { alarmsIn, type EtcdAlarmName } from '../../talos-api/etcd-alarms.ts';
import type { EtcdMemberStatus } from '../../talos-api/port.ts';
import type { NodeProblem, ProblemSource } from './problem.ts';

/** The timeout for a status request. A member answers locally, so it is fast unless etcd hangs. */
export const ETCD_ANSWER_MS = 4_000;

export async function readEtcdProblems(source: ProblemSource): Promise<readonly NodeProblem[]> {
  const status = await readEtcdStatus(source);
  if (status === undefined) return [];
  if (isLeaderless(status))
    return [
      {
        kind: 'etcd-majority',
        service: 'etcd',
        message: 'its etcd member has no leader',
        hint: '`ichor etcd status` shows whether the other members have one.',
      },
    ];

  return alarmsIn(status).map((alarm) => ({ kind: 'etcd-alarm', service: 'etcd', id: alarm, ...describeAlarm(alarm) }));
}

/** Undefined if etcd is not running or does not answer. Every etcd call hangs until the service runs. */
export async function readEtcdStatus({
  session,
  options,
  services,
}: ProblemSource): Promise<EtcdMemberStatus | undefined> {
  if (!services.some(({ id, state }) => id === 'etcd' && state === 'Running')) return undefined;
  try {
    return await session.etcdStatus({ ...options, timeoutMs: ETCD_ANSWER_MS });
  } catch {
    options.signal?.throwIfAborted();
    return undefined;
  }
}

/** True if a voter has no leader. Learners are excluded, since they may not know the leader yet. */
export function isLeaderless({ leaderId, isLearner }: EtcdMemberStatus): boolean {
  return leaderId === 0n && !isLearner;
}

export function describeAlarm(alarm: EtcdAlarmName): Pick<NodeProblem, 'message' | 'hint'> {
  return alarm === 'NOSPACE'
    ? {
        message: 'etcd has the alarm NOSPACE: its database is full, so the cluster rejects writes',
        hint: 'Run `ichor etcd alarms --clear`. If the data itself fills the quota, raise `quota-backend-bytes` in `cluster.etcd.extraArgs` and run `ichor apply`.',
      }
    : {
        message: 'etcd has the alarm CORRUPT: the data of a member differs from that of the others',
        hint: '`ichor etcd alarms` shows the member. Remove it as `ichor doctor etcd-corrupt` describes, or restore a backup. Do not disarm the alarm until then.',
      };
}
