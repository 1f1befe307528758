/** Decides whether an etcd member has enough room to accept writes again after an alarm. */
import { etcdAsFields } from '../../talos/etcd-documents.ts';
import { ETCD_ANSWER_MS } from '../symptoms/etcd.ts';
import { alarmsIn } from '../../talos-api/etcd-alarms.ts';
import { readActiveMachineConfig } from '../../talos-api/resources/machine-config.ts';
import { configValues } from '../../talos/config-values.ts';
import { valueAt } from '../../talos/effective/accessors.ts';
import type { FactReaders } from './fact-reader.ts';
import { read, unread } from './observation.ts';
import type { CallOptions, TalosNodeSession } from '../../talos-api/port.ts';

/** etcd's default for `quota-backend-bytes`. */
const DEFAULT_QUOTA_BYTES = 2 * 2 ** 30;
/** Above this share of the quota, the first writes would raise the alarm again. */
const MAX_QUOTA_SHARE = 0.9;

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
  return bytes < MAX_QUOTA_SHARE * quotaBytes;
}

/** Reads the quota from the node's config, since etcd does not report it. */
export async function readQuota(session: TalosNodeSession, options: CallOptions): Promise<number> {
  return quotaOf((await readActiveMachineConfig(session, options))?.text ?? '');
}

/** Returns the etcd quota, in bytes, under this machine config. */
export function quotaOf(config: string): number {
  const documents = etcdAsFields(configValues(config) ?? []);
  const quotas = documents.map((document) =>
    Number(valueAt(document, 'cluster', 'etcd', 'extraArgs', 'quota-backend-bytes')),
  );
  return quotas.find((bytes) => bytes > 0) ?? DEFAULT_QUOTA_BYTES;
}
