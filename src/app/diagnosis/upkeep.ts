/** Reads the backups and certificates of a cluster for the health rules. */
import { messageOf } from '../../base/errors.ts';
import type { Upkeep } from '../../health/gather/basic.ts';
import { read, unread, type Observation } from '../../observe/facts/observation.ts';
import { listBackupsWithTimeout } from '../backups/backup-places.ts';
import { watchedExpiries } from '../credentials/certificates.ts';
import type { Host } from '../environment/host.ts';
import type { AccessRequest } from '../nodes/access.ts';

export async function readUpkeep(host: Host, way: AccessRequest, observation: Observation): Promise<Upkeep> {
  const { cluster, environment } = way;
  // Without `maxAge`, backups are not checked, so this computer needs no credentials for them.
  const listing =
    cluster.backup?.maxAgeMs === undefined ? undefined : listBackupsWithTimeout(host, cluster, environment);
  const [backups, certificates] = await Promise.all([
    listing?.then(
      (all) => read(all, 'backup.to'),
      (reason: unknown) => unread<never>(messageOf(reason)),
    ),
    watchedExpiries(host, way, observation),
  ]);
  return { backups, certificates };
}
