/**
 * JSON values that keep the spelling of their numbers. They are parsed from JSON or YAML as Talos' JSON patcher does (yaml.v2, with YAML 1.1
 * booleans).
 */
import { IchorError } from '../../base/errors.ts';
import { resolvePlain } from '../yaml/scalar.ts';
import { mergedEntries } from '../values/read-any.ts';
import { resolveAlias } from '../yaml/node.ts';
import type { MapNode, ScalarNode, YamlNode } from '../yaml/node.ts';
import { LineError } from '../yaml/line-error.ts';

export interface JsonNumber {
  readonly kind: 'number';
  readonly text: string;
}

export interface JsonObject {
  readonly kind: 'object';
  readonly entries: ReadonlyMap<string, JsonValue>;
}

export interface JsonArray {
  readonly kind: 'array';
  readonly items: readonly JsonValue[];
}

export type JsonValue = null | boolean | string | JsonNumber | JsonObject | JsonArray;

/** Undefined when the text is not JSON. */
export function parseJson(text: string): JsonValue | undefined {
  try {
    JSON.parse(text);
  } catch {
    return undefined;
  }

  // Wrap each number first, because `JSON.parse` loses its spelling.
  const wrapped = text.replace(/"(?:[^"\\]|\\.)*"|-?[0-9][-+.0-9eE]*/gs, (token) =>
    token.startsWith('"') ? token : `{"${NUMBER}":"${token}"}`,
  );
  return fromParsed(JSON.parse(wrapped));
}

const NUMBER = '\\u0000number';

function fromParsed(value: unknown): JsonValue {
  if (typeof value === 'string' || typeof value === 'boolean') return value;
  if (Array.isArray(value)) return { kind: 'array', items: value.map(fromParsed) };
  if (typeof value !== 'object' || value === null) return null;

  const entries = Object.entries(value);
  const [first] = entries;
  if (first?.[0] === '\u0000number') return { kind: 'number', text: String(first[1]) };

  return { kind: 'object', entries: new Map(entries.map(([key, inner]) => [key, fromParsed(inner)])) };
}

/** Converts YAML to JSON as `YAMLToJSON` does with yaml.v2. */
export function jsonOfYaml11(node: YamlNode): JsonValue {
  return fromNode(node, YAML_11);
}

/** Reads the members of an operation written in YAML. Top-level keys may be any scalar, but keys inside the values must be strings. */
export function membersOf(operation: MapNode): ReadonlyMap<string, JsonValue> {
  return new Map(
    mergedEntries(operation).map(({ key, value }) => {
      const name = resolveAlias(key);
      if (name.kind !== 'scalar') throw nonStringKeyError(name);
      return [name.resolved.kind === 'null' ? '' : name.text, fromNode(value, YAML_12)];
    }),
  );
}

interface ConversionRules {
  readonly scalar: (node: ScalarNode) => JsonValue;
  readonly key: (node: ScalarNode, value: JsonValue) => string | undefined;
}

/** Matches yaml.v2's conversion to JSON. */
const YAML_11: ConversionRules = {
  scalar: yaml11Scalar,
  key(_node, value) {
    if (typeof value === 'string') return value;
    if (typeof value === 'boolean') return String(value);
    return value !== null && value.kind === 'number' ? value.text : undefined;
  },
};

/** Matches yaml v3 and v4. Go's JSON encoder then requires string keys. */
const YAML_12: ConversionRules = {
  scalar: yaml12Scalar,
  key: ({ resolved, text }) => (resolved.kind === 'str' || resolved.kind === 'merge' ? text : undefined),
};

function fromNode(node: YamlNode, reading: ConversionRules): JsonValue {
  const target = resolveAlias(node);
  if (target.kind === 'scalar') return reading.scalar(target);
  if (target.kind === 'seq') return { kind: 'array', items: target.items.map((item) => fromNode(item, reading)) };

  const entries = mergedEntries(target).map(({ key, value }) => {
    const name = resolveAlias(key);
    const text = name.kind === 'scalar' ? reading.key(name, reading.scalar(name)) : undefined;
    if (text === undefined) throw nonStringKeyError(name);
    return [text, fromNode(value, reading)] as const;
  });

  return { kind: 'object', entries: new Map(entries) };
}

function nonStringKeyError({ at }: YamlNode): IchorError {
  return new LineError(at.line, 'JSON keys must be strings, so put this key in quotes');
}

function yaml11Scalar(node: ScalarNode): JsonValue {
  if (node.resolved.kind !== 'str' || !node.isPlain) return yaml12Scalar(node);
  if (/^(?:y|Y|yes|Yes|YES|on|On|ON)$/.test(node.text)) return true;
  if (/^(?:n|N|no|No|NO|off|Off|OFF)$/.test(node.text)) return false;
  return node.text;
}

function yaml12Scalar({ resolved, text }: ScalarNode): JsonValue {
  switch (resolved.kind) {
    case 'str':
    case 'merge':
      return text;
    case 'null':
      return null;
    case 'bool':
      return resolved.value;
    case 'int':
      return { kind: 'number', text: String(resolved.value) };
    case 'float':
      return { kind: 'number', text: jsonFloat(resolved.value) };
    case 'timestamp':
      return resolved.text;
  }
}

/** Formats like Go's `encoding/json`, which differs from JavaScript only in exponent width. Rejects Infinity and NaN. */
function jsonFloat(value: number): string {
  if (!Number.isFinite(value)) throw new IchorError('invalid-input', `JSON cannot represent the number ${value}`);
  return Object.is(value, -0) ? '-0' : String(value).replace(/e([-+])(\d)$/, 'e$10$2');
}

/** True if yaml.v2 reads the unquoted text as a string. */
export function isYaml11Text(text: string): boolean {
  if (/^(?:y|Y|yes|Yes|YES|on|On|ON|n|N|no|No|NO|off|Off|OFF)$/.test(text)) return false;
  const { kind } = resolvePlain(text);
  return kind === 'str' || kind === 'merge';
}
