/** Remembers where `ichor backup --to` last wrote, so that advice after a loss names the newest backup. The note is only an aid: its failures are ignored. */
import { resolve } from 'node:path';
import { backupsIn, newestFirst, type ListedBackup } from '../../backup/names.ts';
import { timeoutSignal } from '../../base/system.ts';
import { parseS3Address } from '../../catalog/s3-address.ts';
import type { Cluster } from '../../spec/model.ts';
import type { Environment } from '../environment/environment.ts';
import type { Host } from '../environment/host.ts';
import { LIST_TIMEOUT_MS, listBackupsWithTimeout, localFolder, openPlace } from './backup-places.ts';
import { createFolderPlace } from '../../backup/places/folder.ts';
import { IchorError } from '../../base/errors.ts';
import { declaredPlace } from './declared-place.ts';

const NOTE = 'last-backup-place';

export async function rememberPlace(
  { cwd }: Host,
  { name }: Cluster,
  { store }: Environment,
  to: string,
): Promise<void> {
  const place = parseS3Address(to) === undefined ? resolve(cwd, to) : to;
  await store
    .notes(name)
    .write(NOTE, place)
    .catch(() => undefined);
}

/**
 * The backups in the usual places and the remembered one, newest first. If none is found, it rejects unless that is certain: a `backup.to`
 * that is missing, or that is empty after it has held backups, may be a share that is not mounted.
 */
export async function listKnownBackups(
  host: Host,
  cluster: Cluster,
  environment: Environment,
): Promise<readonly ListedBackup[]> {
  const remembered = async (): Promise<readonly ListedBackup[]> => {
    const place = await environment.store.notes(cluster.name).read(NOTE);
    const signal = timeoutSignal(LIST_TIMEOUT_MS, host.signal);
    return place ? backupsIn(await openPlace({ ...host, signal }, place, cluster), cluster.name) : [];
  };
  const usual = listBackupsWithTimeout(host, cluster, environment);
  const local = (): Promise<readonly ListedBackup[]> =>
    backupsIn(createFolderPlace(localFolder(cluster, environment)), cluster.name);
  const found = (await Promise.all([usual.catch(local), remembered().catch(() => [])])).flat();

  if (found.length > 0) return found.toSorted(newestFirst);

  await usual;
  const declared = declaredPlace(host, cluster, environment);
  if (declared?.isMissing() === true) throw new IchorError('not-found', `${declared.named} does not exist`);
  if (await declared?.hasHeldBackups())
    throw new IchorError('not-found', `${declared?.named} is empty, although it has held backups`);

  return [];
}
