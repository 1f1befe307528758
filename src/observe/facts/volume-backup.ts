/** What a full observation knows of the feature `volume-backup`. */
import type { RepositoryPlace } from '../../kubernetes/volumes/backup-jobs.ts';
import type { LocalPathClaim } from '../../kubernetes/volumes/local-path-claims.ts';
import type { StoppedWork } from '../../kubernetes/volumes/stopped-workloads.ts';

export interface VolumeBackupFacts {
  /** The workloads that a restore of volumes has stopped and not started again. */
  readonly stoppedWork?: StoppedWork;
  /** The cluster file has the feature, and the file with its password does not exist. */
  readonly lacksVolumePassword?: true;
  /** Set while no job writes to the file's repository. `former` is where they write instead. */
  readonly newVolumeRepository?: { readonly former?: RepositoryPlace; readonly claims: readonly LocalPathClaim[] };
}
