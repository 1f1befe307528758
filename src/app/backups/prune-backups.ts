/** Deletes old backups according to `backup.retention` in the cluster file. */
import { openStoredDatabase, requireIntactDatabase } from '../../backup/database-file.ts';
import { markMissingKey, missingKeyText, removeBackup } from '../../backup/missing-key.ts';
import { backupsIn, goodBackups, newestFirst, type ListedBackup } from '../../backup/names.ts';
import type { BackupPlace } from '../../backup/places/port.ts';
import { selectRetainedBackups, type Retention } from '../../backup/retention.ts';
import { IchorError } from '../../base/errors.ts';
import { NewerFormatError } from '../../base/format-version.ts';
import type { Cluster } from '../../spec/model.ts';
import { findMissingKeyInBackup } from './backup-keys.ts';
import { sayWarning, type Host } from '../environment/host.ts';
import { identitiesOf } from '../credentials/secrets.ts';

export interface PrunedBackup extends ListedBackup {
  /** The reasons to keep the backup. Empty if it is deleted. */
  readonly keptAs: readonly string[];
}

interface PruneRequest {
  readonly place: BackupPlace;
  readonly isDryRun: boolean;
  readonly now: number;
  /** The name of a backup that was just taken and verified. It is not opened again, since that needs a private key. */
  readonly verified?: string;
}

/** Tolerated clock skew. */
const SKEW_MS = 60_000;
const NEWEST_GOOD = 'newest good';
const KEY_MISSING = 'key missing';

/**
 * Verifies backups, newest first, until it finds a good one, which is always kept. Newer bad backups are kept too, but use no retention slot.
 * Deletes nothing if no backup is good or the age key is missing. A backup dated in the future is kept but ignored, because it would displace
 * every new backup.
 */
export async function pruneBackups(
  host: Host,
  cluster: Cluster,
  request: PruneRequest,
): Promise<readonly PrunedBackup[]> {
  const { place, isDryRun, now, verified } = request;
  const retention = cluster.backup?.retention;
  if (retention === undefined)
    throw new IchorError('invalid-input', `${cluster.file} does not say which backups to keep`, {
      hint: 'Set `backup: { retention: { hourly: 24, daily: 7, weekly: 4 } }`, and adjust the numbers.',
    });

  const all = (await backupsIn(place, cluster.name)).filter(
    ({ source }) => source === 'ichor' || source === 'talos-backup',
  );
  const backups = all.filter(({ name, takenAt }) => name === verified || takenAt <= now + SKEW_MS);
  const futureBackups = all.filter((one) => !backups.includes(one)).map((one) => ({ ...one, keptAs: ['dated ahead'] }));
  if (backups.length === 0) return futureBackups;

  const pruned: PrunedBackup[] = [];
  // Prune each source separately: talos-backup's snapshots lack the files and the bundle, so they must not displace Ichor's backups.
  for (const source of new Set(backups.map((one) => one.source))) {
    const own = backups.filter((one) => one.source === source);
    const bad = await leadingBadBackups(host, cluster, request, own);
    pruned.push(...bad, ...applyRetention(own.slice(bad.length), retention, verified));
  }

  if (!pruned.some(({ keptAs }) => keptAs.includes(NEWEST_GOOD)))
    throw new IchorError('failed', `no backup in ${place.locate()} is usable`, {
      hint: 'Nothing was deleted. Take a new backup with `ichor backup`.',
    });

  for (const [index, backup] of pruned.entries()) {
    if (backup.keptAs.length > 0 || isDryRun) continue;
    if (!(await removeBackup(place, backup))) pruned[index] = { ...backup, keptAs: ['locked'] };
  }

  return [...futureBackups, ...pruned.toSorted(newestFirst)];
}

/**
 * Decides which backups to keep. `backups[0]` must be restorable. A backup whose bundle lacks an encryption key expires normally, but never
 * takes the retention slot of a restorable backup.
 */
function applyRetention(
  backups: readonly ListedBackup[],
  retention: Retention,
  verified: string | undefined,
): readonly PrunedBackup[] {
  const amongGood = selectRetainedBackups(goodBackups(backups), retention);
  const amongAll = selectRetainedBackups(backups, retention);

  return backups.map((backup, index) => {
    if (backup.isMissingKey === true) return { ...backup, keptAs: amongAll.has(backup) ? [KEY_MISSING] : [] };
    const isNewest = index === 0 || backup.name === verified;
    return { ...backup, keptAs: [...(isNewest ? [NEWEST_GOOD] : []), ...(amongGood.get(backup) ?? [])] };
  });
}

/**
 * Returns the unusable backups that are newer than the newest restorable one. Marks those that lack an encryption key, so that backup listings
 * show them as unusable too.
 */
async function leadingBadBackups(
  host: Host,
  cluster: Cluster,
  { place, verified, isDryRun }: PruneRequest,
  backups: readonly ListedBackup[],
): Promise<readonly PrunedBackup[]> {
  const reading = { identities: identitiesOf(host, cluster), signal: host.signal };
  const bad: PrunedBackup[] = [];

  for (const backup of backups) {
    const { name, location } = backup;
    if (name === verified) break;

    const database = await requireIntactDatabase(openStoredDatabase(place, name, reading)).catch(damageMessageOrThrow);
    if (typeof database === 'string') {
      sayWarning(host, database);
      bad.push({ ...backup, keptAs: ['damaged'] });
      continue;
    }

    const missingKey = await findMissingKeyInBackup(host, database, cluster);
    if (missingKey === undefined && backup.isMissingKey !== true) break;

    bad.push({ ...backup, isMissingKey: true, keptAs: [KEY_MISSING] });
    if (missingKey === undefined) continue;

    sayWarning(host, `${location} ${missingKeyText(missingKey)}`);
    if (!isDryRun && backup.isMissingKey !== true) await markMissingKey(place, name, missingKey);
  }

  return bad;
}

function damageMessageOrThrow(reason: unknown): string {
  const isDamage = reason instanceof IchorError && ['invalid-input', 'not-found'].includes(reason.code);
  if (isDamage && !(reason instanceof NewerFormatError)) return reason.message;
  throw reason;
}
