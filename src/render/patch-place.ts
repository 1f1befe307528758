/** Finds the source position of a config value in a user's patch. */
import type { SourcePosition } from '../base/errors.ts';
import type { TalosMinor } from '../catalog/versions.ts';
import type { Patch } from '../spec/model.ts';
import type { TextPosition } from '../talos/documents/finding.ts';
import { positionAt } from '../talos/documents/position.ts';
import { resolveAlias, type YamlNode } from '../talos/yaml/node.ts';
import { parseDocuments } from '../talos/yaml/parse.ts';

type Path = readonly (string | number)[];

export interface PatchedDocument {
  /** The document's kind, or `v1alpha1` for the legacy document, which has no `kind` field. */
  readonly kind: string;
  readonly name?: string;
}

/** Locates the value by path for inline YAML in the cluster file, and by line for a text or file patch. */
export function positionInPatch(
  { origin: { where }, written }: Patch,
  path: Path,
  position?: TextPosition,
): SourcePosition | undefined {
  if (written !== undefined) return written.place(path) ?? where;
  if (where === undefined || position === undefined) return where;
  const { line, column } = position;
  return { file: where.file, line: where.line + line - 1, column: where.column + column - 1 };
}

/** Returns a position lookup that parses the patch once, on first use. */
export function createPatchLocator(
  patch: Patch,
  minor: TalosMinor,
): (document: PatchedDocument, path: Path) => SourcePosition | undefined {
  let roots: readonly YamlNode[] | undefined;
  return (document, path) => {
    // Cut the path at the first list index, because indices refer to the merged config and not to the patch.
    const list = path.findIndex((step) => typeof step === 'number');
    const keys = list < 0 ? path : path.slice(0, list);
    if (patch.written !== undefined) return positionInPatch(patch, keys);
    roots ??= parseDocuments(patch.text, minor);
    const root = roots.find((one) => matchesDocument(one, document));
    return positionInPatch(patch, keys, root === undefined ? undefined : positionAt(root, keys));
  };
}

function matchesDocument(root: YamlNode, { kind, name }: PatchedDocument): boolean {
  const target = resolveAlias(root);
  if (target.kind !== 'map') return false;
  const scalarAt = (fieldName: string): string | undefined => {
    const value = target.entries.find(({ key }) => key.kind === 'scalar' && key.text === fieldName)?.value;
    return value?.kind === 'scalar' ? value.text : undefined;
  };
  return (scalarAt('kind') ?? 'v1alpha1') === kind && scalarAt('name') === name;
}
