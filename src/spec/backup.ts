/** The model of `backup` in the cluster file. */
import { asFolderLocation } from '../catalog/backup-location.ts';
import type { BackupSpec } from '../catalog/features/feature.ts';
import type { DocumentInput } from './schema/document.ts';
import { resolveRelativeToFile } from './secret-reference.ts';

const UNIT_MS: Readonly<Record<string, number>> = { m: 60_000, h: 3_600_000, d: 86_400_000 };

export function backupOf(written: NonNullable<DocumentInput['backup']>, file: string): BackupSpec {
  const { to, s3 = {}, recipients = [], retention, maxAge, every } = written;
  return {
    to: to === undefined || to.startsWith('s3://') ? to : asFolderLocation(resolveRelativeToFile(file, to)),
    s3,
    caFile: s3.ca && resolveRelativeToFile(file, s3.ca),
    recipients,
    retention,
    maxAgeMs: parseDurationMs(maxAge),
    everyMs: parseDurationMs(every),
  };
}

function parseDurationMs(text: string | undefined): number | undefined {
  return text === undefined ? undefined : Number.parseInt(text, 10) * (UNIT_MS[text.slice(-1)] ?? 0);
}
