/** Tells from etcd's database whether a cluster has a record of variables, so that one without any hides nothing while its API is down. */
import { verifySnapshot } from '../../../backup/verify-snapshot.ts';
import { RECORD_NAMESPACE, RECORDS } from '../../../kubernetes/records.ts';
import type { UnreadRecord } from '../../../observe/observer/retired-variables.ts';
import { controlPlanes } from '../../../spec/model.ts';
import type { TalosNodeSession } from '../../../talos-api/port.ts';

const RECORD_KEY = `/registry/configmaps/${RECORD_NAMESPACE}/${RECORDS.variables.name}`;

/**
 * True if a control plane's etcd database proves that the cluster has no record, and so never had a variable.
 * A database without Nodes proves nothing, since the record is written only once Kubernetes is up.
 */
export async function provesNoRecord(session: TalosNodeSession, signal: AbortSignal): Promise<boolean> {
  try {
    const selection = { prefixes: [RECORD_KEY], read: () => '' };
    const database = await verifySnapshot(session.etcdDatabaseFile({ signal }), 'file', { selection });

    return database.kind === 'whole' && database.contents.nodes.length > 0 && database.contents.selected?.size === 0;
  } catch {
    signal.throwIfAborted();
    return false;
  }
}

/** False only if a control plane proves it. */
export async function mayHaveHadVariables(
  { cluster, reach, noted }: UnreadRecord,
  signal: AbortSignal,
): Promise<boolean> {
  if (cluster.variables !== undefined || noted.length > 0) return true;

  for (const { name } of controlPlanes(cluster)) {
    const connection = await reach.reach(name, 'quick', signal);
    if (connection.kind === 'closed' || connection.reached.kind !== 'secure') continue;
    if (await provesNoRecord(connection.session, signal)) return false;
  }

  return true;
}
