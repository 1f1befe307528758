/** Deletes the backups that the file's retention does not keep. */
import { openStoredDatabase } from '../backup/database-file.ts';
import { backupsIn, type ListedBackup } from '../backup/names.ts';
import type { BackupPlace } from '../backup/places/port.ts';
import { retained } from '../backup/retention.ts';
import { IchorError } from '../base/errors.ts';
import { NewerFormatError } from '../base/format-version.ts';
import type { Cluster } from '../spec/model.ts';
import type { Host } from './host.ts';
import { snapshotKeys } from './secrets.ts';

export interface PrunedBackup extends ListedBackup {
  /** Empty for one that is deleted. */
  readonly keptAs: readonly string[];
}

interface PruneRequest {
  readonly place: BackupPlace;
  readonly isDryRun: boolean;
  readonly now: number;
  /** The name of one that was just taken and read back. It is not opened, which would take a private key. */
  readonly verified?: string;
}

/** Clocks differ a little. */
const SKEW_MS = 60_000;

/**
 * Backups are verified from the newest down until one is good. That one always stays, and so do the damaged ones above it, which use up no
 * period. Where none is good, or a key is missing to tell, nothing is deleted. One that is dated ahead stays too, and counts for
 * nothing: as the newest, it would push out each new one.
 */
export async function pruneBackups(
  host: Host,
  cluster: Cluster,
  { place, isDryRun, now, verified }: PruneRequest,
): Promise<readonly PrunedBackup[]> {
  const retention = cluster.backup?.retention;
  if (retention === undefined)
    throw new IchorError('invalid-input', `${cluster.file} does not say which backups to keep`, {
      hint: 'Write `backup: { retention: { hourly: 24, daily: 7, weekly: 4 } }`, with your numbers.',
    });
  const all = (await backupsIn(place, cluster.name)).filter(({ source }) => source !== 'automatic');
  const backups = all.filter(({ name, takenAt }) => name === verified || takenAt <= now + SKEW_MS);
  const ahead = all.filter((one) => !backups.includes(one)).map((one) => ({ ...one, keptAs: ['dated ahead'] }));
  if (backups.length === 0) return ahead;
  const good = await newestGood(host, cluster, { place, verified }, backups);
  // Those of talos-backup lack the files and the bundle, so they must not push Ichor's own out.
  const kept = new Map(
    [...new Set(backups.map(({ source }) => source))].flatMap((source) => [
      ...retained(
        backups.filter((one, index) => one.source === source && index >= (good.get(source) ?? 0)),
        retention,
      ),
    ]),
  );
  const pruned = backups.map((backup, index): PrunedBackup => {
    const newest = good.get(backup.source) ?? Infinity;
    if (index < newest) return { ...backup, keptAs: ['damaged'] };
    const isNewest = index === newest || backup.name === verified;
    return { ...backup, keptAs: [...(isNewest ? ['newest good'] : []), ...(kept.get(backup) ?? [])] };
  });
  for (const { name, keptAs } of pruned) if (keptAs.length === 0 && !isDryRun) await place.remove(name);
  return [...ahead, ...pruned];
}

/** For each source, the index of its newest good backup. */
async function newestGood(
  host: Host,
  cluster: Cluster,
  { place, verified }: { readonly place: BackupPlace; readonly verified: string | undefined },
  backups: readonly ListedBackup[],
): Promise<ReadonlyMap<string, number>> {
  const { identities } = snapshotKeys(host, cluster);
  const good = new Map<string, number>();
  for (const [index, { name, location, source }] of backups.entries()) {
    if (name === verified && !good.has(source)) good.set(source, index);
    if (good.has(source)) continue;
    const why = await openStoredDatabase(place, name, { identities, signal: host.signal })
      .look()
      .then((look) => (look?.kind === 'whole' ? undefined : `${location} ${look?.why ?? 'is gone'}`), damageOf);
    if (why === undefined) good.set(source, index);
    else host.say(`warning: ${why}`);
  }
  if (good.size > 0) return good;
  throw new IchorError('failed', `no backup in ${place.locate()} is good`, {
    hint: 'Nothing was deleted. Take a new one with `ichor backup`.',
  });
}

function damageOf(reason: unknown): string {
  const isDamage = reason instanceof IchorError && reason.code === 'invalid-input';
  if (isDamage && !(reason instanceof NewerFormatError)) return reason.message;
  throw reason;
}
