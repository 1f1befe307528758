/** The code of `ichor restore`. */
import { existsSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { unpackProject } from '../../app/backups/backup-project.ts';
import { rehearseRestore } from '../../app/backups/rehearse-restore.ts';
import { hasBundle } from '../../app/credentials/secrets.ts';
import type { Archive } from '../../backup/archive.ts';
import { requireIntactDatabase, type StoredDatabase } from '../../backup/database-file.ts';
import { parseBackupTime } from '../../backup/names.ts';
import { IchorError } from '../../base/errors.ts';
import { restore } from '../../lifecycle/restore/index.ts';
import { createPrivateFile } from '../../secrets/private-file.ts';
import type { Cluster } from '../../spec/model.ts';
import { requireCluster } from '../cluster-file.ts';
import { clusterIfThere, openBackup } from '../cluster/open-backup.ts';
import { operations, runOperation } from '../cluster/run-operation.ts';
import type { IchorContext } from '../context.ts';
import { print, printJson, say } from '../output.ts';
import { renderRehearsal, summaryOf } from '../terminal/backups.ts';
import type { RestoreFlags } from './backup.ts';

export async function runRestore(this: IchorContext, flags: RestoreFlags, location?: string): Promise<void> {
  if (flags.volumes !== undefined) return runVolumeRestore(this, flags, location);
  if (location === undefined || flags.time !== undefined || flags.history !== undefined)
    throw new IchorError(
      'invalid-input',
      location === undefined ? 'specify what to restore' : '--time and --history need --volumes',
      {
        hint: '`ichor restore BACKUP` restores etcd, and `ichor restore --volumes NAMESPACE/NAME` the files of a PVC. `ichor backup list` shows the backups.',
      },
    );

  const present = await clusterIfThere(this, flags.file);
  const snapshot = await openBackup(this, location, present, flags.rehearse);
  const inspection = await requireIntactDatabase(snapshot);
  if (flags.rehearse) {
    const rehearsal = await rehearseRestore(this, { file: snapshot, inspection }, present);
    const backup = summaryOf(location, inspection);
    return flags.output === 'json'
      ? printJson(this, { backup, rehearsal })
      : print(this, renderRehearsal(backup, rehearsal));
  }

  if (present !== undefined && !hasBundle(this, present)) await unpackBundle(this, present, inspection.archive);
  const file = present === undefined ? await unpackFiles(this, snapshot, inspection.archive) : flags.file;
  const cluster = await requireCluster(this, file);
  await runOperation(this, flags, restore({ snapshot }), {
    cluster,
    request: { submit: flags.submit },
    noteKey: 'source',
  });
}

function runVolumeRestore(context: IchorContext, flags: RestoreFlags, location: string | undefined): Promise<void> {
  if (location !== undefined || flags.rehearse)
    throw new IchorError(
      'invalid-input',
      `--volumes takes ${flags.rehearse ? 'no --rehearse' : 'no etcd backup file'}`,
      {
        hint: 'Separate several PVCs by commas. --time and --history choose the backup, and --dry-run shows the plan.',
      },
    );

  const time = flags.time === undefined ? undefined : parseBackupTime(flags.time);
  const selection = { volumes: flags.volumes ?? [], time, histories: flags.history };

  return runOperation(context, flags, operations.restoreVolumes(selection));
}

/** Unpacks the backup's files, and returns the cluster file's path. */
async function unpackFiles(
  context: IchorContext,
  { path }: StoredDatabase,
  archive: Archive | undefined,
): Promise<string> {
  const file = archive?.manifest.clusterFile;
  if (archive === undefined || file === undefined)
    throw new IchorError('not-found', `there is no cluster file here, and ${path} does not contain one`, {
      hint: 'Run this in the directory with the cluster file and its secrets bundle, or specify the file with --file.',
    });

  const written = await unpackProject(archive, context.cwd);
  if (written.length > 0) say(context, `Unpacked from the backup: ${written.join(', ')}.`);

  for (const { path: here, namedAs } of archive.files)
    if (namedAs !== undefined && !existsSync(namedAs))
      say(context, `The cluster file expects ${here} at ${namedAs}: move it there.`);

  const { notIncluded } = archive.manifest;
  if (notIncluded.length > 0) say(context, `Not in the backup: ${notIncluded.join(', ')}.`);
  return file;
}

/** Unpacks the bundle only if the cluster names match, so that another cluster's keys are not adopted by mistake. */
async function unpackBundle(context: IchorContext, cluster: Cluster, archive: Archive | undefined): Promise<void> {
  const bundle = archive?.files.find(({ path }) => path === archive.manifest.bundle);
  if (bundle === undefined || archive?.manifest.cluster !== cluster.name) return;
  const path = resolve(context.cwd, cluster.secrets);
  await mkdir(dirname(path), { recursive: true, mode: 0o700 });
  await createPrivateFile(path, bundle.content);
  say(context, `Unpacked from the backup: ${cluster.secrets}.`);
}
