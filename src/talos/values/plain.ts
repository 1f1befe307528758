/** Converts typed documents to plain objects, with the same content and key order as their YAML output. */
import { isRecord } from '../../base/record.ts';
import { IchorError } from '../../base/errors.ts';
import type { PlainObject, PlainValue } from '../documents-text.ts';
import { resolvePlain } from '../yaml/scalar.ts';
import type { Emittable, EmittableBlock } from '../yaml/emit.ts';
import { toEmittable } from './document.ts';
import type { ConfigDocument } from './document.ts';
import type { WriteContext } from './write.ts';

export function plainObjectOf(document: ConfigDocument, context: WriteContext): PlainObject {
  const root = toEmittable(document, context);
  const plain = plainOf(root);
  if (!isRecord(plain)) throw new IchorError('internal', `the document ${document.documentKind} is not a map`);
  return plain;
}

function objectOf(entries: readonly (readonly [Emittable, Emittable])[]): PlainObject {
  return Object.fromEntries(
    entries.map(([key, value]) => [key.kind === 'str' || key.kind === 'plain' ? key.text : '', plainOf(value)]),
  );
}

/** Caches the plain values of immutable blocks that many configs share. */
const known = new WeakMap<EmittableBlock, PlainValue>();

function plainOf(value: Emittable): PlainValue {
  if (value.kind === 'str') return value.text;
  if (value.kind !== 'plain') {
    const before = known.get(value);
    if (before !== undefined) return before;
    const plain = value.kind === 'seq' ? value.items.map(plainOf) : objectOf(value.entries);
    if (value.texts !== undefined) known.set(value, plain);
    return plain;
  }

  const resolved = resolvePlain(value.text);
  switch (resolved.kind) {
    case 'null':
      return null;
    case 'bool':
    case 'float':
      return resolved.value;
    case 'int':
      return resolved.value <= BigInt(Number.MAX_SAFE_INTEGER) && resolved.value >= BigInt(Number.MIN_SAFE_INTEGER)
        ? Number(resolved.value)
        : resolved.value;
    default:
      return value.text;
  }
}
