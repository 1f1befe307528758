/**
 * The order in which Go's YAML library writes the keys of a map: numbers by value, texts in natural order (a9 before a10).
 */
import type { GoValue } from '../values/value.ts';
import { compareNatural } from './natural-order.ts';

/** Compares two map keys, like go-yaml's `keyList.Less`. */
export function compareKeys(left: GoValue, right: GoValue): number {
  const leftNumber = numberOf(left);
  const rightNumber = numberOf(right);
  if (leftNumber !== undefined && rightNumber !== undefined) return leftNumber - rightNumber;
  if (leftNumber !== undefined || rightNumber !== undefined) return leftNumber === undefined ? 1 : -1;
  return compareNatural(textOf(left), textOf(right));
}

function numberOf(key: GoValue): number | undefined {
  if (typeof key === 'boolean') return key ? 1 : 0;
  if (typeof key === 'bigint') return Number(key);
  return typeof key === 'object' && key?.kind === 'float' ? key.value : undefined;
}

function textOf(key: GoValue): string {
  if (typeof key === 'string') return key;
  return typeof key === 'object' && key?.kind === 'time' ? key.text : '';
}
