/** Reads the cause of a failure from the status of an Application or an ApplicationSet. */
import { revisionsIn, type ApplicationSet, type ArgoApplication, type ArgoResource } from '../kinds/argocd.ts';

/** A first attempt often fails only because another Application has yet to bring a CRD or a webhook. */
const FAILED_ATTEMPTS = 2;

export interface RetriedSync {
  readonly why: string;
  /** The source has moved on. Argo CD starts no sync of the newer revision while this one runs. */
  readonly isOutdated: boolean;
}

/** The error for which Argo CD cannot compare or sync an Application. */
export function argoError({ status }: ArgoApplication): string | undefined {
  return status.conditions.find(({ type }) => type.endsWith('Error'))?.message;
}

/** A sync that keeps failing. Its phase stays Running, and the Application gets no condition. */
export function retriedSync(application: ArgoApplication): RetriedSync | undefined {
  const { phase, retryCount, message = '' } = application.status.operationState;
  if (phase !== 'Running' || retryCount < FAILED_ATTEMPTS) return undefined;

  // Argo CD 3.1 blames a timeout for every retry.
  const retry = /^(.*?)(?: due to application controller sync timeout)?\.? Retrying attempt #/s;
  const cause = failedResource(application) ?? retry.exec(message)?.[1];

  // The present attempt has got past the failure.
  if (cause === undefined) return undefined;

  const older = olderRevision(application);
  return older === undefined
    ? { why: `the sync has failed, and is retried: ${cause}`, isOutdated: false }
    : { why: `Argo CD still retries ${older}: ${cause}`, isOutdated: true };
}

function olderRevision({ status: { sync, operationState } }: ArgoApplication): string | undefined {
  // A failed comparison records the branch's name, or nothing.
  if (sync.status === 'Unknown') return undefined;

  const newest = revisionsIn(sync);
  for (const [index, old] of revisionsIn(operationState.syncResult).entries()) {
    const fresh = newest[index];
    if (!old || !fresh || old === fresh) continue;
    return /^[0-9a-f]{40,64}$/.test(old)
      ? `the older commit ${old.slice(0, 7)} instead of ${fresh.slice(0, 7)}`
      : `the older revision ${old} instead of ${fresh}`;
  }

  return undefined;
}

/** The arguments of kubectl that make the same write as `argocd app terminate-op`, which would need a login to Argo CD. */
export function terminateArguments(namespace: string, name: string): readonly string[] {
  const patch = JSON.stringify({ status: { operationState: { phase: 'Terminating' } } });
  return ['-n', namespace, 'patch', `applications.argoproj.io/${name}`, '--type', 'merge', '-p', patch];
}

/** Why an ApplicationSet cannot make its Applications, on one line. */
export function applicationSetError(set: ApplicationSet): string | undefined {
  const error = set.status.conditions.find(({ type, status }) => type === 'ErrorOccurred' && status === 'True');
  return error && (error.message || 'it reports an error').replaceAll(/\s+/g, ' ').trim();
}

/** The first resource that failed to sync, is unhealthy or still differs. The message of the operation may only say that it succeeded. */
export function resourceCause(application: ArgoApplication): string | undefined {
  const { sync, health, resources, operationState } = application.status;
  const failed = failedResource(application);
  const isApplied = operationState.phase === 'Succeeded';
  if (!isApplied && sync.status !== 'Synced') return failed;

  const [unhealthy] = ['Degraded', 'Missing', 'Progressing'].flatMap((one) => resourcesWithHealth(application, one));
  if (unhealthy?.health !== undefined)
    return `${resourceName(unhealthy)}: ${unhealthy.health.message ?? unhealthy.health.status}`;

  if (!isApplied || failed !== undefined) return failed;

  const differing = resources.find(({ status }) => status === 'OutOfSync');
  if (differing === undefined)
    return health.message ?? "its resources are applied, and Argo CD's UI shows their health";

  const why = differing.requiresPruning ? 'it has left Git, and is not pruned' : 'it differs from Git';
  return `${resourceName(differing)}: ${why}`;
}

export function resourcesWithHealth({ status }: ArgoApplication, health: string): readonly ArgoResource[] {
  return status.resources.filter((resource) => resource.health?.status === health);
}

/** `Deployment web/shop` */
export function resourceName({ kind, namespace, name }: Pick<ArgoResource, 'kind' | 'namespace' | 'name'>): string {
  return `${kind} ${[namespace, name].filter(Boolean).join('/')}`;
}

function failedResource(application: ArgoApplication): string | undefined {
  const { resources } = application.status.operationState.syncResult;
  const failed = resources.find(({ status, hookPhase }) => status === 'SyncFailed' || hookPhase === 'Failed');

  return failed && `${resourceName(failed)}: ${failed.message}`;
}
