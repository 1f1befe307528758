/**
 * Simulated Argo CD and Flux. Their objects report as synced 30 seconds after creation, unless Flux cannot fetch the source. Nothing is read
 * from Git.
 */
import { numberAt, textAt, treeAt } from '../machine/tree.ts';
import { storedObjects } from './manifests.ts';
import type { ClusterSnapshot, KubernetesObject } from './objects.ts';

const SYNC_MS = 30_000;

export function withSyncStatus(object: KubernetesObject, snapshot: ClusterSnapshot): KubernetesObject {
  const kind = textAt(object, 'kind') ?? '';
  const isSynced = snapshot.now - Date.parse(textAt(object, 'metadata', 'creationTimestamp') ?? '') >= SYNC_MS;
  // Argo CD and Flux both handle a sync request immediately.
  const { 'argocd.argoproj.io/refresh': _, ...annotations } = treeAt(object, 'metadata', 'annotations');
  const lastHandledReconcileAt = annotations['reconcile.fluxcd.io/requestedAt'];
  if (kind === 'Application')
    return {
      ...object,
      metadata: { ...object.metadata, annotations },
      status: isSynced
        ? { sync: { status: 'Synced' }, health: { status: 'Healthy' } }
        : { sync: { status: 'OutOfSync' }, health: { status: 'Missing' } },
    };
  if (kind !== 'GitRepository' && kind !== 'Kustomization') return object;
  const observedGeneration = numberAt(object, 'metadata', 'generation') ?? 1;
  const condition = (type: string, status: string, message: string): object => ({
    type,
    status,
    message,
    observedGeneration,
  });
  const failure = kind === 'GitRepository' ? fetchFailure(object, snapshot) : sourceFailure(object, snapshot);
  if (isSynced && failure === undefined)
    return {
      ...object,
      status: { observedGeneration, lastHandledReconcileAt, conditions: [condition('Ready', 'True', 'in sync')] },
    };
  const ready = condition('Ready', failure === undefined ? 'Unknown' : 'False', failure ?? 'in progress');
  // Flux reports no observed generation until its first success.
  return {
    ...object,
    status: {
      observedGeneration: -1,
      lastHandledReconcileAt,
      conditions: [condition('Reconciling', 'True', 'in progress'), ready],
    },
  };
}

/** The error from fetching the repository, if any. Hosts under `.invalid` never resolve (RFC 6761). */
function fetchFailure(repository: KubernetesObject, snapshot: ClusterSnapshot): string | undefined {
  const url = textAt(repository, 'spec', 'url') ?? '';
  const secret = findInSameNamespace(snapshot, 'Secret', repository, textAt(repository, 'spec', 'secretRef', 'name'));
  const data = treeAt(secret, 'data');
  const lacking = url.startsWith('ssh://') ? ['identity', 'known_hosts'].find((key) => !(key in data)) : undefined;
  if (lacking !== undefined) return `invalid 'ssh' auth option: '${lacking}' is required`;
  const [, host] = /^\w+:\/\/([^/]+\.invalid)(?:[:/]|$)/.exec(url) ?? [];
  return host && `failed to checkout and determine revision: lookup ${host}: no such host`;
}

function sourceFailure(kustomization: KubernetesObject, snapshot: ClusterSnapshot): string | undefined {
  const source = findInSameNamespace(
    snapshot,
    'GitRepository',
    kustomization,
    textAt(kustomization, 'spec', 'sourceRef', 'name'),
  );
  return source && fetchFailure(source, snapshot) && 'Source artifact not found, retrying in 30s';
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
