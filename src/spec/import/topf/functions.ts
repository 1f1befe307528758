/**
 * The template functions in which topf's versions differ. Up to 0.6 it has Sprig, and from 0.7 on Sprout, which takes the value last. A project
 * does not say which version it is for. So a call is evaluated only if just one version accepts it, or if both give the same result.
 * The calls were compared in Sprig 3.3.0 and Sprout 1.1.2.
 */
import { IchorError } from '../../../base/errors.ts';
import { isRecord } from '../../../base/record.ts';
import { FUNCTIONS, type TemplateFunction } from '../go-template/functions.ts';

type Arguments = readonly unknown[];

/** Puts a call's arguments into Sprig's order. Returns undefined if both versions accept them, and may read them differently. */
type ToSprig = (values: Arguments) => Arguments | undefined;

/** For a function whose collection comes first in Sprig, and last in Sprout. */
const collectionFirst =
  (isCollection: (value: unknown) => boolean): ToSprig =>
  (values) => {
    if (isCollection(values[0]) === isCollection(values.at(-1))) return undefined;

    return isCollection(values[0]) ? values : [values.at(-1), ...values.slice(0, -1)];
  };

const textBeforeCount: ToSprig = ([pattern, second, third]) => {
  if (typeof second === typeof third) return undefined;

  return typeof second === 'number' ? [pattern, third, second] : [pattern, second, third];
};

/** Sprig drops the fraction of a number, and Sprout keeps it. */
const wholeNumbers: ToSprig = (values) =>
  values.some((value) => typeof value === 'number' && !Number.isInteger(value)) ? undefined : values;

const ARGUMENTS: Readonly<Record<string, ToSprig>> = {
  get: collectionFirst(isRecord),
  hasKey: collectionFirst(isRecord),
  append: collectionFirst(Array.isArray),
  prepend: collectionFirst(Array.isArray),
  without: collectionFirst(Array.isArray),
  regexFindAll: textBeforeCount,
  regexSplit: textBeforeCount,
  // Both versions take three strings, in another order.
  regexReplaceAll: () => undefined,
  regexReplaceAllLiteral: () => undefined,
  // The last key is a default value in Sprig.
  dig: () => undefined,
  // Sprout counts a negative position from the end, and takes an end of 0 for the whole text.
  substr: (values) => (Number(values[0]) >= 0 && Number(values[1]) > 0 ? values : undefined),
  ...Object.fromEntries(['add', 'add1', 'sub', 'mul', 'div', 'mod', 'min', 'max'].map((name) => [name, wholeNumbers])),
};

/** Functions that only Sprout has, with their names in Sprig. */
const RENAMED: Readonly<Record<string, string>> = {
  toUpper: 'upper',
  toLower: 'lower',
  toJSON: 'toJson',
  base64Encode: 'b64enc',
  base64Decode: 'b64dec',
};

function inEitherVersion(name: string, toSprig: ToSprig): TemplateFunction {
  return (...values) => {
    const ordered = toSprig(values);
    if (ordered === undefined)
      throw new IchorError(
        'unsupported',
        `the result of \`${name}\` depends on the version of topf, which changed it in 0.7`,
      );

    return FUNCTIONS[name]?.(...ordered);
  };
}

export const TOPF_FUNCTIONS: Readonly<Record<string, TemplateFunction>> = Object.fromEntries([
  ...Object.entries(ARGUMENTS).map(([name, toSprig]) => [name, inEitherVersion(name, toSprig)]),
  ...Object.entries(RENAMED).map(([name, inSprig]) => [name, inEitherVersion(inSprig, (values) => values)]),
]);
