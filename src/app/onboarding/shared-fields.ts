/** Divides the fields of several nodes into what all share and what is each one's own. Merged as layers, the two give the fields again. */
import { isDeepStrictEqual } from 'node:util';
import { fieldsOf, type Fields } from '../../base/record.ts';
import { isEmpty } from '../../talos/config-values.ts';

/** A list must be marked with `+`. It shares only its first items, so that the order stays. */
export function sharedFields([first = {}, ...others]: readonly Fields[]): Fields {
  return mapValues(first, (value, key) => {
    const theirs = others.map((fields) => fields[key]);
    if (key === 'image') return sharedFields([value, ...theirs].map(fieldsOf));
    if (!Array.isArray(value)) return theirs.every((other) => isDeepStrictEqual(other, value)) ? value : undefined;

    const end = value.findIndex((item, index) =>
      theirs.some((other) => !Array.isArray(other) || other[index] !== item),
    );
    return end < 0 ? value : value.slice(0, end);
  });
}

export function ownFields(fields: Fields, shared: Fields): Fields {
  return mapValues(fields, (value, key) => {
    const inherited = shared[key];
    if (inherited === undefined) return value;
    if (key === 'image') return ownFields(fieldsOf(value), fieldsOf(inherited));
    return Array.isArray(value) && Array.isArray(inherited) ? value.slice(inherited.length) : undefined;
  });
}

export function withValues(fields: Fields): Fields {
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => !isEmpty(value)));
}

function mapValues(fields: Fields, map: (value: unknown, key: string) => unknown): Fields {
  return withValues(Object.fromEntries(Object.entries(fields).map(([key, value]) => [key, map(value, key)])));
}
