/** Small values that processes share and change in turn: "this commit failed", "this webhook was sent". */
import { IchorError } from '../base/errors.ts';
import { refuseNewerFormat } from '../base/format-version.ts';
import { isRecord } from '../base/record.ts';

/** Values are JSON data; whoever reads one checks its shape. Both calls reject when the store cannot be reached. */
export interface Records {
  /** Undefined when there is none. */
  read(cluster: string, name: string): Promise<unknown>;
  /**
   * Replaces the value by what `change` makes of it, and resolves with that; undefined removes it. No update is lost: `change` is called again when
   * another process was faster, so only its last call counts.
   */
  update<Value>(cluster: string, name: string, change: (before: unknown) => Value): Promise<Value>;
}

/** Half of what a Kubernetes object can hold. It holds for files too, so that what works with one store works with the other. */
const MOST_BYTES = 512 * 1024;

export function recordText(value: unknown, name: string): string | undefined {
  if (value === undefined) return undefined;
  const text = JSON.stringify({ v: 1, value });
  if (Buffer.byteLength(text) <= MOST_BYTES) return text;
  throw new IchorError('failed', `the record ${name} cannot be kept: it is larger than ${MOST_BYTES / 1024} KiB`);
}

export function recordValue(text: string | undefined, name: string): unknown {
  if (text === undefined) return undefined;
  let stored: unknown;
  try {
    stored = JSON.parse(text);
  } catch {
    // Reported below.
  }
  refuseNewerFormat(stored, name, 1);
  if (isRecord(stored) && 'value' in stored) return stored['value'];
  throw new IchorError('invalid-input', `${name} is no record of Ichor`, { hint: 'Delete it.' });
}
