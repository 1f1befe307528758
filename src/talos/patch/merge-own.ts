/**
 * Merge rules for types with a custom format. Before Talos 1.14.5, sizes and selectors are overwritten even by unset values, URLs merge by component, and the rest
 * are replaced whole.
 */
import { isAtLeastMinor } from '../../catalog/version.ts';
import { hasBackport } from '../documents/patch-releases.ts';
import type { CustomType } from '../values/own-format.ts';
import { isZeroCustomType } from '../values/own-format.ts';
import type { GoUrl, GoValue } from '../values/value.ts';
import { notMergeable } from './merge-place.ts';
import type { MergePosition } from './merge-place.ts';

export function mergeCustomType(type: CustomType, left: GoValue, right: GoValue, place: MergePosition): GoValue {
  const name = type.name.slice(type.name.indexOf('.') + 1);
  switch (name) {
    case 'Expression':
    case 'ByteSize':
      return mergeOverwriting(left, right, place);
    case 'Size':
      return mergeSize(left, right, place);
    case 'Endpoint':
    case 'URL':
      return mergeUrl(left, right, place);
    case 'InstallDiskSizeMatcher':
      throw notMergeable(place, 'a size condition');
    case 'HardwareAddr':
    case 'Base64Bytes':
      return right === null ? left : right;
    case 'Addr':
    case 'Prefix':
    case 'AddrPort':
      // Only 1.14 can merge addresses. Earlier versions fail, because reflection cannot set their private fields.
      if (!isAtLeastMinor(type.minor, '1.14') && !type.shape.ownMerge) throw notMergeable(place, 'an address');
      return isZeroCustomType(type, right) ? left : right;
    default:
      if (name.startsWith('PEMEncoded')) return right;
      return place.overwrites || !isZeroCustomType(type, right) ? right : left;
  }
}

/** Before 1.14.5, Talos overwrites the value even if the patch leaves it unset, so the old value is lost unless `keepsSelectors` is on. */
function mergeOverwriting(left: GoValue, right: GoValue, place: MergePosition): GoValue {
  if (right !== null || left === null) return right;

  const { keepsSelectors, minor, patch } = place.context;
  if (keepsSelectors || hasBackport(minor, patch, { '1.14': 5 })) return left;

  place.context.lost(place.path);
  return right;
}

/** Before 1.15, Talos merges bytes and percentage as separate fields and prefers bytes, so a percentage never replaces a byte size. */
function mergeSize(left: GoValue, right: GoValue, place: MergePosition): GoValue {
  if (typeof left !== 'object' || left?.kind !== 'size' || typeof right !== 'object' || right?.kind !== 'size')
    return right;
  if (place.context.keepsSelectors || isAtLeastMinor(place.context.minor, '1.15'))
    return right.bytes === null && right.percentage === null ? left : right;
  return { kind: 'size', bytes: right.bytes ?? left.bytes, percentage: right.percentage ?? left.percentage };
}

function mergeUrl(left: GoValue, right: GoValue, place: MergePosition): GoValue {
  if (right === null) return left;
  if (!isUrl(left) || !isUrl(right)) return right;
  if (left.user !== null && right.user !== null) throw notMergeable(place, 'a URL with a user name');

  return {
    kind: 'url',
    scheme: right.scheme || left.scheme,
    opaque: right.opaque || left.opaque,
    user: right.user ?? left.user,
    omitHost: right.omitHost,
    host: right.host || left.host,
    path: right.path || left.path,
    rawPath: right.rawPath || left.rawPath,
    forceQuery: right.forceQuery,
    rawQuery: right.rawQuery || left.rawQuery,
    fragment: right.fragment || left.fragment,
    rawFragment: right.rawFragment || left.rawFragment,
  };
}

function isUrl(value: GoValue): value is GoUrl {
  return typeof value === 'object' && value?.kind === 'url';
}
