/** Finds what the feature `volume-backup` leaves to a plan: a missing password, and workloads that a restore has stopped. */
import { optional } from '../../base/record.ts';
import { VOLUME_BACKUP } from '../../catalog/features/volume-backup.ts';
import { readStoppedWork } from '../../kubernetes/volumes/stopped-workloads.ts';
import type { Cluster } from '../../spec/model.ts';
import { hasVolumeBackup } from '../../spec/volume-backup.ts';
import { valueOf } from '../facts/observation.ts';
import { isFullObservation, type ObservationPass } from './passes.ts';

/** Reads only in a full observation of a cluster that has the feature, or had it until this edit. */
export function volumeBackupPass(cluster: Cluster, hasPassword: (() => boolean) | undefined): ObservationPass {
  return async (seen, { observer, request, signal }) => {
    const isInstalled = (seen.platform && valueOf(seen.platform))?.addons.some(
      ({ name }) => name === VOLUME_BACKUP.name,
    );
    if (!isFullObservation(request) || !(hasVolumeBackup(cluster) || isInstalled === true)) return seen;

    const server = seen.kubernetes.kind === 'read' ? observer.kubernetes.session()?.objects : undefined;
    const stoppedWork = server && (await readStoppedWork(server, { signal }).catch(() => void signal.throwIfAborted()));

    return {
      ...seen,
      ...optional('stoppedWork', stoppedWork),
      ...(hasPassword?.() === false && { lacksVolumePassword: true }),
    };
  };
}
