/**
 * Strategic merge (`configpatcher.StrategicMerge`): patch documents are matched by apiVersion, kind and name, then merged, appended or
 * deleted.
 */
import { isAtLeastMinor } from '../../catalog/version.ts';
import { assemble } from '../values/assemble.ts';
import type { ConfigDocument, TypedDocument, UnknownDocument } from '../values/document.ts';
import { withValue } from '../values/document.ts';
import type { ReadContext } from '../values/read.ts';
import type { MapEntry, MapNode } from '../yaml/node.ts';
import { deleteFromStruct } from './delete-path.ts';
import type { DeleteSelector } from './find-deletes.ts';
import type { PatchPart } from './load-patch.ts';
import { rootPosition } from './merge-place.ts';
import type { MergeContext } from './merge-place.ts';
import { mergeStruct } from './merge.ts';
import { atStage, PatchRefused } from './refusal.ts';

/** Before 1.14, an unmatched delete stays in the document list. */
export type PatchedDocument = ConfigDocument | DeleteSelector;

export interface StrategicContext extends ReadContext {
  readonly merging: MergeContext;
}

/** Merges a patch's documents and deletions into the config. The caller checks afterwards that the resulting documents may coexist. */
export function mergeParts(
  documents: readonly PatchedDocument[],
  parts: readonly PatchPart[],
  context: StrategicContext,
): readonly PatchedDocument[] {
  const merged = [...documents];
  // Before 1.14, later parts of the patch do not find documents that the patch itself has appended.
  const findable = parts.length > 1 ? new Set(merged) : undefined;

  for (const part of parts) {
    // Use the last match: before 1.14, an unmatched delete may precede the document.
    const at = merged.findLastIndex((document) => isSame(document, part) && (findable?.has(document) ?? true));
    const existing = merged[at];
    if (existing === undefined) append(merged, findable, part, context);
    else applyTo({ merged, findable, at }, existing, part, context);
  }

  return merged;
}

/** Kinds without a name are distinguished by kind alone. */
function idOf(part: PatchPart): string {
  const apiVersion = part.documentKind === 'v1alpha1' ? '' : part.apiVersion;
  return `${apiVersion}/${part.documentKind}/${part.name}`;
}

export function isSame(left: PatchPart, right: PatchPart): boolean {
  return (
    left.documentKind === right.documentKind &&
    left.name === right.name &&
    (left.documentKind === 'v1alpha1' || left.apiVersion === right.apiVersion)
  );
}

interface MergeSlot {
  readonly merged: PatchedDocument[];
  /** The documents that later patch parts can match. Undefined for a single-part patch. */
  readonly findable: Set<PatchedDocument> | undefined;
  readonly at: number;
}

function append(
  merged: PatchedDocument[],
  findable: Set<PatchedDocument> | undefined,
  part: PatchPart,
  context: StrategicContext,
): void {
  const isTalos114OrLater = isAtLeastMinor(context.minor, '1.14');
  if (part.kind === 'selector' && isTalos114OrLater) return;
  merged.push(part);
  if (isTalos114OrLater) findable?.add(part);
}

function applyTo(slot: MergeSlot, existing: PatchedDocument, part: PatchPart, context: StrategicContext): void {
  if (part.kind === 'selector') {
    const kept = existing.kind === 'selector' ? undefined : applyDelete(existing, part, context);
    if (existing.kind === 'selector' && part.path.length > 0) throw nothingToDelete(part);
    replaceAt(slot, existing, kept);
    return;
  }

  if (existing.kind === 'selector') {
    throw new PatchRefused('apply', `${idOf(part)}: Talos cannot merge into a document whose delete found nothing`);
  }

  replaceAt(slot, existing, mergedDocument(existing, part, context));
}

function replaceAt(
  { at, findable, merged }: MergeSlot,
  before: PatchedDocument,
  after: PatchedDocument | undefined,
): void {
  findable?.delete(before);
  if (after === undefined) {
    merged.splice(at, 1);
    return;
  }

  findable?.add(after);
  merged[at] = after;
}

function mergedDocument(left: ConfigDocument, right: ConfigDocument, context: StrategicContext): ConfigDocument {
  if (left.kind === 'typed' && right.kind === 'typed') {
    const merged = mergeStruct(left.shape, left.value, right.value, rootPosition(context.merging, pathRoot(left)));
    return merged === left.value ? left : withValue(left, merged);
  }
  return left.kind === 'unknown' && right.kind === 'unknown'
    ? { ...left, node: mergedNodes(left.node, right.node) }
    : right;
}

/** Paths in messages start with the document's kind and name, except for v1alpha1. */
function pathRoot(document: TypedDocument): readonly string[] {
  if (document.documentKind === 'v1alpha1') return [];
  return [document.name === '' ? document.documentKind : `${document.documentKind} ${document.name}`];
}

/** Merges documents of a kind that Ichor does not know: maps merge by key, and everything else is replaced. */
function mergedNodes(left: MapNode, right: MapNode): MapNode {
  const entries: MapEntry[] = [...left.entries];
  for (const entry of right.entries) {
    const at = entries.findIndex(
      (other) => other.key.kind === 'scalar' && entry.key.kind === 'scalar' && other.key.text === entry.key.text,
    );
    const before = entries[at];

    if (before === undefined) entries.push(entry);
    else if (before.value.kind === 'map' && entry.value.kind === 'map')
      entries[at] = { key: before.key, value: mergedNodes(before.value, entry.value) };
    else entries[at] = entry;
  }

  return { ...left, entries };
}

/** Applies a `$patch: delete`. Returns undefined if the whole document is deleted. */
function applyDelete(
  document: ConfigDocument,
  selector: DeleteSelector,
  context: StrategicContext,
): ConfigDocument | undefined {
  if (selector.path.length === 0) return undefined;
  const target = { path: selector.path, whole: selector.path.join('.'), key: selector.key, value: selector.value };
  if (document.kind === 'typed')
    return withValue(document, deleteFromStruct(document.shape, document.value, target, context));
  return deleteFromUnknownDocument(document, selector);
}

function deleteFromUnknownDocument(document: UnknownDocument, selector: DeleteSelector): UnknownDocument {
  return { ...document, node: withoutPath(document.node, selector.path, selector) };
}

function withoutPath(node: MapNode, path: readonly string[], selector: DeleteSelector): MapNode {
  const [step, ...rest] = path;
  const at = node.entries.findIndex(({ key }) => key.kind === 'scalar' && key.text === step);
  const entry = node.entries[at];
  if (entry === undefined) throw nothingToDelete(selector);
  if (rest.length === 0) return { ...node, entries: node.entries.toSpliced(at, 1) };
  if (entry.value.kind !== 'map') throw nothingToDelete(selector);

  return {
    ...node,
    entries: node.entries.with(at, { key: entry.key, value: withoutPath(entry.value, rest, selector) }),
  };
}

/** Orders the documents, and rejects invalid combinations. */
export function assembleDocuments(
  documents: readonly PatchedDocument[],
  context: StrategicContext,
): readonly PatchedDocument[] {
  const real = documents.filter((document) => document.kind !== 'selector');
  const inOrder = atStage('apply', 'the patched config', () => assemble(real, context.minor));
  if (real.length === documents.length) return inOrder;
  const [first] = inOrder;
  const legacy = first?.kind === 'typed' && first.documentKind === 'v1alpha1' ? [first] : [];
  return [...legacy, ...documents.filter((document) => !legacy.some((other) => other === document))];
}

function nothingToDelete(selector: DeleteSelector): PatchRefused {
  return new PatchRefused('apply', `$patch: delete of ${selector.path.join('.')}: there is nothing to delete`);
}
