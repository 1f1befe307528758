/**
 * Machine config documents as plain objects, and their canonical text: the form in which rendering builds configs.
 */
import { IchorError } from '../base/errors.ts';
import { isRecord } from '../base/record.ts';
import type { TalosMinor } from '../catalog/versions.ts';
import { contextFor, contextOfMinor, encodeTyped, LEGACY_KIND, readDocument } from './values/document.ts';
import type { ConfigDocument } from './values/document.ts';
import { plainObjectOf } from './values/plain.ts';
import type { ReadContext } from './values/read.ts';
import type { WriteContext } from './values/write.ts';
import { nodeOf } from './yaml/node.ts';

/** A JSON value or a bigint. `undefined` fields are omitted. */
export type PlainValue = string | number | bigint | boolean | null | readonly PlainValue[] | PlainObject;

export interface PlainObject {
  readonly [key: string]: PlainValue | undefined;
}

/** One document. `value` is the full content, including `apiVersion` and `kind`. The v1alpha1 document has neither field. */
export interface Document {
  readonly apiVersion?: string;
  readonly kind?: string;
  readonly name?: string;
  readonly value: PlainObject;
}

export function documentOf(value: PlainObject): Document {
  const { apiVersion, kind, name } = value;
  return {
    apiVersion: typeof apiVersion === 'string' ? apiVersion : undefined,
    kind: typeof kind === 'string' ? kind : undefined,
    ...(typeof kind === 'string' && typeof name === 'string' ? { name } : {}),
    value,
  };
}

/** Rewrites documents by a function on their plain values. */
export function mapDocuments(
  documents: readonly Document[],
  rewrite: (values: readonly PlainObject[]) => readonly unknown[],
): readonly Document[] {
  return rewrite(documents.map(({ value }) => value))
    .filter(isPlainObject)
    .map(documentOf);
}

/** Checks only the top level, because nested values that were read from a config are always plain data. */
export function isPlainObject(value: unknown): value is PlainObject {
  return isRecord(value);
}

/** Encodes the documents exactly as that Talos minor would, including key order, quotes and indentation. */
export function encodeDocuments(documents: readonly Document[], minor: TalosMinor): string {
  return encodeWith(documents, contextOfMinor(minor));
}

/** Like `encodeDocuments`, but takes a full version. Keeps unknown kinds and fields if that Talos is newer than the tables. */
export function encodeDocumentsFor(documents: readonly Document[], talos: string): string {
  return encodeWith(documents, contextFor(talos));
}

export function typedDocuments(documents: readonly Document[], context: ReadContext): readonly ConfigDocument[] {
  return documents.map((document) => {
    const node = nodeOf(document.value);
    if (node.kind !== 'map') throw new IchorError('internal', `a ${LEGACY_KIND} document is not a map`);
    return readDocument(node, context);
  });
}

/** Converts typed documents to plain ones. `value` is computed lazily, because most rendering steps never read it. */
export function plainDocuments(typed: readonly ConfigDocument[], context: WriteContext): readonly Document[] {
  return typed.map((one) => {
    let value: PlainObject | undefined;
    const hasKind = one.documentKind !== LEGACY_KIND;

    return {
      ...(hasKind ? { apiVersion: one.apiVersion, kind: one.documentKind } : {}),
      ...(hasKind && one.name !== '' ? { name: one.name } : {}),
      get value(): PlainObject {
        value ??= plainObjectOf(one, context);
        return value;
      },
    };
  });
}

function encodeWith(documents: readonly Document[], context: ReadContext): string {
  return encodeTyped(typedDocuments(documents, context), context);
}
