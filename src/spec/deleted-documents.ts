/** Finds the documents that the user's patches delete. */
import { fieldsOf, textField } from '../base/record.ts';
import type { NodeSpec } from './model.ts';
import { configValues } from '../talos/config-values.ts';
import { patchedValues } from './patched.ts';
import { memoizeByObject } from '../base/once.ts';

/** True if any patch deletes a document or a field. */
export function deletesAnything({ patches }: Pick<NodeSpec, 'patches'>): boolean {
  return hasDeletion(patches);
}

/** Rendering asks for each of a node's patches. */
const hasDeletion = memoizeByObject((patches: NodeSpec['patches']) =>
  patchedValues({ patches }).some(({ keys, text }) => keys.at(-1) === '$patch' && text === 'delete'),
);

/** The deleted document kinds, except any that a later patch adds again. */
export function deletedKinds(node: Pick<NodeSpec, 'patches'>): readonly string[] {
  return deletesAnything(node) ? kindsDeletedBy(node.patches) : [];
}

const kindsDeletedBy = memoizeByObject((patches: NodeSpec['patches']): readonly string[] => {
  const documents = patches.flatMap(({ text }) => configValues(text) ?? []).map(fieldsOf);
  const isDeleted = new Map(
    documents.map((document) => [textField(document, 'kind'), document['$patch'] === 'delete']),
  );
  return [...isDeleted].flatMap(([kind, is]) => (is ? (kind ?? []) : []));
});

/** True if the kubelet's settings belong under `machine.kubelet` on every Talos, because its document is deleted. */
export function hasKubeletFields(node: Pick<NodeSpec, 'patches'>): boolean {
  return deletedKinds(node).includes('KubeletConfig');
}
