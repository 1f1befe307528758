/** Moves long patches, such as a rendered chart, out of an imported cluster file into files beside it. */
import type { DraftPatch } from './draft.ts';
import type { FactoredSpec } from './factored.ts';

export function isLong(text: string): boolean {
  return text.length > 8_000;
}

/** `files` maps each new path to its text. Paths never collide with an existing file that has different content. */
export function withPatchesInFiles(
  spec: FactoredSpec,
  readFile: (path: string) => string | undefined,
): { readonly spec: FactoredSpec; readonly files: ReadonlyMap<string, string> } {
  const files = new Map<string, string>();
  const pathFor = (text: string): string => {
    const name = /inlineManifest/i.test(text) ? 'inline-manifests' : 'imported';
    for (let count = 1; ; count += 1) {
      const path = `${name}${count === 1 ? '' : `-${count}`}.patch.yaml`;
      if ((files.get(path) ?? readFile(path) ?? text) === text) return path;
    }
  };
  const moved = <Holder extends { readonly patches: readonly DraftPatch[] }>(holder: Holder): Holder => ({
    ...holder,
    patches: holder.patches.map((patch) => {
      // Keep multi-document text inline: a file counts as one patch, and Talos allows each document only once per patch.
      if (patch.reference !== undefined || !isLong(patch.text) || /\n---/.test(patch.text)) return patch;
      const path = pathFor(patch.text);
      files.set(path, patch.text);
      return { ...patch, reference: `@${path}` };
    }),
  });

  return { spec: { ...moved(spec), classes: spec.classes.map(moved), nodes: spec.nodes.map(moved) }, files };
}
