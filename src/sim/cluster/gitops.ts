/**
 * Simulated Argo CD and Flux. Their objects report as synced 30 seconds after creation, unless the source cannot be fetched. Nothing is read
 * from Git.
 */
import { numberAt, textAt, treeAt, listAt } from '../machine/tree.ts';
import { isDnsAddressServed } from './dns-address.ts';
import { storedObjects } from './manifests.ts';
import type { ClusterSnapshot, KubernetesObject } from './objects.ts';
import { remoteManifests } from './remote-manifests.ts';
import { mayHaveUnknownWorkloads } from '../../catalog/manifest-urls.ts';
import { refusedSince } from './fetch-retries.ts';
import { applicationSetStatus, applicationStatus } from './argocd.ts';

const SYNC_MS = 30_000;
/** A simulator-only annotation on a GitRepository or an Application: the commit that it has fetched. */
const COMMIT = 'simulated/commit';
/** A simulator-only annotation on a HelmRelease: its upgrade fails with this error, and is rolled back. A Kustomization just fails. */
const FAILURE = 'simulated/failure';
const NO_DNS = 'no DNS server answers';

export function withSyncStatus(object: KubernetesObject, snapshot: ClusterSnapshot): KubernetesObject {
  const kind = textAt(object, 'kind') ?? '';
  const isSynced = snapshot.now - Date.parse(textAt(object, 'metadata', 'creationTimestamp') ?? '') >= SYNC_MS;

  // Argo CD and Flux both handle a sync request immediately.
  const { 'argocd.argoproj.io/refresh': _, ...annotations } = treeAt(object, 'metadata', 'annotations');
  const lastHandledReconcileAt = annotations['reconcile.fluxcd.io/requestedAt'];
  if (kind === 'Application' && !hasDns(snapshot)) {
    const conditions = [{ type: 'ComparisonError', message: `lookup argocd-repo-server: ${NO_DNS}` }];
    const status = { sync: { status: 'Unknown' }, health: { status: 'Unknown' }, conditions };
    return { ...object, metadata: { ...object.metadata, annotations }, status };
  }

  if (kind === 'Application')
    return {
      ...object,
      metadata: { ...object.metadata, annotations },
      status: applicationStatus(object, snapshot, {
        commit: commitOf(object),
        isSynced,
        isRefused: refusedSince(object, snapshot.now) !== undefined,
        hasNeverLoggedIn: hasNeverLoggedIn(object, snapshot.now),
      }),
    };

  if (kind === 'ApplicationSet') return { ...object, status: applicationSetStatus(object) };
  if (kind !== 'GitRepository' && kind !== 'Kustomization' && (kind !== 'HelmRelease' || 'status' in object))
    return object;
  if (isNeverSeen(object)) return { ...object, status: { observedGeneration: -1 } };

  return { ...object, status: { lastHandledReconcileAt, ...fluxStatus(object, snapshot, isSynced) } };
}

function fluxStatus(object: KubernetesObject, snapshot: ClusterSnapshot, isSynced: boolean): object {
  const kind = textAt(object, 'kind');
  const observedGeneration = numberAt(object, 'metadata', 'generation') ?? 1;
  const condition = (type: string, status: string, message: string, reason?: string): object => ({
    type,
    status,
    reason,
    message,
    observedGeneration,
  });
  const applyError = textAt(object, 'metadata', 'annotations', FAILURE);
  if (isSynced && applyError !== undefined && kind === 'Kustomization')
    return { observedGeneration, conditions: [condition('Ready', 'False', applyError, 'ReconciliationFailed')] };
  if (isSynced && applyError !== undefined) {
    const release = `${object.metadata.namespace}/${object.metadata.name}`;
    const rollback = `Helm rollback to previous release ${release}.v1 succeeded`;
    const conditions = [
      condition('Stalled', 'True', 'Failed to upgrade after 3 attempt(s)', 'RetriesExceeded'),
      condition('Ready', 'False', rollback, 'RollbackSucceeded'),
      condition('Released', 'False', `Helm upgrade failed for release ${release}: ${applyError}`, 'UpgradeFailed'),
      condition('Remediated', 'True', rollback, 'RollbackSucceeded'),
    ];

    return { observedGeneration, failures: 3, upgradeFailures: 3, conditions };
  }

  // The source keeps its artifact, so its Kustomization stays ready.
  if (refusedSince(object, snapshot.now) !== undefined && !hasNeverLoggedIn(object, snapshot.now)) {
    const refusal = refusalText(object, 'list remote for');
    const conditions = [
      condition('Reconciling', 'True', 'building artifact', 'ProgressingWithRetry'),
      condition('Ready', 'False', refusal, 'GitOperationFailed'),
      condition('FetchFailed', 'True', refusal, 'GitOperationFailed'),
    ];

    return { observedGeneration, artifact: { revision: revisionOf(object) }, conditions };
  }

  const dependency = unreadyDependency(object, snapshot);
  const failure = dependency ?? (kind === 'GitRepository' ? fetchFailure : sourceFailure)(object, snapshot);
  if (isSynced && failure === undefined)
    return {
      observedGeneration,
      ...(kind === 'Kustomization' && { lastAppliedRevision: revisionOf(sourceOf(object, snapshot)) }),
      ...(kind === 'GitRepository' && { artifact: { revision: revisionOf(object) } }),
      conditions: [condition('Ready', 'True', 'in sync')],
    };

  const ready =
    failure === undefined
      ? condition('Ready', 'Unknown', 'in progress')
      : condition('Ready', 'False', failure, dependency && 'DependencyNotReady');

  // Flux reports no observed generation until its first success.
  return { observedGeneration: -1, conditions: [condition('Reconciling', 'True', 'in progress'), ready] };
}

/** Flux writes no status for an object that was created suspended. */
function isNeverSeen(object: KubernetesObject): boolean {
  return treeAt(object, 'spec')['suspend'] === true && numberAt(object, 'metadata', 'generation') === 1;
}

/** Only the object's own namespace is searched. `path` ends a cycle. */
function unreadyDependency(
  object: KubernetesObject,
  snapshot: ClusterSnapshot,
  path: readonly string[] = [],
): string | undefined {
  const names = listAt(object, 'spec', 'dependsOn').map((one) => textAt(one, 'name') ?? '');
  const unready = names.find((name) => {
    const other = findInSameNamespace(snapshot, textAt(object, 'kind') ?? '', object, name);
    if (other === undefined || path.includes(name) || isNeverSeen(other)) return true;
    const hasFailed = textAt(other, 'metadata', 'annotations', FAILURE) !== undefined;
    return hasFailed || unreadyDependency(other, snapshot, [...path, name]) !== undefined;
  });

  return unready && `dependency '${object.metadata.namespace}/${unready}' is not ready`;
}

/** The error from fetching the repository, if any. Hosts under `.invalid` never resolve (RFC 6761). */
function fetchFailure(repository: KubernetesObject, snapshot: ClusterSnapshot): string | undefined {
  const url = textAt(repository, 'spec', 'url') ?? '';
  const secret = findInSameNamespace(snapshot, 'Secret', repository, textAt(repository, 'spec', 'secretRef', 'name'));
  const data = treeAt(secret, 'data');
  const lacking = url.startsWith('ssh://') ? ['identity', 'known_hosts'].find((key) => !(key in data)) : undefined;
  if (lacking !== undefined) return `invalid 'ssh' auth option: '${lacking}' is required`;
  if (!hasDns(snapshot)) return `failed to checkout and determine revision: ${NO_DNS}`;
  if (hasNeverLoggedIn(repository, snapshot.now)) return refusalText(repository, 'clone');

  const branch = textAt(repository, 'spec', 'ref', 'branch') ?? '';
  if (/^(HEAD|refs\/.*|[0-9a-f]{40})$/.test(branch)) return `couldn't find remote ref "refs/heads/${branch}"`;

  const [, host] = /^\w+:\/\/([^/]+\.invalid)(?:[:/]|$)/.exec(url) ?? [];
  return host && `failed to checkout and determine revision: lookup ${host}: no such host`;
}

function hasNeverLoggedIn(source: KubernetesObject, now: number): boolean {
  const createdAt = Date.parse(textAt(source, 'metadata', 'creationTimestamp') ?? '');
  return (refusedSince(source, now) ?? Infinity) - createdAt < SYNC_MS;
}

function refusalText(repository: KubernetesObject, action: string): string {
  const url = textAt(repository, 'spec', 'url') ?? '';
  const why = url.startsWith('ssh://')
    ? 'ssh: handshake failed: ssh: unable to authenticate, attempted methods [none publickey], no supported methods remain'
    : 'authentication required';
  return `failed to checkout and determine revision: unable to ${action} '${url}': ${why}`;
}

function commitOf(source: KubernetesObject | undefined): string {
  return textAt(source, 'metadata', 'annotations', COMMIT) ?? 'simulated';
}

/** flux-operator names a branch by its full ref, and the revision repeats that. */
function revisionOf(repository: KubernetesObject | undefined): string {
  const ref = textAt(repository, 'spec', 'ref', 'name') ?? textAt(repository, 'spec', 'ref', 'branch') ?? 'main';
  return `${ref}@sha1:${commitOf(repository)}`;
}

function sourceOf(kustomization: KubernetesObject, snapshot: ClusterSnapshot): KubernetesObject | undefined {
  const name = textAt(kustomization, 'spec', 'sourceRef', 'name');
  return findInSameNamespace(snapshot, 'GitRepository', kustomization, name);
}

function sourceFailure(kustomization: KubernetesObject, snapshot: ClusterSnapshot): string | undefined {
  const source = sourceOf(kustomization, snapshot);
  if (source === undefined) return undefined;
  return fetchFailure(source, snapshot) === undefined
    ? domainFailure(snapshot)
    : 'Source artifact not found, retrying in 30s';
}

/** Flux's published manifest, which the stand-in replaces, serves its artifacts under cluster.local. */
function domainFailure(snapshot: ClusterSnapshot): string | undefined {
  const config = storedObjects(snapshot, 'ConfigMap').find(({ metadata }) => metadata.name === 'coredns');
  if (textAt(config, 'data', 'Corefile')?.includes('cluster.local') !== false) return undefined;
  const isPublished = storedObjects(snapshot, 'Deployment').some((one) =>
    imageOf(one).endsWith('/kustomize-controller:simulated'),
  );
  return isPublished ? 'lookup source-controller.flux-system.svc.cluster.local.: no such host' : undefined;
}

function hasDns(snapshot: ClusterSnapshot): boolean {
  const workloads = ['Deployment', 'DaemonSet'].flatMap((kind) => storedObjects(snapshot, kind));
  const hasServer = workloads.some((one) =>
    /core-?dns|kube-dns/.test(`${one.metadata.name} ${one.metadata.labels?.['k8s-app']} ${imageOf(one)}`),
  );
  return (hasServer && isDnsAddressServed(snapshot)) || remoteManifests(snapshot.world).some(mayHaveUnknownWorkloads);
}

function imageOf(workload: KubernetesObject): string {
  return textAt(listAt(workload, 'spec', 'template', 'spec', 'containers')[0], 'image') ?? '';
}

function findInSameNamespace(
  snapshot: ClusterSnapshot,
  kind: string,
  sibling: KubernetesObject,
  name = '',
): KubernetesObject | undefined {
  return storedObjects(snapshot, kind).find(
    ({ metadata }) => metadata.name === name && metadata.namespace === sibling.metadata.namespace,
  );
}
