/** Formats the line on backups of `status` and the doctor. It says what Ichor knows, since other tools may have backups. */
import { oldText } from '../../backup/names.ts';
import { counted, plural } from '../../base/plural.ts';
import { NO_BACKUP_RULE, type BackupSummary } from '../../health/gather/protection.ts';
import type { Colours } from './colours.ts';
import { dailyBackupAdvice } from '../../app/views/backups.ts';
import type { Cause } from '../../health/diagnose.ts';

/** The rules that warn about the state of the backups, the most urgent first. Those about a PVC's lost files are not among them. */
const BACKUP_RULES = ['backups-unreadable', 'volume-backup-failed', 'backup-old', 'volume-not-covered'];

/** The line is no warning if one of `causes` already warns about the backups. */
export function renderBackupLine(
  summary: BackupSummary,
  { now, causes }: { readonly now: number; readonly causes: readonly Cause[] },
  colours: Colours,
): string {
  const line = [...stateSentences(summary, now), dailyBackupAdvice(summary.daily) ?? []].flat().join(' ');
  const isWarning = summary.isWarning && backupWarnings(causes).length === 0;

  return isWarning ? `${colours.yellow('!')} ${line} ${colours.dim(`[${NO_BACKUP_RULE}]`)}` : line;
}

/** Keeps only the most urgent warning about backups, which then says that the doctor has more. */
export function withOneBackupWarning(causes: readonly Cause[]): readonly Cause[] {
  const [first, ...others] = backupWarnings(causes);
  if (first === undefined || others.length === 0) return causes;

  const summary = `${first.summary} \`ichor doctor\` shows ${counted(others.length, 'more backup warning')}.`;

  return causes
    .filter((cause) => !others.includes(cause))
    .map((cause) => (cause === first ? { ...first, summary } : cause));
}

function backupWarnings(causes: readonly Cause[]): readonly Cause[] {
  return BACKUP_RULES.flatMap((id) => causes.filter(({ rule, severity }) => rule === id && severity === 'warning'));
}

function stateSentences(summary: BackupSummary, now: number): readonly string[] {
  const { etcd, claims = 0, savedClaims } = summary;
  if (etcd === 'none' && claims > 0 && savedClaims === 0)
    return [`No backup found for etcd or for ${counted(claims, 'node-local PVC')}.`];

  return [etcdSentence(summary, now), claimsSentence(summary) ?? []].flat();
}

function etcdSentence({ etcd }: BackupSummary, now: number): string {
  if (etcd === 'unread') return 'The etcd backups cannot be listed.';
  if (etcd === 'none') return 'No backup found for etcd.';

  return `The last etcd backup is ${oldText(now - etcd)}.`;
}

/** Undefined if the cluster has no node-local PVC. */
function claimsSentence({ claims, savedClaims }: BackupSummary): string | undefined {
  if (claims === undefined) return 'The PVCs cannot be read.';
  if (claims === 0) return undefined;

  const all = counted(claims, 'node-local PVC');
  if (savedClaims === undefined) return `The backups of ${all} were not checked.`;
  if (savedClaims === 0) return `No backup found for ${all}.`;

  return `${savedClaims} of ${all} ${plural(savedClaims, 'has', 'have')} a backup.`;
}
