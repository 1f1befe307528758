/** The code of `ichor backup`. */
import { findMissingKeyInBackup } from '../../app/backups/backup-keys.ts';
import {
  copiesBelow,
  listBackups,
  localFolder,
  openPlace,
  defaultBackupLocation,
} from '../../app/backups/backup-places.ts';
import { pruneBackups } from '../../app/backups/prune-backups.ts';
import { takeBackup } from '../../app/backups/take-backup.ts';
import { openVolumeBackups } from '../../app/backups/volume-backups.ts';
import { requireIntactDatabase } from '../../backup/database-file.ts';
import { missingKeyText } from '../../backup/missing-key.ts';
import { backupsIn, newestFirst } from '../../backup/names.ts';
import { IchorError } from '../../base/errors.ts';
import { requireCluster } from '../cluster-file.ts';
import { clusterIfThere, openBackup } from '../cluster/open-backup.ts';
import type { IchorContext } from '../context.ts';
import type { FileFlags, OutputFlags } from '../flags.ts';
import { print, printJson, say } from '../output.ts';
import {
  renderBackups,
  renderPruned,
  renderSavedBackup,
  renderSummary,
  renderVolumeBackups,
  summaryOf,
} from '../terminal/backups.ts';
import { openEnvironment } from '../world.ts';
import type { CreateFlags, ListFlags, PruneFlags } from './backup.ts';

export async function runCreate(this: IchorContext, flags: CreateFlags): Promise<void> {
  if (flags.volumes) return runVolumeBackup(this, flags);

  const cluster = await requireCluster(this, flags.file);
  const environment = openEnvironment(this, flags);
  const taken = await takeBackup(this, { cluster, environment }, flags);
  if (flags.output === 'json') printJson(this, taken);
  else print(this, renderSavedBackup(taken));
  if (flags.plaintext)
    say(this, 'warning: this backup is not encrypted. Whoever reads it may get access to the cluster.');
  if (flags.to !== undefined || defaultBackupLocation(cluster, environment) !== localFolder(cluster, environment))
    return;

  say(
    this,
    environment.simulated === undefined
      ? 'warning: this backup is only on this computer. Specify a share or a bucket with `backup.to` or --to.'
      : 'Backups of simulated machines are stored with the simulation’s state, unless you pass --to.',
  );
}

async function runVolumeBackup(context: IchorContext, flags: CreateFlags): Promise<void> {
  if (flags.to !== undefined || flags.plaintext)
    throw new IchorError('invalid-input', `--volumes takes no ${flags.plaintext ? '--plaintext' : '--to'}`, {
      hint: 'The backups of PVCs are always encrypted, and go to `backup.to` of the cluster file.',
    });

  const { runOperation } = await import('../cluster/run-operation.ts');
  const { backUpVolumes } = await import('../../lifecycle/volume-backup/index.ts');

  return runOperation(context, { ...flags, yes: true, dryRun: false, verbose: false }, backUpVolumes());
}

export async function runList(this: IchorContext, flags: ListFlags): Promise<void> {
  const environment = openEnvironment(this, flags);
  const from = async (named: string) => {
    const cluster = await clusterIfThere(this, flags.file);
    const places = cluster === undefined ? [named] : [named, copiesBelow(named, cluster)];
    const lists = places.map(async (place) => backupsIn(await openPlace(this, place, cluster), cluster?.name));
    return (await Promise.all(lists)).flat().toSorted(newestFirst);
  };
  const cluster = flags.from === undefined ? await requireCluster(this, flags.file) : undefined;
  const backups = await (cluster === undefined ? from(flags.from ?? '') : listBackups(this, cluster, environment));
  const now = environment.clock.now();
  const store = cluster && openVolumeBackups(this, cluster, environment);

  if (flags.output === 'json') return printJson(this, { backups, volumes: await store?.list(this.signal) });

  // The backups of etcd come first, so that they are shown even if those of the PVCs cannot be read.
  if (backups.length > 0) print(this, renderBackups(backups, now));
  else say(this, `There is no backup${store === undefined ? '' : ' of etcd'}. \`ichor backup\` takes one.`);
  if (store !== undefined) print(this, `\n${renderVolumeBackups(await store.list(this.signal), now)}`);
}

export async function runVerify(this: IchorContext, flags: FileFlags & OutputFlags, location: string): Promise<void> {
  const cluster = await clusterIfThere(this, flags.file);
  const database = await requireIntactDatabase(await openBackup(this, location, cluster));
  const missingKey = await findMissingKeyInBackup(this, database, cluster);
  if (missingKey !== undefined)
    throw new IchorError('invalid-input', `${location} ${missingKeyText(missingKey)}`, {
      hint: 'The backup’s etcd data is intact, and can be restored with a bundle that has the key. Get the current bundle, and run `ichor backup`.',
    });

  const summary = summaryOf(location, database);
  if (flags.output === 'json') printJson(this, summary);
  else print(this, renderSummary(summary));
}

export async function runPrune(this: IchorContext, flags: PruneFlags): Promise<void> {
  const cluster = await requireCluster(this, flags.file);
  const environment = openEnvironment(this, flags);
  const place = await openPlace(this, flags.from ?? defaultBackupLocation(cluster, environment), cluster);
  const backups = await pruneBackups(this, cluster, { place, isDryRun: flags.dryRun, now: environment.clock.now() });
  if (flags.output === 'json') printJson(this, { backups, isDryRun: flags.dryRun });
  else print(this, renderPruned(backups, flags.dryRun));
}
