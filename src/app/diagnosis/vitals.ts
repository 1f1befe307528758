/** Gives `status` and the doctor the vitals, together with what a watcher that uses the same store remembers. */
import { once } from '../../base/once.ts';
import type { Evidence } from '../../health/evidence.ts';
import { HISTORY_RECORD, storedHistory, type History } from '../../health/vitals/history.ts';
import { VitalsReader } from '../../health/vitals/vitals-reader.ts';
import type { Lifecycle } from '../../lifecycle/lifecycle.ts';
import type { ClusterTarget } from '../runs/operate.ts';
import type { Environment } from '../environment/environment.ts';

/** For `addEvidence` of `Lifecycle.status`. It stores nothing. */
export function withVitals(
  { cluster, environment }: Pick<ClusterTarget, 'cluster' | 'environment'>,
  { sessions }: Pick<Lifecycle, 'sessions'>,
  signal: AbortSignal,
): (basics: Evidence) => Promise<Evidence> {
  const reader = once(async () => new VitalsReader(await readHistory(environment, cluster.name)));

  return async (basics) => (await reader()).addTo(basics, { sessions, signal });
}

/** The history only adds to what the cluster shows, so a store that fails counts as empty. */
export async function readHistory({ store, clock }: Environment, cluster: string): Promise<History> {
  return storedHistory(await store.records.read(cluster, HISTORY_RECORD).catch(() => undefined), clock.now());
}
