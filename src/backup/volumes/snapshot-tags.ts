/** Turns restic's snapshots into backups of PVCs, by the tags that the feature's script gives them. */
import { posix } from 'node:path';
import { fieldsOf, listField, textField } from '../../base/record.ts';
import { visibleText } from '../../base/visible-text.ts';
import { newestFirst } from '../names.ts';
import type { VolumeBackup } from './port.ts';
import type { ResticSnapshot } from './restic-snapshots.ts';

/** Newest first. */
export function volumeBackupsOf(snapshots: readonly ResticSnapshot[]): readonly VolumeBackup[] {
  return snapshots.flatMap((snapshot) => volumeBackupOf(snapshot) ?? []).toSorted(newestFirst);
}

/** Undefined for a snapshot that somebody else has made. The fields go into commands, so each must have its exact form. */
function volumeBackupOf({ id, fields }: ResticSnapshot): VolumeBackup | undefined {
  const tags = listField(fields, 'tags').map(String);
  const tagged = (pattern: RegExp): string | undefined => tags.map((tag) => pattern.exec(tag)?.[1]).find(Boolean);

  const claim = tagged(/^pvc=([a-z0-9-]+\/[a-z0-9.-]+)$/);
  const history = tagged(/^history=([0-9a-f]{8})$/);
  const since = tagged(/^since=(\d{1,12})$/);
  const folder = posix.basename(String(listField(fields, 'paths')[0]));
  const takenAt = Date.parse(textField(fields, 'time') ?? '');
  if (!claim || !history || !since || !/^pvc-[\w.-]+$/.test(folder) || Number.isNaN(takenAt)) return undefined;

  const summary = fieldsOf(fields['summary']);
  const count = (name: string): number => Number(summary[name]) || 0;
  const usedKiB = Number(/^\/ichor\/used-kib=(\d+)$/.exec(String(listField(fields, 'excludes')[0]))?.[1]);

  return {
    id,
    claim,
    takenAt,
    node: visibleText(textField(fields, 'hostname') ?? ''),
    folder,
    history,
    since: Number(since) * 1_000,
    occasion: (['before-wipe', 'before-restore'] as const).find((tag) => tags.includes(tag)) ?? 'scheduled',
    ...(tags.includes('fresh') && { isFresh: true }),
    ...(tags.includes('incomplete') && { isIncomplete: true }),
    sizeBytes: count('total_bytes_processed'),
    ...(usedKiB > 0 && { usedBytes: usedKiB * 1_024 }),
    entries: count('total_files_processed') + count('dirs_new') + count('dirs_changed') + count('dirs_unmodified'),
  };
}
