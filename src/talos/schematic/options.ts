/**
 * `overlay.options` of a schematic: free-form data that go-yaml reads into Go maps and writes again, sorted and with its
 * numbers rewritten.
 */
import type { Emittable } from '../yaml/emit.ts';
import type { SchematicEntry, SchematicNode } from './node.ts';
import { schematicError } from './refusal.ts';
import { compareNatural } from '../yaml/natural-order.ts';
import type { Resolved } from '../yaml/scalar.ts';

/** The canonical form of `overlay.options`. Undefined if the options are absent or empty, so that the key is omitted. */
export function optionsOf(node: SchematicNode | undefined): Emittable | undefined {
  if (node === undefined || (node.kind === 'scalar' && node.resolved.kind === 'null')) return undefined;
  if (node.kind !== 'map') throw schematicError('has an overlay.options value that is not a map', node.line);
  return node.entries.length === 0 ? undefined : canonicalize(node, true);
}

/** `hasTextKeys` is true for the outermost map. Go gives that map string keys, so its numeric keys become strings. */
function canonicalize(node: SchematicNode, hasTextKeys: boolean): Emittable {
  if (node.kind === 'seq') return { kind: 'seq', items: node.items.map((item) => canonicalize(item, false)) };
  if (node.kind === 'scalar') return scalar(node.text, node.resolved);

  const keys = node.entries.map((entry) => ({ entry, key: hasTextKeys ? textKey(entry) : keyOf(entry) }));
  const sorted = keys.toSorted((left, right) => compareKeys(left.key, right.key));

  return {
    kind: 'map',
    entries: sorted.map(
      ({ entry, key }) => [scalar(key.text, key.resolved), canonicalize(entry.value, false)] as const,
    ),
  };
}

interface Key {
  readonly text: string;
  readonly resolved: Resolved;
}

function keyOf({ key }: SchematicEntry): Key {
  if (key.kind !== 'scalar' || key.resolved.kind === 'null')
    throw schematicError('has a key in overlay.options that is not a word or a number', key.line);
  return { text: key.text, resolved: key.resolved };
}

function textKey(entry: SchematicEntry): Key {
  const key = keyOf(entry);
  if (key.resolved.kind === 'timestamp')
    throw schematicError('has a date as a key in overlay.options; quote it', entry.key.line);
  return { text: key.text, resolved: { kind: 'str' } };
}

function scalar(text: string, resolved: Resolved): Emittable {
  switch (resolved.kind) {
    case 'str':
    case 'merge':
      return { kind: 'str', text };
    case 'null':
      return { kind: 'plain', text: 'null' };
    case 'bool':
    case 'int':
      return { kind: 'plain', text: String(resolved.value) };
    case 'float':
      return { kind: 'plain', text: goFloat(resolved.value) };
    case 'timestamp':
      return { kind: 'plain', text: resolved.text };
  }
}

/** Like Go's `strconv.FormatFloat(value, 'g', -1, 64)`. Values below 1e-4 or from 1e6 up get an exponent of at least two digits. */
function goFloat(value: number): string {
  if (Number.isNaN(value)) return '.nan';
  if (!Number.isFinite(value)) return value > 0 ? '.inf' : '-.inf';
  if (Object.is(value, -0)) return '-0';
  const magnitude = Math.abs(value);
  if (value === 0 || (magnitude >= 1e-4 && magnitude < 1e6)) return String(value);
  return value.toExponential().replace(/e([-+])(\d)$/, 'e$10$2');
}

/** `keyList.Less`: numbers by value, then texts in natural order. */
function compareKeys(left: Key, right: Key): number {
  const leftNumber = numberOf(left.resolved);
  const rightNumber = numberOf(right.resolved);
  if (leftNumber !== undefined && rightNumber !== undefined) return leftNumber - rightNumber;
  if (leftNumber !== undefined || rightNumber !== undefined) return leftNumber === undefined ? 1 : -1;
  return compareNatural(left.text, right.text);
}

function numberOf(resolved: Resolved): number | undefined {
  if (resolved.kind === 'bool') return resolved.value ? 1 : 0;
  return resolved.kind === 'int' || resolved.kind === 'float' ? Number(resolved.value) : undefined;
}
