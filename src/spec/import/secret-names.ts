/** Moves the certificate names that a variable has filled from the key `certSANs`, which takes no reference, into patches. */
import { stringify } from 'yaml';
import { textAt, textsAt } from '../../talos/effective/accessors.ts';
import type { DraftNode, DraftPatch, SpecDraft } from './draft.ts';
import type { MachineConfig } from './machine-configs.ts';
import type { KnownVariables } from './secret-variables.ts';

export function withSecretNamesInPatches(
  draft: SpecDraft,
  configs: ReadonlyMap<string, MachineConfig>,
  { variableValues = [], isRecordUnread = false }: Pick<KnownVariables, 'variableValues' | 'isRecordUnread'>,
): SpecDraft {
  const isSecret = (name: string): boolean => isRecordUnread || variableValues.some((value) => name.includes(value));

  const moveNames = (node: DraftNode): DraftNode => {
    const names = textsAt(node.values, 'certSANs');
    const secretNames = names.filter(isSecret);
    if (secretNames.length === 0) return node;

    const { certSANs: _, ...otherValues } = node.values;
    const publicNames = names.filter((name) => !isSecret(name));
    const documents = configs.get(node.name)?.documents ?? [];

    return {
      ...node,
      values: publicNames.length === 0 ? otherValues : { ...node.values, certSANs: publicNames },
      patches: [...node.patches, ...documents.flatMap(({ value }) => patchesWith(secretNames, value))],
    };
  };

  return { ...draft, nodes: draft.nodes.map(moveNames) };
}

/** One patch for each field of the document that has some of these names. */
function patchesWith(names: readonly string[], document: unknown): readonly DraftPatch[] {
  const namesAt = (...path: readonly string[]): readonly string[] =>
    textsAt(document, ...path).filter((name) => names.includes(name));

  const ofMachine = namesAt('machine', 'certSANs');
  const ofOldServer = namesAt('cluster', 'apiServer', 'certSANs');
  const ofServer = namesAt('certExtraSANs');
  const identity = { apiVersion: textAt(document, 'apiVersion'), kind: textAt(document, 'kind') };

  const patches = [
    ...(ofMachine.length > 0 ? [{ machine: { certSANs: ofMachine } }] : []),
    ...(ofOldServer.length > 0 ? [{ cluster: { apiServer: { certSANs: ofOldServer } } }] : []),
    ...(ofServer.length > 0 ? [{ ...identity, certExtraSANs: ofServer }] : []),
  ];

  return patches.map((patch) => ({ text: stringify(patch), isForeign: true }));
}
