/** Assigns patch files found next to machine configs to machines by file name, unless the configs already include them. */
import type { DraftNode, DraftPatch, SpecDraft } from './draft.ts';
import type { ImportNote } from './note.ts';

export interface PatchFile {
  /** The path to write in the cluster file. */
  readonly path: string;
  readonly name: string;
  readonly text: string;
}

/**
 * Assigns each patch file by its name (`all`, `cp`, `work` or a node name). `changes` returns whether a patch would still change a node's
 * config.
 */
export function withPatchFiles(
  made: SpecDraft,
  files: readonly PatchFile[],
  changes: (node: string, text: string) => boolean,
): { readonly draft: SpecDraft; readonly notes: readonly ImportNote[] } {
  let draft = made;
  const notes: ImportNote[] = [];

  for (const file of files) {
    const target = targetOf(file.name, draft);
    const targetNodes = draft.nodes.filter((node) => target === 'all' || node.role === target || node.name === target);
    const isAlreadyApplied = (targetNodes.length > 0 ? targetNodes : draft.nodes).every(
      ({ name }) => !changes(name, file.text),
    );
    if (targetNodes.length === 0 || isAlreadyApplied) {
      const reason = isAlreadyApplied
        ? 'its settings are already in the configs'
        : 'its name does not say which machines it is for: add it as "@PATH" to the right `patches:` list';
      notes.push({ kind: isAlreadyApplied ? 'check' : 'lost', place: file.name, what: 'a patch', reason });
      continue;
    }

    const patch: DraftPatch = { text: file.text, reference: `@${file.path}` };
    const withPatch = (node: DraftNode): DraftNode =>
      node.name === target
        ? { ...node, patches: [...node.patches, patch] }
        : { ...node, sharedPatches: [...node.sharedPatches, patch] };
    draft =
      target === 'all'
        ? { ...draft, patches: [...draft.patches, patch] }
        : { ...draft, nodes: draft.nodes.map((node) => (targetNodes.includes(node) ? withPatch(node) : node)) };
  }

  return { draft, notes };
}

function targetOf(name: string, { nodes }: SpecDraft): string | undefined {
  const base = name
    .slice(name.lastIndexOf('/') + 1)
    .replace(/\.ya?ml$/, '')
    .toLowerCase();
  const node = nodes.find(
    (candidate) => base === candidate.name || base === `patch-${candidate.name}` || base === `${candidate.name}-patch`,
  );
  if (node !== undefined) return node.name;

  const words = base.split(/[^a-z0-9]+/);
  const has = (...some: readonly string[]): boolean => words.some((word) => some.includes(word));
  if (has('cp', 'controlplane', 'controlplanes', 'control', 'master', 'masters')) return 'controlplane';
  if (has('work', 'worker', 'workers')) return 'worker';

  return has('all', 'common', 'global', 'cluster') ? 'all' : undefined;
}
