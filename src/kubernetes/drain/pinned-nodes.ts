/** Reads the Node names to which a pod's spec restricts it. */
import type { Fields } from '../../base/record.ts';
import { map, objects, text } from '../objects.ts';
import type { LiveObject } from '../port.ts';

const HOSTNAME = 'kubernetes.io/hostname';

/** Undefined if the pod may run on a Node of any name. */
export function pinnedNodes(pod: LiveObject, controllerKind: string | undefined): readonly string[] | undefined {
  const spec = map(pod, 'spec');
  const selected = text(map(spec, 'nodeSelector'), HOSTNAME);
  if (selected !== undefined) return [selected];

  // A DaemonSet gives each of its pods an affinity to one Node, and makes a new pod for a new Node.
  if (controllerKind === 'DaemonSet') return undefined;

  const nodeName = text(spec, 'nodeName');
  const hasTemplate = controllerKind === 'ReplicaSet' || controllerKind === 'StatefulSet';
  if (nodeName !== undefined && hasTemplate && wasCreatedWithNodeName(pod)) return [nodeName];

  const required = map(map(map(spec, 'affinity'), 'nodeAffinity'), 'requiredDuringSchedulingIgnoredDuringExecution');
  const alternatives = objects(required['nodeSelectorTerms']).map(namesInTerm);
  return alternatives.length > 0 && alternatives.every((names) => names.length > 0) ? alternatives.flat() : undefined;
}

/** A name that the scheduler has set belongs to no field manager. */
function wasCreatedWithNodeName({ metadata }: LiveObject): boolean {
  return objects(metadata['managedFields']).some((entry) => 'f:nodeName' in map(map(entry, 'fieldsV1'), 'f:spec'));
}

function namesInTerm(term: Fields): readonly string[] {
  const values = [...objects(term['matchExpressions']), ...objects(term['matchFields'])].find(
    ({ key, operator }) => operator === 'In' && (key === HOSTNAME || key === 'metadata.name'),
  )?.['values'];
  return Array.isArray(values) ? values.map(String) : [];
}
