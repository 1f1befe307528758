/** Finds what the feature `volume-backup` leaves to a plan: a missing password, a new repository, and workloads that a restore has stopped. */
import { optional } from '../../base/record.ts';
import {
  resticPathOf,
  VOLUME_BACKUP,
  VOLUME_BACKUP_PLACES,
  volumeRepositoryOf,
} from '../../catalog/features/volume-backup.ts';
import type { ObjectServer } from '../../kubernetes/port.ts';
import { repositoryOfJob } from '../../kubernetes/volumes/backup-jobs.ts';
import { listLocalPathClaims } from '../../kubernetes/volumes/local-path-claims.ts';
import { readStoppedWork } from '../../kubernetes/volumes/stopped-workloads.ts';
import type { Cluster } from '../../spec/model.ts';
import { hasVolumeBackup } from '../../spec/volume-backup.ts';
import { valueOf, type Observation } from '../facts/observation.ts';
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
    const repository =
      server && (await readNewRepository(cluster, server, signal).catch(() => void signal.throwIfAborted()));

    return {
      ...seen,
      ...optional('newVolumeRepository', repository),
      ...optional('stoppedWork', stoppedWork),
      ...(hasPassword?.() === false && { lacksVolumePassword: true }),
    };
  };
}

/** Undefined while the cluster's jobs write to the file's repository. */
async function readNewRepository(
  cluster: Cluster,
  server: ObjectServer,
  signal: AbortSignal,
): Promise<Observation['newVolumeRepository']> {
  const { to, s3 } = cluster.backup ?? {};
  if (!hasVolumeBackup(cluster) || to === undefined) return undefined;

  const { namespace, jobLabel } = VOLUME_BACKUP_PLACES;
  const jobs = await server.list({ apiVersion: 'batch/v1', plural: 'cronjobs', namespace }, { signal });
  const places = jobs.filter(({ metadata }) => metadata.labels?.[jobLabel] === metadata.name).map(repositoryOfJob);
  const wanted = resticPathOf(volumeRepositoryOf(cluster.name, to));
  const former = places.find(
    ({ path, endpoint }) => path !== wanted || endpoint?.replace(/\/$/, '') !== s3?.endpoint?.replace(/\/$/, ''),
  );
  if (places.length > 0 && former === undefined) return undefined;

  return { ...optional('former', former), claims: await listLocalPathClaims(server, { signal }) };
}
