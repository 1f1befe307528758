/** The names and the retention of the backups that a run saves before it changes the cluster. */
import { basename } from 'node:path';
import type { SnapshotOccasion } from '../store/snapshots.ts';
import { removeBackup } from './missing-key.ts';
import { backupsIn, goodBackups, timeForName } from './names.ts';
import type { BackupPlace } from './places/port.ts';
import { openBackupWriter, writeVerified, type BackupSettings, type TakenBackup } from './write-backup.ts';

const COPIES_TO_KEEP = 3;
/** Matches the file names that may be pruned. `.db` is for earlier Ichor versions, which saved a bare snapshot. */
const PRUNABLE_NAME = /^etcd-\d{4}-\d\d-\d\dT\d\d-\d\d-\d\d(-resumed)?\.(db|tar)(\.age)?(\.part)?$/;

/** Saves a copy and reads it back, then prunes older copies. Prunes nothing if the secrets bundle cannot decrypt the new copy's Secrets. */
export async function saveAutomaticCopy(
  snapshot: AsyncIterable<Uint8Array>,
  occasion: SnapshotOccasion,
  settings: Omit<BackupSettings, 'nameAt'>,
): Promise<TakenBackup> {
  const ending = `${suffixFor(occasion)}.tar${settings.recipients.length === 0 ? '' : '.age'}`;
  const write = await openBackupWriter({ ...settings, nameAt: (time) => `etcd-${timeForName(time)}${ending}` });
  const taken = await write(snapshot);
  const name = basename(taken.location);
  if (PRUNABLE_NAME.test(name) && taken.manifest.missingKey === undefined) await pruneCopies(settings.place, name);
  return taken;
}

/** Copies a saved backup to another place, reads it back, and prunes the older copies there. */
export async function copyAutomaticCopy(name: string, from: BackupPlace, to: BackupPlace): Promise<void> {
  await writeVerified(to, { name }, from.read(name));
  await pruneCopies(to, name);
}

function suffixFor({ isBeforeRecovery, isBeforeWipe, isResumed }: SnapshotOccasion): string {
  if (isBeforeRecovery === true) return '-before-recovery';
  if (isBeforeWipe === true) return '-before-wipe';
  return isResumed === true ? '-resumed' : '';
}

/** Keeps the last three good copies, not counting those of resumed upgrades. The new copy stays even if the clock was set back. */
async function pruneCopies(place: BackupPlace, newName: string): Promise<void> {
  const others = (await backupsIn(place, undefined)).filter(({ name }) => PRUNABLE_NAME.test(name) && name !== newName);
  const kept = goodBackups(others)
    .filter(({ name }) => !name.includes('-resumed'))
    .slice(0, newName.includes('-resumed') ? COPIES_TO_KEEP : COPIES_TO_KEEP - 1);
  for (const copy of others) if (!kept.includes(copy)) await removeBackup(place, copy);
  for (const name of (await place.listUnfinished?.()) ?? []) if (PRUNABLE_NAME.test(name)) await place.remove(name);
}
