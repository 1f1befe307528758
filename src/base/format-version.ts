/** The version check of everything that Ichor stores: data from a newer Ichor is refused, never guessed at or skipped. */
import { IchorError } from './errors.ts';
import { isRecord } from './record.ts';

export class NewerFormatError extends IchorError {}

/**
 * Throws if the `v` of the stored value is above `newest`. Call it before checking the shape, which a newer format may have changed. A value without a
 * version passes. `name` is the file or record, as the user knows it.
 */
export function refuseNewerFormat(stored: unknown, name: string, newest: number): void {
  const version = isRecord(stored) ? stored['v'] : undefined;
  if (typeof version !== 'number' || version <= newest) return;

  throw new NewerFormatError(
    'invalid-input',
    `${name} was written by a newer Ichor: it has format ${version}, and this version reads up to ${newest}`,
    { hint: 'Upgrade Ichor, or use the version that wrote it.' },
  );
}

/** A catch handler that ignores every error except `NewerFormatError`. */
export function rethrowIfNewerFormat(reason: unknown): undefined {
  if (reason instanceof NewerFormatError) throw reason;
  return undefined;
}
