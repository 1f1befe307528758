/**
 * Handles backups whose secrets bundle does not decrypt their Secrets. Such a backup holds etcd's data, but cannot restore the cluster alone.
 * A marker file flags it for listings and schedules, which have no private key and never open a backup.
 */
import { Readable } from 'node:stream';
import { IchorError } from '../base/errors.ts';
import { RetainedError, type BackupPlace } from './places/port.ts';

/** The backup was stored intact, but the bundle lacks a key. Retrying with another node's snapshot would not help. */
export class MissingKeyError extends IchorError {
  constructor(location: string, bundle: string, key: string) {
    super(
      'failed',
      `${bundle} does not decrypt the cluster's Secrets: it lacks the ${key}. etcd is saved as ${location}, but that backup cannot restore the cluster alone`,
      {
        hint: 'The bundle is probably outdated. Get the bundle that the last `ichor rotate` wrote (`git pull`), and run the command again. No older backup was deleted.',
      },
    );
  }
}

/** Describes the missing key. The text is printed after the backup's name. */
export function missingKeyText(key: string): string {
  return `was saved with a secrets bundle that does not decrypt its Secrets: the bundle lacks the ${key}`;
}

/** The marker file's name. It has a prefix, so that neither the glob `CLUSTER-*` nor an older Ichor mistakes it for a backup. */
export function markerName(backup: string): string {
  return `missing-key.${backup}.json`;
}

export function markMissingKey(place: BackupPlace, backup: string, missingKey: string): Promise<void> {
  const text = `${JSON.stringify({ v: 1, backup, missingKey })}\n`;
  return place.write(markerName(backup), Readable.from([Buffer.from(text)]));
}

/** Deletes the marker last, so that the backup never appears usable. Resolves with false if the storage has locked the backup against deletion. */
export async function removeBackup(
  place: BackupPlace,
  { name, isMissingKey }: { readonly name: string; readonly isMissingKey?: boolean },
): Promise<boolean> {
  try {
    await place.remove(name);
    if (isMissingKey === true) await place.remove(markerName(name));
    return true;
  } catch (reason) {
    if (reason instanceof RetainedError) return false;
    throw reason;
  }
}
