/** Splits a migrated patch, moving documents that only control planes accept into a separate file. */
import { basename, dirname, extname, join } from 'node:path';
import { plainDocuments } from '../../../spec/import/plain-yaml.ts';
import { divideByRole } from '../../../talos/migrate/by-role.ts';
import type { MigrationNotice } from '../../../talos/migrate/migrate.ts';
import { isWholeConfig } from '../../../talos/migrate/whole-config.ts';

export interface MigratedText {
  readonly file: string;
  readonly before: string;
  readonly text: string;
}

export interface MigratedTexts {
  /** The migrated text. */
  readonly own: MigratedText;
  /** Present only if the patch has both shared and control-plane-only documents. */
  readonly controlPlanes?: MigratedText;
  readonly notices: readonly MigrationNotice[];
}

export function migratedTexts(own: MigratedText, isForControlPlanes: boolean): MigratedTexts {
  const { all, controlPlanes, kinds } = divideByRole(own.text);
  if (isForControlPlanes || controlPlanes === '' || plainDocuments(own.text).some(isWholeConfig))
    return { own, notices: [] };

  const why = `${kinds.join(', ')}: only control planes accept this, and a worker would reject its config`;
  const notice = (message: string): readonly MigrationNotice[] => [{ path: '', line: 1, message }];
  if (all === '')
    return {
      own,
      notices: notice(`${why}. Apply this patch only to control planes, with --config-patch-control-plane`),
    };

  const file = controlPlaneFileName(own.file);
  return {
    own: { ...own, text: all },
    controlPlanes: { file, before: '', text: controlPlanes },
    notices: notice(
      `${why}. It goes into ${file}, for use with --config-patch-control-plane. If the whole patch is for control planes, --control-planes keeps it in one file`,
    ),
  };
}

/** `all.yaml` → `all.controlplane.yaml` */
function controlPlaneFileName(file: string): string {
  if (file === '-') return 'controlplane.yaml';
  const ending = extname(file);
  return join(dirname(file), `${basename(file, ending)}.controlplane${ending === '' ? '.yaml' : ending}`);
}
