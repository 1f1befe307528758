import { oldText, timeText } from '../../../backup/names.ts';
import { visibleText } from '../../../base/visible-text.ts';
import type { ClaimEvidence, JobEvidence } from '../../gather/volume-backups.ts';
import { conditional } from '../../remedy.ts';
import { defineRule } from '../../rule.ts';

export const volumeBackupFailed = defineRule({
  id: 'volume-backup-failed',
  component: 'upkeep',
  reads: ['observation', 'upkeep'],
  uses: ['volumeBackups'],
  title: 'A PVC backup has failed or is overdue',
  why: 'If the disk fails, you lose everything written since the last backup.',
  remedy: [
    'Fix the cause. Then wait for the next scheduled backup, or run ',
    conditional('ichor backup --volumes'),
    '.',
  ],
  severity: 'warning',
  find: ({ volumeBackups, at }) =>
    volumeBackups.jobs.flatMap((job) => {
      const claims = volumeBackups.claims.filter(({ node, coverage }) => node === job.node && coverage === 'covered');
      const evidence = [...failureOf(job), ...claims.flatMap((claim) => lapseOf(claim, at))];
      if (evidence.length === 0) return [];

      const lines = [...evidence, ...stallOf(job)];
      return {
        node: job.node,
        subject: job.node,
        evidence: lines,
        summary: () => lines.join(' '),
      };
    }),
});

function failureOf({ node, state, startedAt = 0 }: JobEvidence): readonly string[] {
  if (state?.kind !== 'failed') return [];
  const reason = visibleText((state.why ?? 'its pod has left no message').split('\n').join('; ')).replace(/\.$/, '');

  return [`The backup of the PVCs on ${node} failed at ${timeText(startedAt)}: ${reason}.`];
}

function lapseOf(
  { claim, folder, backedUpAt, overdueAt = Infinity, unrestored, deadVolume }: ClaimEvidence,
  now: number,
): readonly string[] {
  // A folder that a restore would bring back is the matter of `volume-not-restored`.
  if (folder === 'missing')
    return unrestored ? [] : [`The directory of ${claim} is missing, so it cannot be backed up.`];
  if (folder === 'empty' || deadVolume !== undefined || now <= overdueAt) return [];

  return [
    backedUpAt === undefined
      ? `${claim} has no backup.`
      : `The last backup of ${claim} is ${oldText(now - backedUpAt)}.`,
  ];
}

function stallOf({ name, isSuspended, state }: JobEvidence): readonly string[] {
  if (isSuspended) return [`The CronJob ${name} is suspended.`];

  return state?.kind === 'pending' ? [`The job's pod does not start: ${visibleText(state.why ?? 'Pending')}`] : [];
}
