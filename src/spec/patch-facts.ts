/**
 * Parses a node's patches into plain documents with source positions, for lint and the effective network. Invalid YAML is reported. Applying
 * patches is done in `talos/`.
 */
import { LineCounter } from 'yaml';
import type { SourcePosition } from '../base/errors.ts';
import { describeYamlError, type Mistake } from '../base/yaml-mistakes.ts';
import { plainYaml, readYamlDocuments } from '../base/yaml-text.ts';
import { findLostValue } from '../base/yaml-lost-values.ts';
import { isRecord, mapAt, valueAt } from '../talos/effective/accessors.ts';
import type { NodeSpec, Patch, WrittenPatch } from './model.ts';
import { offsetIn } from './parse-tree.ts';
import type { Path } from './tree.ts';

export { isRecord, listAt, mapAt, textsAt, valueAt } from '../talos/effective/accessors.ts';

export interface PatchDocument {
  /** The document's kind; `v1alpha1` for Talos' first document, which has none. */
  readonly kind: string;
  /** The document's `name`, if it has one. */
  readonly name?: string;
  readonly value: Readonly<Record<string, unknown>>;
  readonly patch: Patch;
  /** The source position of the value at a path, or of its nearest existing parent. */
  place(path: Path): SourcePosition | undefined;
}

export interface PatchFacts {
  readonly documents: readonly PatchDocument[];
  /** Patches that cannot be read. */
  readonly broken: readonly BrokenPatch[];
}

export interface BrokenPatch {
  readonly patch: Patch;
  readonly why: string;
  readonly hint: string;
  readonly where?: SourcePosition;
}

/** A reader that parses each patch once, however many nodes a cluster or class patch reaches. */
export function createPatchReader(): (node: NodeSpec) => PatchFacts {
  const known = new Map<string, PatchFacts>();
  return (node) => {
    const read = node.patches.map((patch) => {
      const { where } = patch.origin;
      // Patches that Ichor adds or fills in share the position of a written one, so the text is a part of the key.
      const key = `${where?.file}\0${where?.line}\0${where?.column}\0${patch.text}`;
      const facts = known.get(key) ?? factsOf(patch);
      known.set(key, facts);
      return facts;
    });
    return { documents: read.flatMap(({ documents }) => documents), broken: read.flatMap(({ broken }) => broken) };
  };
}

export function factsOf(patch: Patch): PatchFacts {
  const documents: PatchDocument[] = [];
  const broken: BrokenPatch[] = [];
  if (patch.written !== undefined) {
    const found = documentOf(patch, patch.written);
    return { documents: found === undefined ? [] : [found], broken };
  }

  const lines = new LineCounter();
  for (const document of readYamlDocuments(patch.text, { lineCounter: lines, prettyErrors: false, merge: true })) {
    const [error] = document.errors;
    const mistake = error === undefined ? findLostValue(patch.text, document) : describeYamlError(patch.text, error);
    if (mistake !== undefined) {
      broken.push(brokenPatch(patch, mistake));
      continue;
    }

    const found = documentOf(patch, {
      value: plainYaml(document),
      place: (path) => placeIn(patch, lines, offsetIn(document.contents, path)),
    });
    if (found !== undefined) documents.push(found);
  }

  return { documents, broken };
}

function brokenPatch(patch: Patch, { message, hint, line, column }: Mistake): BrokenPatch {
  const start = patch.origin.where;
  if (start === undefined) return { patch, why: message, hint };

  return {
    patch,
    why: message,
    hint,
    where: { ...start, line: start.line + line - 1, column: start.column + column - 1 },
  };
}

function documentOf(patch: Patch, { value, place }: WrittenPatch): PatchDocument | undefined {
  if (Array.isArray(value)) return { kind: 'v1alpha1', value: fromOperations(value), patch, place: () => place([]) };
  if (!isRecord(value)) return undefined;

  const { kind, name } = value;
  return {
    kind: typeof kind === 'string' ? kind : 'v1alpha1',
    name: typeof name === 'string' ? name : undefined,
    value,
    patch,
    place,
  };
}

/** Maps an offset in a patch to its source position. The patch was dedented as a block, so all lines have the same column shift. */
function placeIn(patch: Patch, lines: LineCounter, offset: number): SourcePosition | undefined {
  const start = patch.origin.where;
  if (start === undefined) return undefined;
  const { line, col } = lines.linePos(offset);
  return { file: start.file, line: start.line + Math.max(line, 1) - 1, column: start.column + Math.max(col, 1) - 1 };
}

/** Converts a JSON6902 patch's `add` and `replace` operations to nested maps. The result is good enough for lint, but not for applying. */
function fromOperations(operations: readonly unknown[]): Readonly<Record<string, unknown>> {
  const root: Record<string, unknown> = {};
  for (const operation of operations) {
    const path = valueAt(operation, 'path');
    const op = valueAt(operation, 'op');
    if (typeof path !== 'string' || (op !== 'add' && op !== 'replace')) continue;

    place(
      root,
      path
        .split('/')
        .slice(1)
        .map((part) => part.replaceAll('~1', '/').replaceAll('~0', '~')),
      valueAt(operation, 'value'),
    );
  }

  return root;
}

function place(root: Record<string, unknown>, path: readonly string[], value: unknown): void {
  const [key, ...rest] = path;
  if (key === undefined) return;
  if (rest.length === 0) {
    root[key] = value;
    return;
  }

  if (rest.length === 1 && /^(-|\d+)$/.test(rest[0] ?? '')) {
    const list = root[key];
    root[key] = [...(Array.isArray(list) ? list : []), value];
    return;
  }

  const child: Record<string, unknown> = { ...mapAt(root, key) };
  place(child, rest, value);
  root[key] = child;
}
