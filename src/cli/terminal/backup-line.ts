/** Formats the line on backups of `status` and the doctor. It says what Ichor knows, since other tools may have backups. */
import { ageText } from '../../backup/names.ts';
import { counted } from '../../base/plural.ts';
import { NO_BACKUP_RULE, type BackupSummary } from '../../health/gather/protection.ts';
import type { Colours } from '../output.ts';

export function renderBackupLine(summary: BackupSummary, now: number, colours: Colours): string {
  const line = `Backups: ${etcdText(summary, now)}; ${claimsText(summary)}`;

  return summary.isWarning ? `${colours.yellow('!')} ${line} ${colours.dim(`[${NO_BACKUP_RULE}]`)}` : line;
}

function etcdText({ etcd }: BackupSummary, now: number): string {
  if (etcd === 'unread') return 'those of etcd cannot be listed';

  return etcd === 'none' ? 'none known of etcd' : `etcd ${ageText(Math.max(now - etcd, 0))} old`;
}

function claimsText({ claims, savedClaims }: BackupSummary): string {
  if (claims === undefined) return 'the PVCs cannot be read';
  if (claims === 0) return 'no node-local PVCs';

  const all = counted(claims, 'node-local PVC');
  if (savedClaims === undefined) return `those of ${all} are not read`;

  return savedClaims === 0 ? `none known of ${all}` : `${savedClaims} of ${all} saved`;
}
