/** Builds the import notes on manual steps that future nodes, future installs or special hardware will need. */
import { valueAt } from '../patch-facts.ts';
import { jsonText, type SpecDraft } from './draft.ts';
import type { FactoredSpec } from './factored.ts';
import type { ImportNote } from './note.ts';
import { textList } from './plain-yaml.ts';

export function manualStepNotes(draft: SpecDraft, spec: FactoredSpec): readonly ImportNote[] {
  return [...unsharedPatchNotes(spec), ...unsharedLinkNotes(spec), ...gpuNotes(draft), ...literalNotes(draft)];
}

function reviewNote(place: string, what: string, reason: string): ImportNote {
  return { kind: 'check', place, what, reason };
}

function unsharedPatchNotes({ nodes, classes }: FactoredSpec): readonly ImportNote[] {
  const holders = [...nodes, ...classes.filter(({ values }) => 'extends' in values)];
  const files = new Set(holders.flatMap(({ patches }) => patches.flatMap(({ sharedFile }) => sharedFile ?? [])));
  const reason = 'these settings are repeated under each node that uses them. A new node needs its own copy';
  return [...files].map((file) => reviewNote(file, 'node-specific settings', reason));
}

function unsharedLinkNotes({ nodes }: FactoredSpec): readonly ImportNote[] {
  return nodes
    .filter(({ values }) => 'links' in values)
    .map(({ name }) =>
      reviewNote(
        name,
        '`links`',
        'these links are not defined in a node class, so you will need to repeat them for each new node',
      ),
    );
}

/** Suggests `features.nvidia` for GPU nodes. The kernel module reveals a GPU even if the image is known only by its schematic id. */
function gpuNotes({ nodes, patches: common }: SpecDraft): readonly ImportNote[] {
  const reason =
    'add `features: { nvidia: {} }` with your `branch` and `driver`, so that `ichor status` checks the GPU. It replaces the NVIDIA extensions and modules';
  return nodes
    .filter(
      ({ values, sharedPatches, patches }) =>
        jsonText(valueAt(values, 'image', 'extensions')).includes('nvidia') ||
        [...common, ...sharedPatches, ...patches].some(({ text }) => /name: ["']?nvidia_uvm/.test(text)),
    )
    .map(({ name }) => reviewNote(name, 'an NVIDIA driver without `features.nvidia`', reason));
}

function literalNotes({ values }: SpecDraft): readonly ImportNote[] {
  const texts = textList(values['literal']);
  const reason =
    'the old configs contain these strings literally, so the nodes get them unchanged. If any of them is a placeholder, move it to `variables`';
  return texts.length === 0 ? [] : [reviewNote('literal', texts.join(', '), reason)];
}
