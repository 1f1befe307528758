/** Reads the CronJobs of the feature `volume-backup`. */
import type { Fields } from '../../base/record.ts';
import { map, objects, text } from '../objects.ts';
import type { LiveObject } from '../port.ts';

export interface RepositoryPlace {
  /** BUCKET/PREFIX, as restic gets it. */
  readonly path: string;
  /** Absent unless the cluster file names it. */
  readonly endpoint?: string;
}

/** Keeps all fields, since the pods of tasks are made from it. */
export function cronJobPodSpec(job: LiveObject): Fields {
  return map(map(map(map(map(job, 'spec'), 'jobTemplate'), 'spec'), 'template'), 'spec');
}

export function repositoryOf(podSpec: Fields): RepositoryPlace {
  const variables = objects(objects(podSpec['containers'])[0]?.['env']);
  const valueOf = (name: string) => text(variables.find((variable) => variable['name'] === name) ?? {}, 'value');

  return { path: valueOf('S3_PATH') ?? '', endpoint: valueOf('S3_ENDPOINT') };
}
