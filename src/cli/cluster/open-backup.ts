/** Opens a backup for commands that must also work without a cluster file. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { openLocation } from '../../app/backups/backup-places.ts';
import { loadFile } from '../../app/project/cluster-file.ts';
import { defaultFile } from '../../app/project/default-file.ts';
import { identitiesOf } from '../../app/credentials/secrets.ts';
import { openStoredDatabase, type StoredDatabase } from '../../backup/database-file.ts';
import type { Cluster } from '../../spec/model.ts';
import { requireCluster } from '../cluster-file.ts';
import type { IchorContext } from '../context.ts';
import { expectFile } from '../../app/project/other-files.ts';

/** Returns undefined if no file is given and the default file does not exist. Prints no findings if the file loads. */
export async function clusterIfThere(context: IchorContext, file: string | undefined): Promise<Cluster | undefined> {
  if (file === undefined && !existsSync(resolve(context.cwd, defaultFile(context.cwd)))) return undefined;
  return (await loadFile(context, file)).cluster ?? requireCluster(context, file);
}

export async function openBackup(
  context: IchorContext,
  location: string,
  cluster: Cluster | undefined,
  countsObjects = false,
): Promise<StoredDatabase> {
  expectFile(context.cwd, location, { what: 'a backup', kinds: ['backup', 'snapshot'] });
  const { place, name } = await openLocation(context, location, cluster);
  const identities = identitiesOf(context, cluster);
  return openStoredDatabase(place, name, { path: location, identities, countsObjects, signal: context.signal });
}
