/** The functions used in talhelper and topf templates: Go's built-ins and a subset of Sprig. The piped value is always the last argument. */
import { IchorError } from '../../../base/errors.ts';
import { isRecord } from '../../../base/record.ts';
import { compareVersions, tryParseVersion } from '../../../catalog/version.ts';
import { jsonText } from '../draft.ts';
import { requireLength, requireSteps } from './budget.ts';
import { REGEX_FUNCTIONS } from './regex.ts';

export type TemplateFunction = (...values: readonly unknown[]) => unknown;

const TEXT: Readonly<Record<string, TemplateFunction>> = {
  contains: (part, whole) => goText(whole).includes(goText(part)),
  hasPrefix: (prefix, text) => goText(text).startsWith(goText(prefix)),
  hasSuffix: (suffix, text) => goText(text).endsWith(goText(suffix)),
  trimPrefix: (prefix, text) => trimAffix(goText(text), goText(prefix), 'startsWith'),
  trimSuffix: (suffix, text) => trimAffix(goText(text), goText(suffix), 'endsWith'),
  trim: (text) => goText(text).trim(),
  lower: (text) => goText(text).toLowerCase(),
  upper: (text) => goText(text).toUpperCase(),
  replace: (from, to, text) => joinWithinBudget(goText(text).split(goText(from)), goText(to)),
  quote: (...texts) =>
    withoutNullish(texts)
      .map((text) => JSON.stringify(goText(text)))
      .join(' '),
  squote: (...texts) =>
    withoutNullish(texts)
      .map((text) => `'${goText(text)}'`)
      .join(' '),
  indent: (width, text) => indented(width, text),
  nindent: (width, text) => `\n${indented(width, text)}`,
  b64enc: (text) => Buffer.from(goText(text)).toString('base64'),
  b64dec: (text) => Buffer.from(goText(text), 'base64').toString(),
  toString: goText,
  toJson: (value) => goJson(value),
  printf: (format, ...values) => goSprintf(goText(format), values),
  join: (separator, list) =>
    Array.isArray(list) ? joinWithinBudget(list.map(goText), goText(separator)) : goText(list),
  print: (...values) =>
    values
      .map(
        (value, at) =>
          (at > 0 && typeof value !== 'string' && typeof values[at - 1] !== 'string' ? ' ' : '') + goText(value),
      )
      .join(''),
  cat: (...values) => withoutNullish(values).map(goText).join(' '),
  title: (text) => goText(text).replaceAll(/\b[a-z]/g, (letter) => letter.toUpperCase()),
  trunc: (count, text) =>
    toInteger(count) < 0 ? goText(text).slice(toInteger(count)) : goText(text).slice(0, toInteger(count)),
  substr: (start, end, text) =>
    goText(text).slice(Math.max(toInteger(start), 0), toInteger(end) < 0 ? undefined : toInteger(end)),
  split: (separator, text) => {
    const parts = goText(text).split(goText(separator));
    requireSteps(parts.length);
    return Object.fromEntries(parts.map((part, index) => [`_${index}`, part]));
  },
  splitList: (separator, text) => goText(text).split(goText(separator)),
};

const LOGIC: Readonly<Record<string, TemplateFunction>> = {
  default: (fallback, value) => (isTrue(value) ? value : fallback),
  coalesce: (...values) => values.find(isTrue) ?? null,
  empty: (value) => !isTrue(value),
  ternary: (yes, no, test) => (test === true ? yes : no),
  eq: (left, ...others) => others.some((other) => jsonText(other) === jsonText(left)),
  ne: (left, right) => jsonText(left) !== jsonText(right),
  lt: (left, right) => compareValues(left, right) < 0,
  le: (left, right) => compareValues(left, right) <= 0,
  gt: (left, right) => compareValues(left, right) > 0,
  ge: (left, right) => compareValues(left, right) >= 0,
  not: (value) => !isTrue(value),
  and: (...values) => values.at(values.findIndex((value) => !isTrue(value))),
  or: (...values) => values.at(values.findIndex(isTrue)),
  add: (...values) => values.map(toInteger).reduce((sum, value) => sum + value, 0),
  sub: (left, right) => toInteger(left) - toInteger(right),
  add1: (value) => toInteger(value) + 1,
  mul: (...values) => values.map(toInteger).reduce((product, value) => product * value, 1),
  div: (left, right) => Math.trunc(toInteger(left) / divisor(right)),
  mod: (left, right) => toInteger(left) % divisor(right),
  min: (...values) => Math.min(...values.map(toInteger)),
  max: (...values) => Math.max(...values.map(toInteger)),
  int64: (value) => toInteger(value),
  int: (value) => toInteger(value),
  atoi: (value) => (/^[-+]?\d+$/.test(goText(value)) ? Number(value) : 0),
  semverCompare: (constraint, version) => satisfies(goText(version), goText(constraint)),
  fail: (message) => {
    throw new IchorError('invalid-input', goText(message));
  },
};

const COLLECTIONS: Readonly<Record<string, TemplateFunction>> = {
  len: (value) => (typeof value === 'string' ? Buffer.byteLength(value) : Object.keys(value ?? {}).length),
  first: (list) => (Array.isArray(list) ? list[0] : undefined),
  last: (list) => (Array.isArray(list) ? list.at(-1) : undefined),
  index: (holder, ...keys) => keys.reduce(itemOf, holder),
  get: (map, key) => itemOf(map, key) ?? '',
  hasKey: (map, key) => isRecord(map) && Object.hasOwn(map, goText(key)),
  has: (item, list) => Array.isArray(list) && list.some((other) => jsonText(other) === jsonText(item)),
  // Sprig returns the keys in random order, so no template depends on the order.
  keys: (...maps) => maps.filter(isRecord).flatMap((map) => Object.keys(map).toSorted()),
  values: (map) => (isRecord(map) ? Object.values(map) : []),
  dig: (...values) => values.slice(0, -2).reduce(itemOf, values.at(-1)) ?? values.at(-2),
  sortAlpha: (list) => listOf(list).map(goText).toSorted(),
  uniq: (list) => [...new Map(listOf(list).map((item) => [jsonText(item), item])).values()],
  compact: (list) => listOf(list).filter(isTrue),
  rest: (list) => listOf(list).slice(1),
  initial: (list) => listOf(list).slice(0, -1),
  append: (list, item) => [...listOf(list), item],
  prepend: (list, item) => [item, ...listOf(list)],
  concat: (...lists) => lists.flatMap(listOf),
  without: (list, ...items) => listOf(list).filter((item) => !items.includes(item)),
  until: (count) => {
    requireSteps(Math.abs(toInteger(count)));
    return Array.from({ length: Math.abs(toInteger(count)) }, (_, index) => index * Math.sign(toInteger(count)));
  },
  list: (...items) => items,
  dict: (...items) =>
    Object.fromEntries(items.flatMap((key, index) => (index % 2 === 0 ? [[goText(key), items[index + 1] ?? '']] : []))),
};

/** A `must…` variant differs only in how Go reports a bad pattern. */
const REGEX = Object.fromEntries(
  Object.entries(REGEX_FUNCTIONS).flatMap(([name, call]) => {
    const run: TemplateFunction = (pattern, text, last) => call(goText(pattern), goText(text), goText(last));
    return [name, `mustR${name.slice(1)}`].map((alias) => [alias, run] as const);
  }),
);

export const FUNCTIONS: Readonly<Record<string, TemplateFunction>> = { ...TEXT, ...LOGIC, ...COLLECTIONS, ...REGEX };

/** Go template truthiness: zero values are false. */
export function isTrue(value: unknown): boolean {
  if (typeof value === 'object' && value !== null) return Object.keys(value).length > 0;
  return value !== undefined && value !== null && value !== false && value !== 0 && value !== '';
}

/** Formats a value as Go prints it. */
export function goText(value: unknown): string {
  if (value === undefined || value === null) return '';
  if (Array.isArray(value)) return `[${value.map(goText).join(' ')}]`;
  if (!isRecord(value)) return String(value);

  return `map[${Object.keys(value)
    .toSorted()
    .map((key) => `${key}:${goText(value[key])}`)
    .join(' ')}]`;
}

function withoutNullish(values: readonly unknown[]): readonly unknown[] {
  return values.filter((value) => value !== undefined && value !== null);
}

function trimAffix(text: string, part: string, test: 'startsWith' | 'endsWith'): string {
  if (part === '' || !text[test](part)) return text;
  return test === 'startsWith' ? text.slice(part.length) : text.slice(0, -part.length);
}

function indented(width: unknown, text: unknown): string {
  const margin = ' '.repeat(Math.min(Math.max(toInteger(width), 0), 1_000));
  return margin + joinWithinBudget(goText(text).split('\n'), `\n${margin}`);
}

function joinWithinBudget(parts: readonly string[], separator: string): string {
  requireLength(parts.length * separator.length);
  return parts.join(separator);
}

function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}

function divisor(value: unknown): number {
  if (toInteger(value) === 0) throw new IchorError('invalid-input', 'division by zero');
  return toInteger(value);
}

/** Matches Go's `encoding/json`: sorted keys and escaped HTML characters. */
function goJson(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(goJson).join(',')}]`;
  if (isRecord(value))
    return `{${Object.keys(value)
      .toSorted()
      .map((key) => `${goJson(key)}:${goJson(value[key])}`)
      .join(',')}}`;

  return jsonText(value ?? null).replaceAll(/[<>&]/g, (character) => `\\u00${character.charCodeAt(0).toString(16)}`);
}

function goSprintf(format: string, values: readonly unknown[]): string {
  const rest = values.values();
  return format.replaceAll(/%(0?)(\d{0,3})([^]?)/g, (verb, zero: string, width: string, letter: string) => {
    if (letter === '%') return '%';
    if (!/[sqvdt]/.test(letter)) throw new IchorError('unsupported', `the format \`${verb}\` is not supported`);
    const text = goText(rest.next().value);
    return (letter === 'q' ? JSON.stringify(text) : text).padStart(Number(width), zero === '' ? ' ' : '0');
  });
}

/** Go's libraries differ on whether a leading zero means octal, so a text for which that matters is refused. */
function toInteger(value: unknown): number {
  if (typeof value === 'string' && /^[-+]?0+(?:[89]|[1-9]\d)/.test(value))
    throw new IchorError(
      'invalid-input',
      'a number with a leading zero may be read as octal; `atoi` reads it as decimal',
    );

  const number = Math.trunc(Number(value));
  return Number.isNaN(number) ? 0 : number;
}

function compareValues(left: unknown, right: unknown): number {
  if (typeof left === 'number' && typeof right === 'number') return left - right;
  if (typeof left !== 'string' || typeof right !== 'string')
    throw new IchorError('invalid-input', 'these values cannot be compared');
  return left < right ? -1 : Number(left > right);
}

function itemOf(holder: unknown, key: unknown): unknown {
  if (Array.isArray(holder)) return holder[Number(key)];
  return isRecord(holder) && Object.hasOwn(holder, goText(key)) ? holder[goText(key)] : null;
}

const COMPARISON = /(>=|<=|!=|>|<|=)?\s*v?(\d+\.\d+\.\d+(?:-[\w.]+)?)/g;

/**
 * Supports constraints with full versions, such as `>= 1.14.0-0`. As in Sprig, a pre-release satisfies only a constraint that names a
 * pre-release.
 */
function satisfies(text: string, constraint: string): boolean {
  const version = tryParseVersion(text);
  if (version === undefined) throw new IchorError('invalid-input', `${JSON.stringify(text)} is not a version`);
  if (!/^[\s,|]*$/.test(constraint.replaceAll(COMPARISON, '')))
    throw new IchorError('unsupported', 'comparisons need full versions, such as `>= 1.14.0-0`');

  return constraint.split('||').some((all) =>
    [...all.matchAll(COMPARISON)].every(([, operator = '=', other = '']) => {
      const [release = '', pre] = other.split('-');
      // In semver, the suffix `-0` sorts before every other pre-release of the same version.
      const found =
        pre === '0' ? compareVersions(text.split('-')[0] ?? '', release) || 1 : compareVersions(version, other);
      const holds = operator === '!=' ? found !== 0 : operator.includes(found < 0 ? '<' : found > 0 ? '>' : '=');
      return holds && (pre !== undefined || !text.includes('-'));
    }),
  );
}
