/**
 * Machine config documents: texts and plain objects read into typed values, and written again as Talos writes them. Which documents are
 * allowed together is checked in `assemble.ts`.
 */
import { IchorError } from '../../base/errors.ts';
import { nearest } from '../../catalog/nearest.ts';
import { isAtLeastMinor } from '../../catalog/version.ts';
import { isOfKnownMinor, isBeyondTables, releaseWithTables, type TalosMinor } from '../../catalog/versions.ts';
import { documentTable } from '../documents/tables.ts';
import { documentTableOf, patchNumber } from '../documents/patch-releases.ts';
import type { DocumentTable, TypeShape } from '../documents/tables.ts';
import { dialectOf } from '../yaml/dialect.ts';
import { emit } from '../yaml/emit.ts';
import type { Emittable } from '../yaml/emit.ts';
import { entryOf, resolveAlias, isNull } from '../yaml/node.ts';
import type { MapNode, YamlNode } from '../yaml/node.ts';
import { parseDocuments } from '../yaml/parse.ts';
import { assemble } from './assemble.ts';
import { readStruct, shapeNamed } from './read.ts';
import type { ReadContext } from './read.ts';
import type { GoStruct } from './value.ts';
import { writeStruct } from './write.ts';
import type { WriteContext } from './write.ts';
import { LineError } from '../yaml/line-error.ts';

/** The tables' name for the legacy document, which has no `kind` field. */
export const LEGACY_KIND = 'v1alpha1';

export interface TypedDocument {
  readonly kind: 'typed';
  readonly apiVersion: string;
  /** `v1alpha1` for the document without kind. */
  readonly documentKind: string;
  /** Empty for kinds without a name. */
  readonly name: string;
  readonly typeName: string;
  readonly shape: TypeShape;
  readonly value: GoStruct;
}

/** A document from a newer Talos, whose kind Ichor does not know. It passes through unchanged. */
export interface UnknownDocument {
  readonly kind: 'unknown';
  readonly apiVersion: string;
  readonly documentKind: string;
  readonly name: string;
  readonly node: MapNode;
}

export type ConfigDocument = TypedDocument | UnknownDocument;

/** The read context for a Talos version. */
export function contextFor(talos: string): ReadContext {
  const minor = releaseWithTables(talos).minor;
  const patch = patchNumber(talos);

  return {
    minor,
    patch,
    table: documentTableOf(minor, patch),
    keepsUnknown: isBeyondTables(talos),
    keepsOtherTypes: !isOfKnownMinor(talos),
  };
}

export function contextOfMinor(minor: TalosMinor): ReadContext {
  return {
    minor,
    patch: Number.POSITIVE_INFINITY,
    table: documentTable(minor),
    keepsUnknown: false,
    keepsOtherTypes: false,
  };
}

/**
 * Reads all documents of a config, v1alpha1 first. Null documents are skipped from 1.12 on and rejected before. Text without any document is
 * an error.
 */
export function readDocuments(text: string, context: ReadContext): readonly ConfigDocument[] {
  const documents: ConfigDocument[] = [];
  const seen = new Set<string>();

  for (const node of parseDocuments(text, context.minor)) {
    const document = readRoot(node, context, seen);
    if (document !== undefined) documents.push(document);
  }

  if (documents.length === 0) throw new IchorError('invalid-input', 'the text holds no config document');

  return assemble(documents, context.minor);
}

/** Reads one document of a stream. `seen` tracks document identities, to reject duplicates. Returns undefined for a skipped null document. */
export function readRoot(
  node: YamlNode,
  context: ReadContext,
  seen: Set<string> | undefined,
): ConfigDocument | undefined {
  const root = resolveAlias(node);
  if (isNull(root) && isAtLeastMinor(context.minor, '1.12')) return undefined;
  if (root.kind !== 'map') throw new LineError(root.at.line, 'a document must be a map');

  const id = `${textAt(root, 'apiVersion')}/${textAt(root, 'kind') || LEGACY_KIND}/${textAt(root, 'name')}`;
  if (seen?.has(id) === true) throw new LineError(root.at.line, `the document ${id} appears twice`);

  seen?.add(id);
  return readDocument(root, context);
}

export function readDocument(root: MapNode, context: ReadContext): ConfigDocument {
  const kind = textAt(root, 'kind');
  const apiVersion = LEGACY_KEYS.some((key) => entryOf(root, key) !== undefined)
    ? LEGACY_KIND
    : textAt(root, 'apiVersion');
  if (kind === '') {
    if (apiVersion !== LEGACY_KIND)
      throw new LineError(root.at.line, 'the document has no kind', hintForOperation(root));
    return readTypedDocument(root, LEGACY_KIND, context);
  }

  if (apiVersion === '' && isAtLeastMinor(context.minor, '1.12')) {
    throw new LineError(root.at.line, `the document ${kind} has no apiVersion`, {
      hint: `Write apiVersion: v1alpha1 above kind: ${kind}.`,
    });
  }

  const known = context.table.kinds.get(kind);
  if (known !== undefined && kind !== LEGACY_KIND && known.apiVersion === apiVersion)
    return readTypedDocument(root, kind, context);
  if (context.keepsUnknown)
    return { kind: 'unknown', apiVersion, documentKind: kind, name: textAt(root, 'name'), node: root };

  throw new LineError(
    root.at.line,
    `Talos ${context.minor} does not know the document kind ${apiVersion}/${kind}`,
    hintForKind(kind, context),
  );
}

function hintForKind(kind: string, context: ReadContext): { readonly hint?: string } {
  const suggestion = nearest(kind, context.table.kinds.keys());
  return suggestion === undefined || suggestion === kind ? {} : { hint: `Did you mean ${suggestion}?` };
}

/** A hint for a document that is a single JSON patch operation, a common mistake of users of other tools. */
function hintForOperation(root: MapNode): { readonly hint?: string } {
  return entryOf(root, 'op') === undefined || entryOf(root, 'path') === undefined
    ? {}
    : {
        hint: 'This is a JSON patch operation. Instead, write the part of the config to change, as YAML.',
      };
}

/** All documents in Talos' canonical form, with `---` between them. */
export function encodeTyped(documents: readonly ConfigDocument[], context: ReadContext & WriteContext): string {
  const dialect = dialectOf(context.minor);
  return documents.map((document) => emit(toEmittable(document, context), dialect)).join('---\n');
}

export function toEmittable(document: ConfigDocument, context: WriteContext): Emittable {
  return document.kind === 'typed'
    ? writeStruct(document.shape, document.value, context)
    : writeVerbatim(document.node);
}

/** Replaces the document's value, and updates its name to match. */
export function withValue(document: TypedDocument, value: GoStruct): TypedDocument {
  const name = value.fields.get('name');
  return { ...document, value, name: document.name !== '' && typeof name === 'string' ? name : document.name };
}

export function textAt(root: YamlNode, key: string): string {
  const value = entryOf(root, key);
  if (value === undefined) return '';
  const target = resolveAlias(value);
  return target.kind === 'scalar' && target.resolved.kind !== 'null' ? target.text : '';
}

const LEGACY_KEYS = ['machine', 'cluster', 'debug', 'persist'] as const;

function readTypedDocument(root: MapNode, kind: string, context: ReadContext): TypedDocument {
  const { typeName, isNamed } = typeOfKind(kind, context.table);
  const shape = shapeNamed(typeName, context.table);
  const value = readStruct(shape, root, context);
  const name = value.fields.get('name');

  return {
    kind: 'typed',
    apiVersion: kind === LEGACY_KIND ? LEGACY_KIND : textAt(root, 'apiVersion'),
    documentKind: kind,
    name: isNamed && typeof name === 'string' ? name : '',
    typeName,
    shape,
    value,
  };
}

function typeOfKind(kind: string, table: DocumentTable): { readonly typeName: string; readonly isNamed: boolean } {
  const known = table.kinds.get(kind);
  if (known === undefined) throw new IchorError('internal', `the document tables do not hold the kind ${kind}`);
  return { typeName: known.root, isNamed: known.named };
}

/** Keeps the source order, because the document's type is unknown. */
function writeVerbatim(node: YamlNode): Emittable {
  const target = resolveAlias(node);
  if (target.kind === 'seq') return { kind: 'seq', items: target.items.map(writeVerbatim) };
  if (target.kind === 'map')
    return {
      kind: 'map',
      entries: target.entries.map(({ key, value }) => [writeVerbatim(key), writeVerbatim(value)] as const),
    };

  if (target.resolved.kind === 'str') return { kind: 'str', text: target.text };

  return { kind: 'plain', text: target.resolved.kind === 'null' ? 'null' : target.text };
}
