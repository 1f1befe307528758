/** What a full observation knows of the feature `volume-backup`. */
import type { RepositoryPlace } from '../../kubernetes/volumes/backup-jobs.ts';
import type { LocalPathClaim } from '../../kubernetes/volumes/local-path-claims.ts';
import type { StoppedWork } from '../../kubernetes/volumes/stopped-workloads.ts';

export interface VolumeBackupFacts {
  /** The workloads that a restore of volumes has stopped and not started again. */
  readonly stoppedWork?: StoppedWork;
  /** The cluster file has the feature, and the file with its password does not exist. */
  readonly lacksVolumePassword?: true;
  /** Set while no job has run with the file's repository. */
  readonly newVolumeRepository?: {
    /** Where the jobs write instead. */
    readonly former?: RepositoryPlace;
    readonly claims: readonly LocalPathClaim[];
    /** The jobs are up to date, and only their first run is missing. */
    readonly isInstalled?: true;
  };
}
