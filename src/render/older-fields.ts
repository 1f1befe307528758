/**
 * Words the errors of a v1alpha1 field that has no place in the documents of Talos 1.14. Such a field keeps its whole section from being
 * migrated, and Talos then objects to a document that the user never wrote.
 */
import type { NodeSpec } from '../spec/model.ts';
import { createPatchReader, valueAt } from '../spec/patch-facts.ts';
import type { ConfigFinding } from '../talos/documents/finding.ts';

interface OlderField {
  /** The first two keys are its section. */
  readonly path: readonly string[];
  readonly isUsed: (value: unknown) => boolean;
  readonly hint: string;
  /** The fields outside the section that Talos demands only because the section is there. */
  readonly demands?: readonly string[];
}

const WITHOUT_EQUIVALENT: readonly OlderField[] = [
  {
    path: ['machine', 'install', 'extraKernelArgs'],
    isUsed: (value) => Array.isArray(value) && value.length > 0,
    hint: 'Move the arguments to `image: {kernelArgs: […]}`, and remove this field and `grubUseUKICmdline` from the patch.',
  },
  {
    path: ['machine', 'install', 'legacyBIOSSupport'],
    isUsed: (value) => value === true,
    hint: 'Remove it from the patch. A machine whose BIOS needs it may not boot after a reinstall.',
  },
  {
    path: ['cluster', 'discovery', 'registries', 'kubernetes', 'disabled'],
    isUsed: (value) => value === false,
    hint: 'Remove `registries.kubernetes` from the patch. The nodes then find each other through the discovery service.',
    demands: ['cluster.id', 'cluster.secret'],
  },
];

/** Replaces all errors about the section of such a field with one error about the field. */
export function inOlderFields(errors: readonly ConfigFinding[], node: NodeSpec): readonly ConfigFinding[] {
  if (errors.every(({ clash }) => clash === undefined)) return errors;

  const patches = createPatchReader()(node).documents.filter(({ kind }) => kind === 'v1alpha1');
  const isIn = (path: ConfigFinding['clash'], field: OlderField): boolean =>
    path?.[0] === field.path[0] && path?.[1] === field.path[1];
  const found = WITHOUT_EQUIVALENT.flatMap((field) => {
    const conflict = errors.find(({ clash }) => isIn(clash, field));
    const isWritten = patches.some(({ value }) => field.isUsed(valueAt(value, ...field.path)));
    return conflict !== undefined && isWritten ? { field, conflict } : [];
  });
  const isReplaced = ({ document, path, clash }: ConfigFinding): boolean =>
    found.some(
      ({ field }) =>
        isIn(clash, field) ||
        (document?.kind === 'v1alpha1' && (isIn(path, field) || field.demands?.includes(path.join('.')) === true)),
    );

  return [
    ...found.map(({ field, conflict }) => errorAbout(field, conflict)),
    ...errors.filter((one) => !isReplaced(one)),
  ];
}

function errorAbout({ path, hint }: OlderField, { clash: _clash, ...conflict }: ConfigFinding): ConfigFinding {
  return {
    ...conflict,
    document: { kind: 'v1alpha1', name: '' },
    path,
    message:
      'Talos 1.14 has no equivalent, so a new machine refuses this config. Nodes that were upgraded to 1.14 with it keep running',
    hint,
  };
}
