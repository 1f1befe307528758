/** Reads the cause of a failure from the status of an Application or an ApplicationSet. */
import type { Fields } from '../../base/record.ts';
import { map, number, objects, text } from '../objects.ts';
import type { LiveObject } from '../port.ts';

/** A first attempt often fails only because another Application has yet to bring a CRD or a webhook. */
const FAILED_ATTEMPTS = 2;

export interface RetriedSync {
  readonly why: string;
  /** The source has moved on. Argo CD starts no sync of the newer revision while this one runs. */
  readonly isOutdated: boolean;
}

/** A sync that keeps failing. Its phase stays Running, and the Application gets no condition. */
export function retriedSync(application: LiveObject): RetriedSync | undefined {
  const status = map(application, 'status');
  const operation = map(status, 'operationState');
  const attempts = number(operation, 'retryCount') ?? 0;
  if (operation['phase'] !== 'Running' || attempts < FAILED_ATTEMPTS) return undefined;

  // Argo CD 3.1 blames a timeout for every retry.
  const retry = /^(.*?)(?: due to application controller sync timeout)?\.? Retrying attempt #/s;
  const cause = failedResource(operation) ?? retry.exec(text(operation, 'message') ?? '')?.[1];

  // The present attempt has got past the failure.
  if (cause === undefined) return undefined;

  const older = olderRevision(map(operation, 'syncResult'), map(status, 'sync'));
  return older === undefined
    ? { why: `the sync has failed, and is retried: ${cause}`, isOutdated: false }
    : { why: `Argo CD still retries ${older}: ${cause}`, isOutdated: true };
}

function olderRevision(tried: Fields, compared: Fields): string | undefined {
  // A failed comparison records the branch's name, or nothing.
  if (compared['status'] === 'Unknown') return undefined;

  const newest = revisionsOf(compared);
  for (const [index, old] of revisionsOf(tried).entries()) {
    const fresh = newest[index];
    if (!old || !fresh || old === fresh) continue;
    return /^[0-9a-f]{40,64}$/.test(old)
      ? `the older commit ${old.slice(0, 7)} instead of ${fresh.slice(0, 7)}`
      : `the older revision ${old} instead of ${fresh}`;
  }

  return undefined;
}

function revisionsOf(fields: Fields): readonly string[] {
  const { revisions } = fields;
  return Array.isArray(revisions) ? revisions.map(String) : [text(fields, 'revision') ?? ''];
}

/** The arguments of kubectl that make the same write as `argocd app terminate-op`, which would need a login to Argo CD. */
export function terminateArguments(namespace: string, name: string): readonly string[] {
  const patch = JSON.stringify({ status: { operationState: { phase: 'Terminating' } } });
  return ['-n', namespace, 'patch', `applications.argoproj.io/${name}`, '--type', 'merge', '-p', patch];
}

/** Why an ApplicationSet cannot make its Applications, on one line. */
export function applicationSetError(set: LiveObject): string | undefined {
  const conditions = objects(map(set, 'status')['conditions']);
  const error = conditions.find(({ type, status }) => type === 'ErrorOccurred' && status === 'True');
  return error && (text(error, 'message') || 'it reports an error').replaceAll(/\s+/g, ' ').trim();
}

/** The first resource that failed to sync, is unhealthy or still differs. The message of the operation may only say that it succeeded. */
export function resourceCause(status: Fields): string | undefined {
  const operation = map(status, 'operationState');
  const failed = failedResource(operation);
  const isApplied = operation['phase'] === 'Succeeded';
  if (!isApplied && map(status, 'sync')['status'] !== 'Synced') return failed;

  const [unhealthy] = ['Degraded', 'Missing', 'Progressing'].flatMap((state) => resourcesWithHealth(status, state));
  if (unhealthy !== undefined) {
    const own = map(unhealthy, 'health');
    return `${resourceName(unhealthy)}: ${text(own, 'message') ?? text(own, 'status')}`;
  }

  if (!isApplied || failed !== undefined) return failed;

  const differing = objects(status['resources']).find((one) => one['status'] === 'OutOfSync');
  if (differing === undefined)
    return text(map(status, 'health'), 'message') ?? "its resources are applied, and Argo CD's UI shows their health";

  const why = differing['requiresPruning'] === true ? 'it has left Git, and is not pruned' : 'it differs from Git';
  return `${resourceName(differing)}: ${why}`;
}

export function resourcesWithHealth(status: Fields, health: string): readonly Fields[] {
  return objects(status['resources']).filter((one) => map(one, 'health')['status'] === health);
}

/** `Deployment web/shop` */
export function resourceName(resource: Fields): string {
  return `${text(resource, 'kind')} ${[text(resource, 'namespace'), text(resource, 'name')].filter(Boolean).join('/')}`;
}

function failedResource(operation: Fields): string | undefined {
  const failed = objects(map(operation, 'syncResult')['resources']).find(
    (one) => one['status'] === 'SyncFailed' || one['hookPhase'] === 'Failed',
  );
  return failed && `${resourceName(failed)}: ${text(failed, 'message') ?? ''}`;
}
