/** The status of Applications and ApplicationSets, as Argo CD 3.1 writes it. Annotations stand for what Git would contain. */
import { listAt, textAt, treeAt, type Tree } from '../machine/tree.ts';
import { storedObjects } from './manifests.ts';
import type { ClusterSnapshot, KubernetesObject } from './objects.ts';

/** On an Application: the API server refuses its Deployment with this error. On an ApplicationSet: its template fails with it. */
const FAILURE = 'simulated/failure';
/** On an Application: Git has an object of this kind, and the cluster lacks its CRD. */
const UNKNOWN_KIND = 'simulated/unknown-kind';
/** On a failing Application: the commit at which its sync began, if Git has moved on. */
const FAILED_COMMIT = 'simulated/failed-commit';
/** On an Application that has synced: the name of a ConfigMap that has left Git. */
const LEFT_GIT = 'simulated/left-git';
const FIRST_REFRESH_MS = 2_000;
const PROGRESS_DEADLINE_MS = 600_000;
const REFUSAL =
  'Failed to load target state: failed to generate manifest for source 1 of 1: rpc error: code = Unknown desc = failed to list refs: authentication required: ';

export interface Fetch {
  readonly commit: string;
  /** The time of a first sync has passed. */
  readonly isSynced: boolean;
  readonly isRefused: boolean;
  readonly hasNeverLoggedIn: boolean;
}

export function applicationStatus(application: KubernetesObject, snapshot: ClusterSnapshot, fetch: Fetch): Tree {
  if (ageMs(application, snapshot) < FIRST_REFRESH_MS) return {};

  const project = textAt(application, 'spec', 'project') ?? 'default';
  if (project !== 'default' && !storedObjects(snapshot, 'AppProject').some(({ metadata }) => metadata.name === project))
    return {
      sync: { status: 'Unknown' },
      health: { status: 'Unknown' },
      conditions: [
        { type: 'InvalidSpecError', message: `Application referencing project ${project} which does not exist` },
      ],
    };

  if (!fetch.isSynced) return { sync: { status: 'OutOfSync' }, health: { status: 'Missing' } };

  const synced = syncedStatus(application, snapshot, fetch.commit);
  if (!fetch.isRefused) return { ...synced, ...failedSync(application, fetch.commit) };

  return {
    ...(fetch.hasNeverLoggedIn ? { health: { status: 'Healthy' } } : synced),
    sync: { status: 'Unknown' },
    conditions: [{ type: 'ComparisonError', message: REFUSAL }],
  };
}

export function applicationSetStatus(set: KubernetesObject): Tree {
  const message = annotation(set, FAILURE);
  const error =
    message === undefined
      ? { status: 'False', reason: 'ApplicationSetUpToDate' }
      : { status: 'True', reason: 'RenderTemplateParamsError', message };
  return { conditions: [{ type: 'ErrorOccurred', ...error }] };
}

/** Neither `health` nor `resources` says which resource is unhealthy. */
function syncedStatus(application: KubernetesObject, snapshot: ClusterSnapshot, commit: string): Tree {
  const created = textAt(application, 'metadata', 'creationTimestamp');
  const leftover = annotation(application, LEFT_GIT);

  // A removal starts no operation.
  const applied = revisions(application, leftover === undefined ? commit : 'earlier');
  const tracked = ['Deployment', 'ApplicationSet']
    .flatMap((kind) => storedObjects(snapshot, kind))
    .filter((one) => annotation(one, 'argocd.argoproj.io/tracking-id')?.split(':')[0] === application.metadata.name);
  const health = ['Degraded', 'Progressing'].find((state) => tracked.some((one) => healthOf(one, snapshot) === state));
  const resources = tracked.map((one) => {
    const [group, version] = (textAt(one, 'apiVersion') ?? '').split('/');
    const { name, namespace } = one.metadata;
    return { group, version, kind: textAt(one, 'kind'), namespace, name, status: 'Synced' };
  });

  return {
    sync: { status: leftover === undefined ? 'Synced' : 'OutOfSync', ...revisions(application, commit) },
    health: { status: health ?? 'Healthy', lastTransitionTime: created },
    history: [{ ...applied, deployedAt: created }],
    operationState: { phase: 'Succeeded', message: 'successfully synced (all tasks run)', syncResult: applied },
    resourceHealthSource: 'appTree',
    resources: [
      ...resources,
      ...(leftover === undefined
        ? []
        : [{ kind: 'ConfigMap', name: leftover, status: 'OutOfSync', requiresPruning: true }]),
    ],
  };
}

function healthOf(resource: KubernetesObject, snapshot: ClusterSnapshot): string {
  if (annotation(resource, FAILURE) !== undefined) return 'Degraded';
  if (annotation(treeAt(resource, 'spec', 'template'), 'simulated/exits-with') === undefined) return 'Healthy';
  return ageMs(resource, snapshot) < PROGRESS_DEADLINE_MS ? 'Progressing' : 'Degraded';
}

/** As with `retry.limit: -1`: the operation stays Running at its first commit, without a condition, until somebody terminates it. */
function failedSync(application: KubernetesObject, commit: string): Tree {
  const kind = annotation(application, UNKNOWN_KIND);
  const older = annotation(application, FAILED_COMMIT);
  const message = kind === undefined ? annotation(application, FAILURE) : `The Kubernetes API could not find ${kind}`;
  const isReplaced = older !== undefined && textAt(application, 'status', 'operationState', 'phase') === 'Terminating';
  if (message === undefined || isReplaced) return {};

  const summary =
    kind === undefined
      ? `one or more objects failed to apply, reason: ${message}`
      : 'one or more synchronization tasks are not valid';
  const { name } = application.metadata;
  const resources = [{ kind: kind ?? 'Deployment', namespace: 'default', name, status: 'SyncFailed', message }];

  return {
    sync: { status: 'OutOfSync', ...revisions(application, commit) },
    health: { status: kind === undefined ? 'Missing' : 'Healthy' },
    operationState: {
      phase: 'Running',
      retryCount: 3,
      startedAt: textAt(application, 'metadata', 'creationTimestamp'),
      // Version 3.1.9 blames a timeout for every retry.
      message: `${summary} due to application controller sync timeout. Retrying attempt #3 at 6:07PM.`,
      syncResult: { ...revisions(application, older ?? commit), resources },
    },
  };
}

function revisions(application: KubernetesObject, commit: string): Tree {
  const sources = listAt(application, 'spec', 'sources');
  return sources.length === 0 ? { revision: commit } : { revisions: sources.map(() => commit) };
}

function ageMs(object: KubernetesObject, { now }: ClusterSnapshot): number {
  return now - Date.parse(textAt(object, 'metadata', 'creationTimestamp') ?? '');
}

function annotation(object: unknown, key: string): string | undefined {
  return textAt(object, 'metadata', 'annotations', key);
}
