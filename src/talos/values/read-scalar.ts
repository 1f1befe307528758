/**
 * How a YAML scalar becomes a Go string, boolean, number or duration: the rules of Talos' YAML library, per minor.
 */
import type { IchorError } from '../../base/errors.ts';
import { isAtLeastMinor } from '../../catalog/version.ts';
import type { TalosMinor } from '../../catalog/versions.ts';
import type { ScalarName } from '../documents/tables.ts';
import type { ScalarNode, YamlNode } from '../yaml/node.ts';
import { parseDuration } from './sizes.ts';
import type { GoValue } from './value.ts';
import { LineError } from '../yaml/line-error.ts';

/** The error for a value of the wrong type. */
export function mismatch(node: YamlNode, wanted: string): IchorError {
  const found =
    node.kind === 'scalar'
      ? describe(node)
      : node.kind === 'seq'
        ? 'a list'
        : node.kind === 'map'
          ? 'a map'
          : 'a reference';
  return new LineError(node.at.line, `expected ${wanted}, got ${found}`);
}

/** Reads a scalar into a string field. Numbers and booleans become strings. */
export function readText(node: ScalarNode, minor: TalosMinor): string {
  // Only the YAML library of Talos 1.14 refuses a date here.
  if (node.resolved.kind === 'timestamp' && minor === '1.14') throw mismatch(node, 'a string');
  return node.text;
}

export function readScalar(name: ScalarName, node: ScalarNode, minor: TalosMinor): GoValue {
  switch (name) {
    case 'string':
      return readText(node, minor);
    case 'bool':
      return readBoolean(node);
    case 'duration':
      return readDuration(node, minor);
    case 'float64':
      return readFloat(node);
    case 'bytes':
      throw mismatch(node, 'a list of numbers');
    default:
      return readInteger(name, node, minor);
  }
}

export function readInteger(name: string, node: ScalarNode, minor: TalosMinor): bigint {
  const value = wholeNumber(name, node, minor);
  const { min, max } = integerBounds(name);
  if (value === undefined || value < min || value > max) throw mismatch(node, `a number of type ${name}`);
  return value;
}

function readBoolean(node: ScalarNode): boolean {
  if (node.resolved.kind === 'bool') return node.resolved.value;
  if (node.resolved.kind === 'str' && /^(?:y|Y|yes|Yes|YES|on|On|ON)$/.test(node.text)) return true;
  if (node.resolved.kind === 'str' && /^(?:n|N|no|No|NO|off|Off|OFF)$/.test(node.text)) return false;
  throw mismatch(node, 'true or false');
}

function readDuration(node: ScalarNode, minor: TalosMinor): bigint {
  if (node.resolved.kind === 'int' && node.resolved.value === 0n && isAtLeastMinor(minor, '1.13')) return 0n;
  // Talos 1.14 reads a number as nanoseconds, but only if it is written as a float.
  if (node.resolved.kind === 'float' && minor === '1.14') return readInteger('int64', node, minor);
  const value = node.resolved.kind === 'str' ? parseDuration(node.text) : undefined;
  if (value === undefined) throw mismatch(node, 'a duration such as 5m or 1h30m');
  return value;
}

function readFloat(node: ScalarNode): GoValue {
  if (node.resolved.kind === 'float') return { kind: 'float', value: node.resolved.value };
  if (node.resolved.kind === 'int') return { kind: 'float', value: Number(node.resolved.value) };
  throw mismatch(node, 'a number');
}

/** Talos 1.11 and 1.12 truncate fractions. Later versions reject them. */
function wholeNumber(name: string, node: ScalarNode, minor: TalosMinor): bigint | undefined {
  if (node.resolved.kind === 'int') return node.resolved.value;
  if (node.resolved.kind !== 'float') return undefined;
  const { value } = node.resolved;
  if (!isAtLeastMinor(minor, '1.13')) return truncateFloat(value, name.startsWith('u'));
  return Number.isInteger(value) ? BigInt(value) : undefined;
}

/** Talos 1.11 and 1.12 check only the upper bound. Below the lower bound, Go's conversion wraps around on amd64. */
function truncateFloat(value: number, isUnsigned: boolean): bigint | undefined {
  const limit = isUnsigned ? 2 ** 64 : 2 ** 63;
  if (Number.isNaN(value) || value > limit) return undefined;
  const wrapped = isUnsigned ? 2n ** 63n : -(2n ** 63n);
  if (value === limit || value < -(2 ** 63)) return wrapped;
  const whole = BigInt(Math.trunc(value));
  return isUnsigned ? BigInt.asUintN(64, whole) : whole;
}

function integerBounds(name: string): { readonly min: bigint; readonly max: bigint } {
  const bits = BigInt(/[0-9]+$/.exec(name)?.[0] ?? '64');
  return name.startsWith('u')
    ? { min: 0n, max: 2n ** bits - 1n }
    : { min: -(2n ** (bits - 1n)), max: 2n ** (bits - 1n) - 1n };
}

function describe(node: ScalarNode): string {
  // Never print a string's value: it may be a misplaced secret.
  switch (node.resolved.kind) {
    case 'str':
      return 'a string';
    case 'bool':
      return `the boolean ${node.text}`;
    case 'null':
      return 'nothing';
    case 'timestamp':
      return 'a date';
    default:
      return 'a number';
  }
}
