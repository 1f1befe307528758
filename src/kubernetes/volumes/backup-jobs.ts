/** Reads the CronJobs of the feature `volume-backup`. */
import { fields, list, metadata, optionalText, text } from '../kinds/fields.ts';
import { defineKind } from '../kinds/kind.ts';
import { variableOf, type WithVariables } from '../kinds/workloads.ts';

export interface RepositoryPlace {
  /** BUCKET/PREFIX, as restic gets it. */
  readonly path: string;
  /** Absent unless the cluster file names it. */
  readonly endpoint?: string;
}

/** The jobs' pods, with the variables that say where each has sent its backup. No observation or report may keep them. */
export const BACKUP_PODS = defineKind('v1', 'pods', () => ({
  metadata: metadata(),
  spec: fields({ containers: list({ env: list({ name: text, value: optionalText }) }) }),
}));

export function repositoryOf([container = {}]: readonly WithVariables[]): RepositoryPlace {
  return { path: variableOf(container, 'S3_PATH') ?? '', endpoint: variableOf(container, 'S3_ENDPOINT') };
}
