/** Formats backup results, lists, summaries and rehearsals. */
import type { PrunedBackup } from '../../app/backups/prune-backups.ts';
import type { Rehearsal } from '../../app/backups/rehearse-restore.ts';
import type { WholeDatabase } from '../../backup/database-file.ts';
import { ageText, sourceText, timeText, type ListedBackup } from '../../backup/names.ts';
import type { VolumeBackup } from '../../backup/volumes/port.ts';
import type { TakenBackup } from '../../backup/write-backup.ts';
import { decimalSize } from '../../base/byte-size.ts';
import { counted } from '../../base/plural.ts';
import { renderTable } from './table.ts';

/** A printable summary of a verified backup, without file contents or secret values. */
export function summaryOf(location: string, database: WholeDatabase) {
  const { archive, contents, takenAt, revision, sizeBytes, hasChecksum, isEncrypted = false } = database;
  const { cluster, talos, files = [], notIncluded = [] } = archive?.manifest ?? {};
  const { kubernetes, etcd, nodes, alarms } = contents;

  return {
    location,
    cluster,
    takenAt,
    isEncrypted,
    talos,
    kubernetes,
    etcd,
    revision,
    sizeBytes,
    hasChecksum,
    nodes,
    alarms,
    files: files.map(({ path }) => path),
    notIncluded,
    secretsKeys: contents.secretKeys.map(({ provider, name, count }) => ({ provider, name, count })),
  };
}

type Summary = ReturnType<typeof summaryOf>;

export function renderSavedBackup({ location, sizeBytes, recipients, manifest }: TakenBackup): string {
  const encrypted = `for ${recipients.join(', ')}`;
  return renderFactList(`Saved ${location} (${decimalSize(sizeBytes)})`, {
    versions: versionsText(manifest),
    revision: String(manifest.revision),
    files: manifest.files.map(({ path }) => path).join(', '),
    'not included': manifest.notIncluded.join(', '),
    encrypted: recipients.length === 0 ? 'no' : encrypted,
  });
}

export function renderBackups(backups: readonly ListedBackup[], now: number): string {
  return renderTable(
    ['TAKEN', 'AGE', 'SIZE', 'BY', 'BACKUP'],
    backups.map((backup) => [
      timeText(backup.takenAt),
      ageText(now - backup.takenAt),
      decimalSize(backup.sizeBytes),
      sourceText(backup),
      backup.location,
    ]),
  );
}

export function renderPruned(backups: readonly PrunedBackup[], isDryRun: boolean): string {
  const deleted = backups.filter(({ keptAs }) => keptAs.length === 0).length;
  const total = `${isDryRun ? 'Would delete' : 'Deleted'} ${counted(deleted, 'backup')}; ${backups.length - deleted} kept.`;
  const rows = backups.map(({ name, keptAs }) => [name, keptAs.length === 0 ? 'delete' : `keep: ${keptAs.join(', ')}`]);
  return rows.length === 0 ? total : `${renderTable(['BACKUP', 'ACTION'], rows)}\n\n${total}`;
}

export function renderSummary(backup: Summary): string {
  const noChecksumText = 'none (a raw copy of etcd’s file, so corrupt values cannot be detected)';
  return renderFactList(`${backup.location} is intact`, {
    cluster: backup.cluster,
    taken: backup.takenAt === undefined ? 'unknown' : timeText(backup.takenAt),
    versions: versionsText(backup),
    database: `${decimalSize(backup.sizeBytes)}, revision ${backup.revision}`,
    checksum: backup.hasChecksum ? undefined : noChecksumText,
    alarms: backup.alarms.join(', '),
    nodes: backup.nodes.join(', '),
    Secrets: backup.secretsKeys
      .map(({ count, provider, name }) => `${count} encrypted with ${provider} key "${name}"`)
      .join(', '),
    files: backup.files.join(', '),
    'not included': backup.notIncluded.join(', '),
    encrypted: backup.isEncrypted ? undefined : 'no',
  });
}

const SHOWN_RESOURCES = 8;

export function renderRehearsal(backup: Summary, { servedBy, objects, decrypted, notChecked }: Rehearsal): string {
  const counts = Object.entries(objects).toSorted(([, one], [, other]) => other - one);
  const total = counts.reduce((sum, [, count]) => sum + count, 0);
  const topResources = counts.slice(0, SHOWN_RESOURCES).map(([resource, count]) => `${resource} (${count})`);

  return [
    renderSummary(backup),
    '',
    `${servedBy === undefined ? 'The backup contains' : `etcd ${servedBy} started from the backup and is serving`} ${counted(total, 'object')}: ${topResources.join(', ')}${counts.length > topResources.length ? ' and others' : ''}.`,
    ...decrypted.map(
      ({ secret, key, bundle }) => `Key "${key}" from ${bundle} successfully decrypted Secret ${secret}.`,
    ),
    ...notChecked,
    'No cluster was touched.',
  ].join('\n');
}

function renderFactList(title: string, facts: Readonly<Record<string, string | undefined>>): string {
  const lines = Object.entries(facts).flatMap(([name, text]) => (text ? `  ${name.padEnd(14)}${text}` : []));
  return [title, ...lines].join('\n');
}

function versionsText({ talos, kubernetes, etcd }: Partial<Pick<Summary, 'talos' | 'kubernetes' | 'etcd'>>): string {
  return Object.entries({ Talos: talos, Kubernetes: kubernetes, etcd: etcd?.replace(/\.0$/, '') })
    .flatMap(([product, version]) => (version === undefined ? [] : `${product} ${version}`))
    .join(', ');
}

/** One row for each backup. A PVC's histories stand apart, the one that began last first. */
export function renderVolumeBackups(backups: readonly VolumeBackup[], now: number): string {
  if (backups.length === 0) return 'No PVC has a backup yet.';

  const sorted = backups.toSorted(
    (one, other) => one.claim.localeCompare(other.claim) || other.since - one.since || other.takenAt - one.takenAt,
  );

  return renderTable(
    ['PVC', 'HISTORY', 'TAKEN', 'AGE', 'SIZE', 'NOTE'],
    sorted.map(({ claim, history, takenAt, sizeBytes, occasion, isIncomplete }) => [
      claim,
      history,
      timeText(takenAt),
      ageText(now - takenAt),
      decimalSize(sizeBytes),
      isIncomplete ? 'incomplete' : OCCASION_NOTES[occasion],
    ]),
  );
}

const OCCASION_NOTES = { scheduled: '', 'before-wipe': 'before a wipe', 'before-restore': 'replaced' } as const;
