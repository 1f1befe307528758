/**
 * Configuration values as Talos holds them after a typed read: nil, empty and unset values stay apart, because merging and writing treat
 * them differently. Values are never changed in place.
 */

/** `null` stands for a nil Go pointer, list, map or free-form value. A missing struct field has its type's zero value. */
export type GoValue =
  | null
  | string
  | boolean
  | bigint
  | GoFloat
  | GoTime
  | GoList
  | GoMap
  | GoGeneralMap
  | GoStruct
  | GoUrl
  | GoSize;

export interface GoFloat {
  readonly kind: 'float';
  readonly value: number;
}

/** Only free-form data has timestamps; `text` is the form that Go prints. */
export interface GoTime {
  readonly kind: 'time';
  readonly text: string;
}

export interface GoList {
  readonly kind: 'list';
  readonly items: readonly GoValue[];
}

export interface GoMap {
  readonly kind: 'map';
  readonly entries: ReadonlyMap<string, GoValue>;
}

/** A free-form map with non-string keys. Go gives it a different type, which cannot be merged with a string-keyed map. */
export interface GoGeneralMap {
  readonly kind: 'general-map';
  readonly entries: readonly (readonly [key: GoValue, value: GoValue])[];
}

export interface GoStruct {
  readonly kind: 'struct';
  readonly fields: ReadonlyMap<string, GoValue>;
  /** Unknown fields, preserved unchanged. Set only when read with `keepsUnknown`. */
  readonly unknown?: ReadonlyMap<string, GoValue>;
}

/** A URL with the fields of Go's `net/url`, which are merged one by one. */
export interface GoUrl {
  readonly kind: 'url';
  readonly scheme: string;
  readonly opaque: string;
  /** `name:password` as Go writes it. Kept as one value because it cannot be merged. */
  readonly user: string | null;
  /** Written as `scheme:/path`, without `//`. */
  readonly omitHost: boolean;
  readonly host: string;
  readonly path: string;
  readonly rawPath: string;
  readonly forceQuery: boolean;
  readonly rawQuery: string;
  readonly fragment: string;
  readonly rawFragment: string;
}

/** A `maxSize` value in Talos 1.12 and later. It has both a byte size and a percentage; if both are set, the byte size is written. */
export interface GoSize {
  readonly kind: 'size';
  readonly bytes: string | null;
  readonly percentage: string | null;
}

export const EMPTY_STRUCT: GoStruct = { kind: 'struct', fields: new Map() };

export function isStruct(value: GoValue | undefined): value is GoStruct {
  return typeof value === 'object' && value?.kind === 'struct';
}

export function isList(value: GoValue | undefined): value is GoList {
  return typeof value === 'object' && value?.kind === 'list';
}

export function isMap(value: GoValue | undefined): value is GoMap {
  return typeof value === 'object' && value?.kind === 'map';
}
