/** Reads the backups and certificates of a cluster for the health rules. */
import { messageOf } from '../../base/errors.ts';
import { timeoutSignal } from '../../base/system.ts';
import type { Upkeep } from '../../health/gather/basic.ts';
import { read, unread, type Fact, type Observation } from '../../observe/facts/observation.ts';
import { LIST_TIMEOUT_MS, listBackupsWithTimeout } from '../backups/backup-places.ts';
import { openVolumeBackups } from '../backups/volume-backups.ts';
import { watchedExpiries } from '../credentials/certificates.ts';
import type { Host } from '../environment/host.ts';
import type { AccessRequest } from '../nodes/access.ts';

export async function readUpkeep(host: Host, way: AccessRequest, observation: Observation): Promise<Upkeep> {
  const { cluster, environment } = way;
  // Without `maxAge`, backups are not checked, so this computer needs no credentials for them.
  const listing =
    cluster.backup?.maxAgeMs === undefined ? undefined : listBackupsWithTimeout(host, cluster, environment);
  const volumeListing = openVolumeBackups(host, cluster, environment)?.list(
    timeoutSignal(LIST_TIMEOUT_MS, host.signal),
  );

  const [backups, volumeBackups, certificates] = await Promise.all([
    listing && asFact(listing),
    volumeListing && asFact(volumeListing),
    watchedExpiries(host, way, observation),
  ]);

  return { backups, volumeBackups, certificates };
}

function asFact<T>(listing: Promise<T>): Promise<Fact<T>> {
  return listing.then(
    (all) => read(all, 'backup.to'),
    (reason: unknown) => unread<T>(messageOf(reason)),
  );
}
