/** Converts between YAML trees and JSON-like JavaScript values. */
import { NEWEST } from '../../catalog/versions.ts';
import { dialectOf } from './dialect.ts';
import { emit, type Emittable } from './emit.ts';
import { resolveAlias, type YamlNode } from './node.ts';
import { resolvePlain, type Resolved } from './scalar.ts';

/** Timestamps stay strings, and integers beyond 2^53 lose precision, as with `JSON.parse`. */
export function plainValue(node: YamlNode): unknown {
  const target = resolveAlias(node);
  if (target.kind === 'seq') return target.items.map(plainValue);
  if (target.kind === 'map')
    return Object.fromEntries(target.entries.map(({ key, value }) => [String(plainValue(key)), plainValue(value)]));
  return scalarValue(target.text, target.resolved);
}

/** Matches plain words without YAML syntax, or quoted text without escapes. Words may contain colons and commas. */
const SIMPLE = /^(?:([\w/][\w/.-]*(?:[:, ][\w/.][\w/.-]*)*)|"([ !#-[\]-~]*)"|'([ -&(-~]*)')$/;
/** Matches one map entry: `key: value`, or a key followed by a list indented by four spaces. */
const ENTRY = /([a-zA-Z]\w*):(?: ([^\n]+)\n|\n((?: {4}- [^\n]+\n)+))/gy;
const ITEM_AT = '    - '.length;

/**
 * A fast path for `plainValue`: parses a flat map of simple scalars and lists, or returns undefined. Most node resources are such maps, and
 * observing 100 nodes reads a thousand of them.
 */
export function flatMapValue(text: string): Record<string, unknown> | undefined {
  const map: Record<string, unknown> = {};
  let length = 0;

  for (const [entry, key = '', scalar, list = ''] of text.matchAll(ENTRY)) {
    const written =
      scalar === undefined
        ? list
            .split('\n')
            .slice(0, -1)
            .map((line) => line.slice(ITEM_AT))
        : [scalar];
    const values = written.map(simpleValue);
    if (values.includes(undefined) || Object.hasOwn(map, key) || resolvePlain(key).kind !== 'str') return undefined;

    map[key] = scalar === undefined ? values : values[0];
    length += entry.length;
  }

  return length > 0 && length === text.length ? map : undefined;
}

function simpleValue(text: string): unknown {
  const [, plain, double, single] = SIMPLE.exec(text) ?? [];
  return plain === undefined ? (double ?? single) : scalarValue(plain, resolvePlain(plain));
}

function scalarValue(text: string, resolved: Resolved): unknown {
  if (resolved.kind === 'null') return null;
  if (resolved.kind === 'int') return Number(resolved.value);
  return resolved.kind === 'bool' || resolved.kind === 'float' ? resolved.value : text;
}

/** Writes a plain value as Talos writes resources: keys in order, undefined values omitted, timestamps unquoted. */
export function textOfPlain(value: unknown): string {
  return emit(emittableOf(value), dialectOf(NEWEST.minor));
}

function emittableOf(value: unknown): Emittable {
  if (typeof value === 'string')
    return resolvePlain(value).kind === 'timestamp' ? { kind: 'plain', text: value } : { kind: 'str', text: value };
  if (Array.isArray(value)) return { kind: 'seq', items: value.map(emittableOf) };
  if (typeof value !== 'object' || value === null) return { kind: 'plain', text: String(value ?? null) };
  const entries = Object.entries(value).filter(([, inner]) => inner !== undefined);
  return { kind: 'map', entries: entries.map(([key, inner]) => [emittableOf(key), emittableOf(inner)]) };
}
