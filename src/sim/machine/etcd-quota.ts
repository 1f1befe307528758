/** The size of etcd's database against the quota of the member on this machine. */
import { IchorError } from '../../base/errors.ts';
import { DEFAULT_QUOTA_BYTES, memberOf, raiseAlarms, updateMember } from '../cluster/etcd.ts';
import { clusterOf, runOf, updateCluster, type Turn } from './turn.ts';

/** Updates the member's quota. A new value applies only when etcd starts, since etcd reads its arguments once. */
export function reconcileEtcdQuota(turn: Turn): void {
  const cluster = clusterOf(turn);
  const member = cluster === undefined ? undefined : memberOf(cluster.etcd, turn.name);
  const { etcd: phase, bootId, config } = runOf(turn);
  if (cluster === undefined || member === undefined || phase !== 'running') return;

  const bytes = Number(config?.facts.etcdArgs['quota-backend-bytes']) || DEFAULT_QUOTA_BYTES;
  const started =
    member.quota?.bootId === bootId
      ? cluster.etcd
      : updateMember(cluster.etcd, member.id, { quota: { bytes, bootId } });
  const etcd = raiseAlarms(started);
  if (etcd !== cluster.etcd) updateCluster(turn, { ...cluster, etcd });
}

/** Sets every member's database size, as if workloads had written or deleted data. */
export function resizeDatabase(turn: Turn, fileBytes: number, usedBytes: number): void {
  const cluster = clusterOf(turn);
  if (cluster === undefined) throw new IchorError('invalid-input', `${turn.name} belongs to no cluster`);
  const members = cluster.etcd.members.map((member) => ({ ...member, fileBytes }));
  updateCluster(turn, { ...cluster, etcd: raiseAlarms({ ...cluster.etcd, members, usedBytes }) });
}

export function corruptMember(turn: Turn): void {
  const cluster = clusterOf(turn);
  const member = cluster && memberOf(cluster.etcd, turn.name);
  if (cluster === undefined || member === undefined)
    throw new IchorError('invalid-input', `${turn.name} is not an etcd member`);
  updateCluster(turn, { ...cluster, etcd: { ...cluster.etcd, corrupt: [member.id] } });
}
