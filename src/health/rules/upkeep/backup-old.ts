import { defineRule } from '../../rule.ts';
import { onCluster } from '../../search.ts';
import { ageText, backupDefect, newestGoodBackup, type ListedBackup } from '../../../backup/names.ts';
import { cure } from '../../remedy.ts';

export const backupOld = defineRule({
  id: 'backup-old',
  component: 'upkeep',
  reads: ['upkeep'],
  needs: ['backups'],
  title: 'The newest backup is older than `backup.maxAge`',
  why: 'A restore loses everything written since the backup.',
  remedy: ['Run ', cure('ichor backup'), '.'],
  severity: 'warning',
  find: onCluster(({ backups, at }) => {
    if (backups?.maxAgeMs === undefined || backups.listed.kind === 'unread') return false;

    const { maxAgeMs, hasJob } = backups;
    const newest = newestGoodBackup(backups.listed.value, at);
    if (newest !== undefined && at - newest.takenAt <= maxAgeMs) return false;

    const found =
      newest === undefined
        ? 'There is no backup.'
        : `The newest backup is ${ageText(at - newest.takenAt)} old (the limit is ${ageText(maxAgeMs)}).`;
    const evidence = [
      found,
      ...backups.listed.value.slice(0, 1).flatMap(whyNotCounted),
      ...(hasJob ? ['The CronJob talos-backup has not created a recent backup.'] : []),
    ];

    return { evidence, summary: () => evidence.join(' ') };
  }),
});

function whyNotCounted(backup: ListedBackup): readonly string[] {
  const defect = backupDefect(backup);
  if (defect === undefined) return [];

  const why = defect === 'empty' ? 'the file is empty' : 'its secrets bundle does not decrypt it';
  return [`${backup.name} is not usable: ${why}.`];
}
