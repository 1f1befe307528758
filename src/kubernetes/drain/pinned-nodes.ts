/** Reads the Node names to which a pod's spec restricts it. */
import type { Pod } from '../kinds/pods.ts';

const HOSTNAME = 'kubernetes.io/hostname';

/** Undefined if the pod may run on a Node of any name. */
export function pinnedNodes(
  { metadata, spec }: Pod,
  controllerKind: string | undefined,
): readonly string[] | undefined {
  const selected = spec.nodeSelector[HOSTNAME];
  if (selected !== undefined) return [selected];

  // A DaemonSet gives each of its pods an affinity to one Node, and makes a new pod for a new Node.
  if (controllerKind === 'DaemonSet') return undefined;

  // A name that the scheduler has set belongs to no field manager.
  const hasTemplate = controllerKind === 'ReplicaSet' || controllerKind === 'StatefulSet';
  const isWritten = metadata.managedFields.some(({ fieldsV1 }) => fieldsV1['f:spec']?.['f:nodeName'] !== undefined);
  if (spec.nodeName !== undefined && hasTemplate && isWritten) return [spec.nodeName];

  const terms = spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms;
  const alternatives = terms.map(
    ({ matchExpressions, matchFields }) => [...matchExpressions, ...matchFields].find(isByName)?.values ?? [],
  );

  return alternatives.length > 0 && alternatives.every((names) => names.length > 0) ? alternatives.flat() : undefined;
}

function isByName({ key, operator }: { readonly key: string; readonly operator: string }): boolean {
  return operator === 'In' && (key === HOSTNAME || key === 'metadata.name');
}
