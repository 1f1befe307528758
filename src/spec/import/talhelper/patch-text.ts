/** Helpers that parse, compare and locate patch texts. */
import { IchorError } from '../../../base/errors.ts';
import { isRecord } from '../../patch-facts.ts';
import { plainDocuments } from '../plain-yaml.ts';

/**
 * If a file ends in a block scalar without a final newline, the value has no trailing newline (YAML 1.2 §8.1.1.2). Adds the `-` chomping
 * indicator, so that the value stays the same when more text follows.
 */
export function chompFinalBlockScalar(text: string): string {
  if (text === '' || text.endsWith('\n')) return text;

  const lines = text.split('\n');
  const indent = (line: string): number =>
    line.trim() === '' ? Number.POSITIVE_INFINITY : line.length - line.trimStart().length;
  let lowest = Number.POSITIVE_INFINITY;

  for (let index = lines.length - 1; index >= 0; index -= 1) {
    const line = lines[index] ?? '';
    const column = line.length - line.replace(/^[\s-]*/, '').length;
    if (/:\s+[|>]\d?\s*$/.test(line) && column < lowest) lines[index] = line.replace(/([|>]\d?)\s*$/, '$1-');
    lowest = Math.min(lowest, indent(line));
    if (lines[index] !== line || lowest === 0) break;
  }

  return `${lines.join('\n')}\n`;
}

/** Returns undefined if an unsubstituted variable makes the YAML invalid. */
export function firstDocument(text: string | undefined): unknown {
  if (text === undefined) return undefined;
  try {
    return plainDocuments(text)[0];
  } catch (reason) {
    if (reason instanceof IchorError) return undefined;
    throw reason;
  }
}

/** Returns the value at a path such as `nodes[0].patches[1]`. */
export function valueAtPlace(root: unknown, place: string): unknown {
  let current = root;
  for (const step of place.split(/[.[\]]+/).filter((text) => text !== ''))
    current = Array.isArray(current) ? current[Number(step)] : isRecord(current) ? current[step] : undefined;
  return current;
}

export function sameValues(left: string, right: string): boolean {
  return JSON.stringify(plainDocuments(left), bigintReplacer) === JSON.stringify(plainDocuments(right), bigintReplacer);
}

function bigintReplacer(_: string, value: unknown): unknown {
  return typeof value === 'bigint' ? String(value) : value;
}
