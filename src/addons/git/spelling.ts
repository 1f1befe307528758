/** How the scalars of a map are written. Under Kustomize and Flux, quotes outlive the value that they were put around. */
import { isMap, isScalar, isSeq, type Document } from 'yaml';
import { isRecord, type Fields } from '../../base/record.ts';
import { plainYaml } from '../../base/yaml-text.ts';

/** True for a quoted scalar or a block, and otherwise the scalar's text. */
export type Spelling = true | string;

/** A copy of a map keeps this property, while `Object.entries` and JSON do not see it. */
const SPELLINGS = Symbol('spellings');

type Spelled = Fields & { readonly [SPELLINGS]?: ReadonlyMap<string, Spelling> };

/** What Go's YAML writer puts into double quotes: unprintable characters, and a space at the end of one of several lines. */
export const NEEDS_ESCAPES = /[^\n\u0020-\u007E\u00A0-\uD7FF\uE000-\uFEFE\uFF00-\uFFFD]| \n|\n.* $/s;
/** What it puts into single quotes. */
export const NEEDS_QUOTES = /^[ #,[\]{}&*!|>'"%@`]|^[-?] |^(?:---|\.\.\.)|: | #|[ :]$/;

const OTHER_TYPE =
  /^(?:[yn~]|yes|no|on|off|true|false|null|[-+]?(?:0[xob][\da-f_]+|(?:\d[\d_]*\.?[\d_]*|\.\d+)(?:e[-+]?\d+)?))$/i;

/** True for a string that YAML 1.1 would read as something else, if it had no quotes. */
export function looksLikeOtherType(value: unknown): boolean {
  return typeof value === 'string' && OTHER_TYPE.test(value);
}

/** A map that has been through JSON is written anew, with only the quotes that it needs. */
export function spellingOf(map: Spelled, key: string): Spelling {
  const written = map[SPELLINGS]?.get(key);
  const value = map[key];
  if (written !== undefined || typeof value !== 'string') return written ?? String(value);
  const isTime = /^\d{4}-\d\d-\d\d(?:$|T\d)|^\d+(?::[0-5]?\d)+$/.test(value);
  const isOdd = value === '' || value.includes('\n') || NEEDS_ESCAPES.test(value) || NEEDS_QUOTES.test(value);
  return isTime || isOdd || looksLikeOtherType(value) || value;
}

export function spelled(map: Fields, spellings: ReadonlyMap<string, Spelling>): Fields {
  return Object.assign(map, { [SPELLINGS]: spellings });
}

/** Converts a document to plain values whose maps know their spellings. */
export function withSpellings(document: Document): unknown {
  const value = plainYaml(document);
  noteSpellings(document.contents, value);
  return value;
}

function noteSpellings(node: unknown, value: unknown): void {
  if (isSeq(node) && Array.isArray(value))
    for (const [index, item] of node.items.entries()) noteSpellings(item, value[index]);
  if (!isMap(node) || !isRecord(value)) return;

  const spellings = new Map<string, Spelling>();
  for (const { key, value: inner } of node.items) {
    const name = isScalar(key) ? String(key.value) : '';
    if (isScalar(inner)) spellings.set(name, inner.type !== 'PLAIN' || (inner.source ?? ''));
    else if (Object.hasOwn(value, name)) noteSpellings(inner, value[name]);
  }

  spelled(value, spellings);
}
