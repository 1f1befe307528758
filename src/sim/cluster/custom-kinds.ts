/** Custom resource kinds, which are served shortly after their CRD is created. */
import { flagAt, listAt, textAt, treeAt, type Tree } from '../machine/tree.ts';
import type { ClusterState } from '../machine/turn.ts';
import { KINDS, type ObjectKind } from './kinds.ts';

/** Delay from creating a CRD until it is established. */
const ESTABLISHED_AFTER_MS = 1_000;

/** Further delay until the API server's cache for the kind is warm. */
const CACHE_WARM_UP_MS = 1_000;

export function isCacheCold(cluster: ClusterState, { apiVersion, plural }: ObjectKind, now: number): boolean {
  const isRequestedKind = (kind: ObjectKind): boolean => kind.apiVersion === apiVersion && kind.plural === plural;
  return !KINDS.some(isRequestedKind) && !servedKinds(cluster, now - CACHE_WARM_UP_MS).some(isRequestedKind);
}

export function servedKinds({ kubernetes }: ClusterState, now: number): readonly ObjectKind[] {
  const custom = Object.values(kubernetes.written).flatMap((object) =>
    textAt(object, 'kind') === 'CustomResourceDefinition' && isEstablished(object, now)
      ? kindsDefinedByCrd(object)
      : [],
  );
  return custom.length === 0 ? KINDS : [...KINDS, ...custom];
}

/** Returns the CRD with its status conditions. */
export function definitionStatus(definition: Tree, now: number): Tree {
  const status = isEstablished(definition, now) ? 'True' : 'False';
  const conditions = [
    { type: 'NamesAccepted', status: 'True', reason: 'NoConflicts', message: 'no conflicts found' },
    { type: 'Established', status, reason: status === 'True' ? 'InitialNamesAccepted' : 'Installing', message: '' },
  ];
  return { ...definition, status: { conditions } };
}

function isEstablished(definition: Tree, now: number): boolean {
  return now - Date.parse(textAt(definition, 'metadata', 'creationTimestamp') ?? '') >= ESTABLISHED_AFTER_MS;
}

function kindsDefinedByCrd(definition: Tree): readonly ObjectKind[] {
  const spec = treeAt(definition, 'spec');
  const group = textAt(spec, 'group') ?? '';
  const plural = textAt(spec, 'names', 'plural') ?? '';
  const kind = textAt(spec, 'names', 'kind') ?? '';

  return listAt(spec, 'versions').flatMap((version) => {
    const name = textAt(version, 'name');
    if (name === undefined || flagAt(version, 'served') === false) return [];
    return [
      { apiVersion: `${group}/${name}`, plural, kind, isNamespaced: textAt(spec, 'scope') !== 'Cluster', short: [] },
    ];
  });
}
