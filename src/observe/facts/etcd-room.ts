/** Whether a member of an etcd with an alarm could take writes again. */
import { etcdAsFields } from '../../talos/etcd-documents.ts';
import { ETCD_ANSWER_MS } from '../symptoms/etcd.ts';
import { alarmsIn } from '../../talos-api/etcd-alarms.ts';
import { readActiveMachineConfig } from '../../talos-api/resources/machine-config.ts';
import { configValues } from '../../talos/config-values.ts';
import { valueAt } from '../../talos/effective/words.ts';
import type { FactReaders } from './fact-reader.ts';
import { read, unread } from './observation.ts';
import type { CallOptions, TalosNodeSession } from '../../talos-api/port.ts';

/** etcd's own, without `quota-backend-bytes`. */
const DEFAULT_QUOTA_BYTES = 2 * 2 ** 30;
/** Nearer to its quota, the first writes would raise the alarm again. */
const FULLEST = 0.9;

export const etcdRoomFact: FactReaders<'hasEtcdRoom'> = {
  async hasEtcdRoom({ session, mode, options, node }) {
    const services = mode === 'maintenance' || node?.role === 'worker' ? [] : await session.serviceList(options);
    if (!services.some(({ id, state }) => id === 'etcd' && state === 'Running')) return unread('its etcd does not run');
    const status = await session.etcdStatus({ ...options, timeoutMs: ETCD_ANSWER_MS });
    if (alarmsIn(status).length === 0) return unread('etcd has no alarm');
    return read(hasRoom(status.dbSizeBytes, await readQuota(session, options)), 'EtcdStatus');
  },
};

export function hasRoom(bytes: number, quotaBytes: number): boolean {
  return bytes < FULLEST * quotaBytes;
}

/** From the node's config: etcd does not report it. */
export async function readQuota(session: TalosNodeSession, options: CallOptions): Promise<number> {
  return quotaOf((await readActiveMachineConfig(session, options))?.text ?? '');
}

/** Of the etcd that runs with this machine config, in bytes. */
export function quotaOf(config: string): number {
  const documents = etcdAsFields(configValues(config) ?? []);
  const quotas = documents.map((one) => Number(valueAt(one, 'cluster', 'etcd', 'extraArgs', 'quota-backend-bytes')));
  return quotas.find((bytes) => bytes > 0) ?? DEFAULT_QUOTA_BYTES;
}
