/** Trees as the JavaScript values that JSON would give, and back. */
import { dialectOf } from './dialect.ts';
import { emit, type Emittable } from './emit.ts';
import { followed, type YamlNode } from './node.ts';
import { resolvePlain, type Resolved } from './scalar.ts';

/** Moments stay as written, and whole numbers beyond 2^53 lose their last digits, as with `JSON.parse`. */
export function plainValue(node: YamlNode): unknown {
  const target = followed(node);
  if (target.kind === 'seq') return target.items.map(plainValue);
  if (target.kind === 'map')
    return Object.fromEntries(target.entries.map(({ key, value }) => [String(plainValue(key)), plainValue(value)]));
  return scalarValue(target.text, target.resolved);
}

/** A name, then words without any sign of YAML, or text in quotes without escapes. A colon inside of a word is part of it. */
const FLAT_LINE = /^([a-zA-Z]\w*): (?:([\w/][\w/.-]*(?:[: ][\w/.][\w/.-]*)*)|"([ !#-[\]-~]*)")$/;

/**
 * The value of a map with one simple scalar a line, as `plainValue` would give it; undefined for any other text. Most resources of a node are such maps,
 * and a look at 100 nodes reads a thousand of them.
 */
export function flatMapValue(text: string): Record<string, unknown> | undefined {
  const map: Record<string, unknown> = {};
  for (const line of text.replace(/\n$/, '').split('\n')) {
    const [, key, plain, quoted] = FLAT_LINE.exec(line) ?? [];
    if (key === undefined || Object.hasOwn(map, key) || resolvePlain(key).kind !== 'str') return undefined;
    map[key] = plain === undefined ? quoted : scalarValue(plain, resolvePlain(plain));
  }
  return map;
}

function scalarValue(text: string, resolved: Resolved): unknown {
  if (resolved.kind === 'null') return null;
  if (resolved.kind === 'int') return Number(resolved.value);
  return resolved.kind === 'bool' || resolved.kind === 'float' ? resolved.value : text;
}

/** The inverse, as Talos writes resources: keys in their order, what is undefined left out, moments without quotes. */
export function textOfPlain(value: unknown): string {
  return emit(emittableOf(value), dialectOf('1.14'));
}

function emittableOf(value: unknown): Emittable {
  if (typeof value === 'string')
    return resolvePlain(value).kind === 'timestamp' ? { kind: 'plain', text: value } : { kind: 'str', text: value };
  if (Array.isArray(value)) return { kind: 'seq', items: value.map(emittableOf) };
  if (typeof value !== 'object' || value === null) return { kind: 'plain', text: String(value ?? null) };
  const entries = Object.entries(value).filter(([, inner]) => inner !== undefined);
  return { kind: 'map', entries: entries.map(([key, inner]) => [emittableOf(key), emittableOf(inner)]) };
}
