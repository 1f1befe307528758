/** The untyped YAML tree that Talos' library builds, and its construction from JavaScript values. Independent of Talos' document types. */
import { IchorError } from '../../base/errors.ts';
import type { Emittable } from './emit.ts';
import { resolvePlain } from './scalar.ts';
import type { Resolved } from './scalar.ts';

/** A 1-based source position. Both fields are 0 if the tree was not parsed from text. */
export interface NodePosition {
  readonly line: number;
  readonly column: number;
}

export interface ScalarNode {
  readonly kind: 'scalar';
  readonly at: NodePosition;
  /** As written, without quotes. */
  readonly text: string;
  /** The scalar's resolved YAML type. Always `str` if quoted. */
  readonly resolved: Resolved;
  /** True if the scalar has no quotes or tag, so YAML 1.1 may resolve it to a different type. */
  readonly isPlain?: boolean;
}

export interface SequenceNode {
  readonly kind: 'seq';
  readonly at: NodePosition;
  readonly items: readonly YamlNode[];
}

export interface MapNode {
  readonly kind: 'map';
  readonly at: NodePosition;
  readonly entries: readonly MapEntry[];
}

export interface MapEntry {
  readonly key: YamlNode;
  readonly value: YamlNode;
}

/** A YAML alias (`*name`). It stays in the tree, because Talos treats some values differently if they are aliases. */
export interface AliasNode {
  readonly kind: 'alias';
  readonly at: NodePosition;
  readonly target: YamlNode;
}

export type YamlNode = ScalarNode | SequenceNode | MapNode | AliasNode;

const NOWHERE: NodePosition = { line: 0, column: 0 };

/** The node itself, or the target of the reference. */
export function resolveAlias(node: YamlNode): Exclude<YamlNode, AliasNode> {
  let current = node;
  while (current.kind === 'alias') current = current.target;
  return current;
}

export function isNull(node: YamlNode): boolean {
  const target = resolveAlias(node);
  return target.kind === 'scalar' && target.resolved.kind === 'null';
}

/** Returns a map key as a field name. Reading `resolved` throws if the key does not match its tag. */
export function keyAsFieldName(key: YamlNode): string {
  if (key.kind !== 'scalar') return '';
  return key.resolved.kind === 'merge' ? '<<' : key.text;
}

/** The value of a key of a map, by the key's text. */
export function entryOf(node: YamlNode, key: string): YamlNode | undefined {
  if (node.kind !== 'map') return undefined;
  return node.entries.find((entry) => entry.key.kind === 'scalar' && entry.key.text === key)?.value;
}

function strNode(text: string, at: NodePosition = NOWHERE): ScalarNode {
  return { kind: 'scalar', at, text, resolved: { kind: 'str' } };
}

/** Builds a YAML tree from a JavaScript value. Numeric strings stay strings, `undefined` values are omitted, and keys keep their order. */
export function nodeOf(value: unknown): YamlNode {
  if (typeof value === 'string') return strNode(value);
  if (value === null) return { kind: 'scalar', at: NOWHERE, text: 'null', resolved: { kind: 'null' } };
  if (typeof value === 'boolean')
    return { kind: 'scalar', at: NOWHERE, text: String(value), resolved: { kind: 'bool', value } };
  if (typeof value === 'bigint')
    return { kind: 'scalar', at: NOWHERE, text: String(value), resolved: { kind: 'int', value } };
  if (typeof value === 'number') return { kind: 'scalar', at: NOWHERE, text: String(value), resolved: numberOf(value) };
  if (value instanceof Date)
    return { kind: 'scalar', at: NOWHERE, text: value.toISOString(), resolved: resolvePlain(value.toISOString()) };
  if (Array.isArray(value)) return { kind: 'seq', at: NOWHERE, items: value.map(nodeOf) };
  if (typeof value !== 'object') {
    throw new IchorError('invalid-input', `a machine config holds a ${typeof value}, which YAML cannot represent`);
  }

  const entries = Object.entries(value)
    .filter(([, inner]) => inner !== undefined)
    .map(([key, inner]) => ({ key: strNode(key), value: nodeOf(inner) }));
  return { kind: 'map', at: NOWHERE, entries };
}

/** Builds the tree that parsing the output would give, but without positions. */
export function nodeOfWritten(written: Emittable): YamlNode {
  switch (written.kind) {
    case 'str':
      return strNode(written.text);
    case 'plain':
      return { kind: 'scalar', at: NOWHERE, text: written.text, resolved: resolvePlain(written.text), isPlain: true };
    case 'seq':
      return { kind: 'seq', at: NOWHERE, items: written.items.map(nodeOfWritten) };
    case 'map':
      return {
        kind: 'map',
        at: NOWHERE,
        entries: written.entries.map(([key, value]) => ({ key: nodeOfWritten(key), value: nodeOfWritten(value) })),
      };
  }
}

function numberOf(value: number): Resolved {
  return Number.isSafeInteger(value) && !Object.is(value, -0)
    ? { kind: 'int', value: BigInt(value) }
    : { kind: 'float', value };
}
