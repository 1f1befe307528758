import type { Rule } from '../../rule.ts';
import { onCluster } from '../../search.ts';
import { ageText, goodBackups } from '../../../backup/names.ts';
import { cure } from '../../remedy.ts';

export const backupOld: Rule = {
  id: 'backup-old',
  component: 'upkeep',
  reads: ['upkeep'],
  title: 'The newest backup is older than `backup.maxAge`',
  why: 'A restore loses everything written since the backup.',
  remedy: ['Run ', cure('ichor backup'), '.'],
  severity: 'warning',
  whyUnknown: ({ backups }) => backups?.listed.kind === 'unread' && backups.listed.why,
  find: onCluster(({ backups, at }) => {
    if (backups?.maxAgeMs === undefined || backups.listed.kind === 'unread') return false;

    const { maxAgeMs, hasJob } = backups;
    // Ignore automatic pre-upgrade backups and those dated far in the future: they would hide a job that has stopped.
    const counted = backups.listed.value.filter(
      ({ source, takenAt }) => source !== 'automatic' && takenAt <= at + maxAgeMs,
    );
    const [newest] = goodBackups(counted);
    if (newest !== undefined && at - newest.takenAt <= maxAgeMs) return false;

    const found =
      newest === undefined ? 'There is no backup' : `The newest backup is ${ageText(at - newest.takenAt)} old`;
    const evidence = [
      `${found} (wanted: at most ${ageText(maxAgeMs)} old).`,
      ...(counted[0]?.isMissingKey === true
        ? [`${counted[0].name} does not count: its secrets bundle does not decrypt it.`]
        : []),
      ...(hasJob ? ['The CronJob talos-backup has not created a recent backup.'] : []),
    ];

    return { evidence, summary: () => evidence.join(' ') };
  }),
};
