/**
 * Converts JSON patches (RFC 6902) to strategic merges. Talos accepts JSON patches only for single-document configs. Since 1.12 most
 * configs have several documents, and talhelper then rejects a project with JSON patches.
 */
import { stringify } from 'yaml';
import { isRecord } from '../../patch-facts.ts';
import { plainDocuments } from '../plain-yaml.ts';

/** Returns undefined if the text is not a JSON patch or a merge cannot express it (list indices, tests, moves, empty values). */
export function jsonPatchToMerge(text: string): string | undefined {
  if (text.includes('{{')) return undefined;
  const [operations, ...others] = plainDocuments(text);
  if (!Array.isArray(operations) || operations.length === 0 || others.length > 0) return undefined;
  const merge: Record<string, unknown> = {};
  for (const operation of operations) if (!isRecord(operation) || !tryAddOperation(merge, operation)) return undefined;
  return stringify(merge, { compat: 'yaml-1.1', lineWidth: 0 });
}

function tryAddOperation(
  merge: Record<string, unknown>,
  { op, path, value }: Readonly<Record<string, unknown>>,
): boolean {
  if (typeof path !== 'string' || !path.startsWith('/')) return false;

  const steps = path
    .slice(1)
    .split('/')
    .map((step) => step.replaceAll('~1', '/').replaceAll('~0', '~'));
  if (op === 'remove') return trySetAtPath(merge, steps, { $patch: 'delete' });
  if (op === 'add' && steps.at(-1) === '-') return trySetAtPath(merge, steps.slice(0, -1), [value]);

  const isNumber = Number.isSafeInteger(value) && value !== 0;
  const isPlain = (typeof value === 'string' && value !== '') || typeof value === 'boolean' || isNumber;
  return (op === 'add' || op === 'replace') && isPlain && trySetAtPath(merge, steps, value);
}

/** Returns false if the path, or one of its parents, already has a value. */
function trySetAtPath(merge: Record<string, unknown>, steps: readonly string[], value: unknown): boolean {
  const [step, ...rest] = steps;
  if (step === undefined || step === '' || /^(?:-|[0-9]+)$/.test(step)) return false;
  if (rest.length === 0) {
    if (Object.hasOwn(merge, step)) return false;
    merge[step] = value;
    return true;
  }

  merge[step] ??= {};
  const inner = merge[step];
  return isMergeableMap(inner) && trySetAtPath(inner, rest, value);
}

function isMergeableMap(value: unknown): value is Record<string, unknown> {
  return isRecord(value) && !Object.hasOwn(value, '$patch');
}
