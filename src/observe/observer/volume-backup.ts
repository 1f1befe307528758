/** Finds what the feature `volume-backup` leaves to a plan: a missing password, a new repository, and workloads that a restore has stopped. */
import {
  resticPathOf,
  VOLUME_BACKUP,
  VOLUME_BACKUP_PLACES,
  volumeRepositoryOf,
} from '../../catalog/features/volume-backup.ts';
import { listKind } from '../../kubernetes/kinds/kind.ts';
import { containersOf, CRON_JOBS, templateOf, type CronJob } from '../../kubernetes/kinds/workloads.ts';
import type { ObjectServer } from '../../kubernetes/port.ts';
import { BACKUP_PODS, repositoryOf, type RepositoryPlace } from '../../kubernetes/volumes/backup-jobs.ts';
import { listLocalPathClaims, type LocalPathClaim } from '../../kubernetes/volumes/local-path-claims.ts';
import { readStoppedWork } from '../../kubernetes/volumes/stopped-workloads.ts';
import type { Cluster } from '../../spec/model.ts';
import { hasVolumeBackup } from '../../spec/volume-backup.ts';
import { valueOf, type Observation } from '../facts/observation.ts';
import { isFullObservation, type ObservationPass } from './passes.ts';
import { TolerantReads } from '../facts/failed-reads.ts';

/** Reads only in a full observation of a cluster that has the feature, or had it until this edit. */
export function volumeBackupPass(cluster: Cluster, hasPassword: (() => boolean) | undefined): ObservationPass {
  return async (seen, { observer, request, signal }) => {
    const isInstalled = (seen.platform && valueOf(seen.platform))?.addons.some(
      ({ name }) => name === VOLUME_BACKUP.name,
    );
    if (!isFullObservation(request) || !(hasVolumeBackup(cluster) || isInstalled === true)) return seen;

    const server = seen.kubernetes.kind === 'read' ? observer.kubernetes.session()?.objects : undefined;
    const reads = new TolerantReads(signal);
    const stoppedWork = server && (await reads.read('stoppedWork', readStoppedWork(server, { signal })));
    const repository = server && (await reads.read('volumeJobs', readNewRepository(cluster, server, signal)));

    return {
      ...reads.addTo(seen),
      newVolumeRepository: repository,
      stoppedWork,
      ...(hasPassword?.() === false && { lacksVolumePassword: true }),
    };
  };
}

/** Undefined once the cluster's jobs have run with the file's repository. */
async function readNewRepository(
  cluster: Cluster,
  server: ObjectServer,
  signal: AbortSignal,
): Promise<Observation['newVolumeRepository']> {
  const { to, s3 } = cluster.backup ?? {};
  if (!hasVolumeBackup(cluster) || to === undefined) return undefined;

  const { namespace, jobLabel } = VOLUME_BACKUP_PLACES;
  const listed = await listKind(server, CRON_JOBS, { signal }, { namespace });
  const jobs = listed.filter(({ metadata }) => metadata.labels[jobLabel] === metadata.name);
  const wanted = resticPathOf(volumeRepositoryOf(cluster.name, to));
  const isFormer = ({ path, endpoint }: RepositoryPlace): boolean =>
    path !== wanted || endpoint?.replace(/\/$/, '') !== s3?.endpoint?.replace(/\/$/, '');

  const former = jobs.map((job) => repositoryOf(containersOf(job))).find(isFormer);
  const claims = await listLocalPathClaims(server, { signal });
  if (jobs.length === 0 || former !== undefined) return { former, claims };

  // A run may have been killed between the install of the jobs and their first backup.
  const pods = await listKind(server, BACKUP_PODS, { signal }, { namespace });
  const unsaved = jobs.flatMap((job) => {
    const own = claims.filter(({ host }) => host === templateOf(job).spec?.nodeSelector?.['kubernetes.io/hostname']);
    const runs = pods.filter(({ metadata }) => metadata.labels[jobLabel] === job.metadata.name);
    if (runs.length === 0) return claimsBeforeFirstRun(job, own);

    return runs.every((pod) => isFormer(repositoryOf(pod.spec.containers))) ? own : [];
  });

  return unsaved.length === 0 ? undefined : { claims: unsaved, isInstalled: true };
}

/** A PVC that is younger than the job waits for the night, as every new PVC does. */
function claimsBeforeFirstRun(
  { metadata, status }: CronJob,
  claims: readonly LocalPathClaim[],
): readonly LocalPathClaim[] {
  return status.lastScheduleTime > 0 ? [] : claims.filter(({ createdAt }) => createdAt < metadata.creationTimestamp);
}
