/** The line of `ichor status` about a backup that is older than the file wants. */
import { ageText, goodBackups, type ListedBackup } from '../backup/names.ts';
import { installWants } from '../catalog/features/addon.ts';
import type { Cluster } from '../spec/model.ts';
import { listBackupsInTime } from './backup-places.ts';
import type { StatusFacts, StatusLine } from './status-lines.ts';

export async function oldBackup({ host, cluster, surroundings }: StatusFacts): Promise<readonly StatusLine[]> {
  if (cluster.backup?.maxAgeMs === undefined) return [];
  return backupLines(cluster, await listBackupsInTime(host, cluster, surroundings), surroundings.clock.now());
}

/** Copies from before upgrades do not count, nor those with a date far ahead: they would hide a job that has stopped. */
export function backupLines(cluster: Cluster, backups: readonly ListedBackup[], now: number): readonly StatusLine[] {
  const wanted = cluster.backup?.maxAgeMs;
  if (wanted === undefined) return [];
  const counted = backups.filter(({ source, takenAt }) => source !== 'automatic' && takenAt <= now + wanted);
  const [newest] = goodBackups(counted);
  const ageMs = newest && now - newest.takenAt;
  if (ageMs !== undefined && ageMs <= wanted) return [];
  const found = ageMs === undefined ? 'There is no backup' : `The newest backup is ${ageText(ageMs)} old`;
  const hasJob = cluster.features.some(({ name, options }) => name === 'etcd-backup' && installWants(options));
  const job = hasJob ? ' The CronJob talos-backup has not delivered one.' : '';
  const bad =
    counted[0]?.isMissingKey === true
      ? ` ${counted[0].name} does not count: its secrets bundle does not decrypt it.`
      : '';
  return [
    {
      severity: 'warning',
      text: `${found} (wanted: at most ${ageText(wanted)} old).${bad}${job}`,
      fix: 'ichor backup',
    },
  ];
}
