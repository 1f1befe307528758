/**
 * Reads a patch: first as documents to merge, then as an RFC 6902 patch in JSON, then in YAML, as `configpatcher.LoadPatch` does.
 */
import { IchorError } from '../../base/errors.ts';
import { isAtLeastMinor } from '../../catalog/version.ts';
import { assemble } from '../values/assemble.ts';
import { readRoot } from '../values/document.ts';
import type { ConfigDocument } from '../values/document.ts';
import type { ReadContext } from '../values/read.ts';
import { resolveAlias, isNull, nodeOf } from '../yaml/node.ts';
import type { YamlNode } from '../yaml/node.ts';
import { parseDocuments, parseFirstDocument } from '../yaml/parse.ts';
import { findDeletes } from './find-deletes.ts';
import type { DeleteSelector } from './find-deletes.ts';
import type { JsonOperation } from './json-patch.ts';
import { membersOf, parseJson } from './json-value.ts';
import type { JsonValue } from './json-value.ts';

export type LoadedPatch =
  | { readonly kind: 'strategic'; readonly parts: readonly PatchPart[] }
  | { readonly kind: 'json'; readonly operations: readonly JsonOperation[] };

export type PatchPart = ConfigDocument | DeleteSelector;

/** Parses a patch in any supported format. Empty input counts as a JSON patch without operations. */
export function loadPatch(text: string, context: ReadContext): LoadedPatch {
  let strategicError: unknown;
  try {
    return { kind: 'strategic', parts: strategicParts(text, context) };
  } catch (error) {
    strategicError = error;
  }

  const json = operationsOfJson(parseJson(text));
  if (json !== undefined) return { kind: 'json', operations: json };

  const yaml = operationsOfYaml(text, context);
  if (yaml !== undefined) return { kind: 'json', operations: yaml };
  if (text.trim().startsWith('['))
    throw new IchorError('invalid-input', 'the text is not a JSON patch: it must be a list of operations');

  throw strategicError;
}

/** Joins two consecutive JSON patches. Undefined if either is a strategic merge. */
export function joinPatches(first: LoadedPatch, next: LoadedPatch): LoadedPatch | undefined {
  if (first.kind !== 'json' || next.kind !== 'json') return undefined;
  return { kind: 'json', operations: [...first.operations, ...next.operations] };
}

/** Builds a patch from plain documents and v1alpha1 fragments, without going through text. */
export function composePatch(fragments: readonly unknown[], context: ReadContext): LoadedPatch {
  return { kind: 'strategic', parts: partsOf(fragments.map(nodeOf), context) };
}

function strategicParts(text: string, context: ReadContext): readonly PatchPart[] {
  return partsOf(parseDocuments(text, context.minor), context);
}

function partsOf(documents: readonly YamlNode[], context: ReadContext): readonly PatchPart[] {
  const parts: PatchPart[] = [];
  const seen = isAtLeastMinor(context.minor, '1.14') ? undefined : new Set<string>();

  for (const node of documents) {
    const { rest, selectors } = findDeletes(node);
    parts.push(...selectors);
    if (rest === undefined) continue;
    const document = readRoot(rest, context, seen);
    if (document !== undefined) parts.push(document);
  }

  if (parts.length === 0) throw new IchorError('invalid-input', 'the patch holds no document');

  return orderPatchParts(parts, context);
}

/** Puts v1alpha1 deletions first. Before 1.14 the v1alpha1 document comes next, and the set of documents is validated. */
function orderPatchParts(parts: readonly PatchPart[], context: ReadContext): readonly PatchPart[] {
  if (parts.length === 1) return parts;

  const isEarly = (part: PatchPart): boolean => part.kind === 'selector' && part.documentKind === 'v1alpha1';
  const isLegacy = (part: PatchPart): boolean => part.kind === 'typed' && part.documentKind === 'v1alpha1';
  const early = parts.filter(isEarly);
  const others = parts.filter((part) => !isEarly(part));
  if (isAtLeastMinor(context.minor, '1.14')) return [...early, ...others];

  assemble(
    others.filter((part) => part.kind !== 'selector'),
    context.minor,
  );

  return [...early, ...others.filter(isLegacy), ...others.filter((part) => !isLegacy(part))];
}

/** Parses JSON patch operations written in YAML. Undefined if the text is not a list of maps. */
function operationsOfYaml(text: string, context: ReadContext): readonly JsonOperation[] | undefined {
  let root: YamlNode | undefined;
  try {
    root = parseFirstDocument(text, context.minor);
  } catch {
    return undefined;
  }

  if (root === undefined || isNull(root)) return [];

  const list = resolveAlias(root);
  if (list.kind !== 'seq') return undefined;

  const items = list.items.map(resolveAlias);
  if (!items.every((item) => item.kind === 'map' || isNull(item))) return undefined;

  return items.map((item) => operationOf(item.kind === 'map' ? membersOf(item) : new Map(), false));
}

/** Reads JSON patch operations from parsed JSON. Undefined when the value is not a list of maps. */
function operationsOfJson(value: JsonValue | undefined): readonly JsonOperation[] | undefined {
  if (value === undefined) return undefined;
  if (value === null) return [];
  if (typeof value !== 'object' || value.kind !== 'array') return undefined;

  const operations: JsonOperation[] = [];
  for (const item of value.items) {
    if (item !== null && (typeof item !== 'object' || item.kind !== 'object')) return undefined;
    operations.push(operationOf(item === null ? new Map() : item.entries, true));
  }

  return operations;
}

function operationOf(members: ReadonlyMap<string, JsonValue>, isJson: boolean): JsonOperation {
  const operation = members.get('op');
  const value = members.get('value');

  return {
    op: typeof operation === 'string' ? operation : 'unknown',
    path: textOf(members.get('path')),
    from: textOf(members.get('from')),
    value: value ?? null,
    given: value === undefined ? 'absent' : value === null && isJson ? 'nil' : 'value',
    isJson,
  };
}

function textOf(value: JsonValue | undefined): string | undefined {
  return typeof value === 'string' ? value : undefined;
}
