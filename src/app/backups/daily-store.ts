/** Gives a run the daily backup of a cluster without backup settings. The backup writer is loaded only when one is due. */
import { isDailyBackupDue } from '../../backup/daily-backups.ts';
import type { DailyBackupStore } from '../../store/snapshots.ts';
import { sayWarning, type Host } from '../environment/host.ts';
import { listBackups } from './backup-places.ts';
import { dailyBackupPolicy } from './daily-policy.ts';
import type { BackupSubject } from './take-backup.ts';

export function openDailyBackups(host: Host, subject: BackupSubject): DailyBackupStore {
  const { cluster, environment } = subject;

  return {
    async isDue() {
      if ((await dailyBackupPolicy(host, cluster, environment)) !== 'taken') return false;

      return isDailyBackupDue(await listBackups(host, cluster, environment), environment.clock.now());
    },
    async save(chunks) {
      const { saveDailyBackup } = await import('./take-backup.ts');
      return saveDailyBackup(host, subject, chunks);
    },
    warn: (text) => sayWarning(host, text),
  };
}
