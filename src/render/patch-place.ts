/** Finds the source position of a config value in a user's patch. */
import type { SourcePosition } from '../base/errors.ts';
import type { TalosMinor } from '../catalog/versions.ts';
import type { Patch } from '../spec/model.ts';
import type { TextPosition } from '../talos/documents/finding.ts';
import { positionAt } from '../talos/documents/position.ts';
import { resolveAlias, type YamlNode } from '../talos/yaml/node.ts';
import { parseDocuments } from '../talos/yaml/parse.ts';
import { once } from '../base/once.ts';
import { fieldsOf, isRecord, textField } from '../base/record.ts';
import { configValues } from '../talos/config-values.ts';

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

export function leavesOf(value: unknown): readonly { readonly keys: Path; readonly value: string }[] {
  const entries: readonly (readonly [string | number, unknown])[] | undefined = Array.isArray(value)
    ? [...value.entries()]
    : isRecord(value)
      ? Object.entries(value)
      : undefined;
  return (
    entries?.flatMap(([key, inner]) => leavesOf(inner).map((leaf) => ({ ...leaf, keys: [key, ...leaf.keys] }))) ?? [
      { keys: [], value: String(value) },
    ]
  );
}

/**
 * Returns a lookup of where the patch has a single value of the merged config. Its path there may differ: lists are appended to, and fields
 * of an older form move into documents. Of several equal values, the one whose path ends most alike is taken.
 */
export function createValueLocator(
  patch: Patch,
  minor: TalosMinor,
): (document: PatchedDocument, path: Path, value: string) => SourcePosition | undefined {
  const leaves = once(() =>
    (patch.written === undefined ? (configValues(patch.text) ?? []) : [patch.written.value]).flatMap((whole) => {
      const [kind = 'v1alpha1', name] = ['kind', 'name'].map((key) => textField(fieldsOf(whole), key));
      return leavesOf(whole).map((leaf) => ({ ...leaf, document: { kind, name } }));
    }),
  );
  const roots = once(() => parseDocuments(patch.text, minor));

  return (document, path, value) => {
    const likeness = (leaf: ReturnType<typeof leaves>[number]): number =>
      commonEnding(leaf.keys, path) + Number(document.name !== undefined && leaf.document.name === document.name);
    const [best, second] = leaves()
      .filter((leaf) => leaf.value === value)
      .toSorted((left, right) => likeness(right) - likeness(left));
    if (best === undefined || (second !== undefined && likeness(best) === 0)) return undefined;
    if (patch.written !== undefined) return positionInPatch(patch, best.keys);

    const root = roots().find((one) => matchesDocument(one, best.document));
    return root && positionInPatch(patch, best.keys, positionAt(root, best.keys));
  };
}

/** How many keys are equal at the end of both paths. */
function commonEnding(...paths: readonly Path[]): number {
  const [one = [], other = []] = paths.map((path) => path.filter((step) => typeof step === 'string').toReversed());
  const first = one.findIndex((key, index) => key !== other[index]);
  return first < 0 ? one.length : first;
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
