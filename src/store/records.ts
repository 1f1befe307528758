/** Small values that processes share and update atomically: "this commit failed", "this webhook was sent". */
import { IchorError } from '../base/errors.ts';
import { refuseNewerFormat } from '../base/format-version.ts';
import { isRecord } from '../base/record.ts';

/** Values are JSON data, and the caller must validate what it reads. Both methods reject if the store is unreachable. */
export interface Records {
  /** Returns undefined if the record does not exist. */
  read(cluster: string, name: string): Promise<unknown>;
  /**
   * Stores and resolves with the result of `change`; undefined deletes the record. `change` is called again after a write conflict, so no
   * update is lost, and only its last result counts.
   */
  update<Value>(cluster: string, name: string, change: (before: unknown) => Value): Promise<Value>;
}

/** Half the size limit of a Kubernetes object. The file store enforces it too, so that both stores behave alike. */
const MAX_RECORD_BYTES = 512 * 1024;

export function recordText(value: unknown, name: string): string | undefined {
  if (value === undefined) return undefined;

  const text = JSON.stringify({ v: 1, value });
  if (Buffer.byteLength(text) <= MAX_RECORD_BYTES) return text;

  throw new IchorError(
    'failed',
    `the record ${name} cannot be stored: it is larger than ${MAX_RECORD_BYTES / 1024} KiB`,
  );
}

export function recordValue(text: string | undefined, name: string): unknown {
  if (text === undefined) return undefined;

  let stored: unknown;
  try {
    stored = JSON.parse(text);
  } catch {
    // Invalid JSON is reported below, like any other invalid record.
  }

  refuseNewerFormat(stored, name, 1);
  if (isRecord(stored) && 'value' in stored) return stored['value'];

  throw new IchorError('invalid-input', `${name} is not an Ichor record`, { hint: 'Delete that record.' });
}
