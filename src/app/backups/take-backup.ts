/** Takes backups of a running cluster: manual and scheduled backups, and a run's automatic copies. */
import { basename } from 'node:path';
import { saveAutomaticCopy } from '../../backup/automatic-copies.ts';
import { dailyBackupName, pruneDailyBackups } from '../../backup/daily-backups.ts';
import { createFolderPlace } from '../../backup/places/folder.ts';
import { MissingKeyError } from '../../backup/missing-key.ts';
import { backupName } from '../../backup/names.ts';
import { openBackupWriter, type BackupSettings, type TakenBackup } from '../../backup/write-backup.ts';
import { IchorError, messageOf } from '../../base/errors.ts';
import { bundleRefusal, outdatedBundle, saveBestDatabase } from '../../lifecycle/core/index.ts';
import { NodeSessions } from '../../observe/discovery/node-sessions.ts';
import type { BundleState } from '../../observe/facts/bundle-state.ts';
import { controlPlanes, type Cluster } from '../../spec/model.ts';
import type { SnapshotOccasion } from '../../store/snapshots.ts';
import type { SecretsBundle } from '../../talos/secrets-bundle.ts';
import { backupRecipients, openBundle } from '../credentials/secrets.ts';
import { verifyBundleOver } from '../credentials/verify-bundle.ts';
import { sayWarning, type Host } from '../environment/host.ts';
import type { Environment } from '../environment/environment.ts';
import { openAccess, type At } from '../nodes/access.ts';
import { findMissingKey, openIncludedBundle } from './backup-keys.ts';
import {
  copyLocation,
  durableBackupLocation,
  localFolder,
  openPlace,
  openPlaceForCopies,
  openUsualPlace,
} from './backup-places.ts';
import { collectProject } from './backup-project.ts';
import { rememberPlace } from './last-place.ts';
import { openPlaceOffCluster } from './off-cluster.ts';
import { saveSecondCopy } from './second-copy.ts';

export interface BackupRequest {
  /** A folder or `s3://BUCKET/PREFIX`. Defaults to `backup.to`. */
  readonly to?: string;
  readonly plaintext?: boolean;
  readonly at?: readonly At[];
}

export interface BackupSubject {
  readonly cluster: Cluster;
  readonly environment: Environment;
  /** The run's bundle. If the backup includes no bundle, decryption is tested with this one. */
  readonly bundle: SecretsBundle;
  /** True if `bundle` was made for a rehearsal. The real bundle then stays out of the backup. */
  readonly isThrowaway?: boolean;
}

/**
 * Changes nothing in the cluster, so it takes no lock and needs no Kubernetes API. Resolves when the stored file has been read back.
 * Rejects with `MissingKeyError` if the file is stored, but its bundle does not decrypt it.
 */
export async function takeBackup(
  host: Host,
  { cluster, environment }: { readonly cluster: Cluster; readonly environment: Environment },
  { to, plaintext = false, at }: BackupRequest,
): Promise<TakenBackup> {
  const bundle = await openBundle(host, cluster);
  const recipients = plaintext ? [] : await backupRecipients(host, cluster);
  if (!plaintext && recipients.length === 0)
    throw new IchorError(
      'refused',
      `a backup holds the cluster's secrets, but cannot be encrypted: ${cluster.secrets} has no age recipients`,
      {
        hint: `Set \`backup: { recipients: [age1…] }\`, or run \`ichor secrets encrypt ${cluster.secrets}\`. --plaintext writes it unencrypted.`,
      },
    );

  const place = await (to === undefined
    ? openUsualPlace(host, durableBackupLocation(cluster, environment), cluster, environment)
    : openPlace(host, to, cluster));
  const write = await openBackupWriter({
    ...(await collectSettings(host, { cluster, environment, bundle }, true)),
    place,
    recipients,
    nameAt: (time) => backupName(cluster.name, time, !plaintext),
  });
  let taken: TakenBackup | undefined;
  const save = async (snapshot: AsyncIterable<Uint8Array>): Promise<string> => {
    taken = await write(snapshot);
    return taken.location;
  };
  const location = await saveFromCluster(host, { cluster, environment, bundle, at }, save);
  if (to !== undefined) await rememberPlace(host, cluster, environment, to);
  if (taken === undefined) throw new IchorError('internal', 'no backup was written');
  if (taken.manifest.missingKey === undefined) return taken;

  throw new MissingKeyError(location, cluster.secrets, taken.manifest.missingKey);
}

/** Takes the daily backup outside a run. Resolves with its path. */
export async function takeDailyBackup(
  host: Host,
  { cluster, environment }: Pick<BackupSubject, 'cluster' | 'environment'>,
): Promise<string> {
  const subject = { cluster, environment, bundle: await openBundle(host, cluster) };

  return saveFromCluster(host, subject, (snapshot) => saveDailyBackup(host, subject, snapshot));
}

/** Saves the snapshot in the default directory, always encrypted, and deletes the daily backups that have expired. */
export async function saveDailyBackup(
  host: Host,
  subject: BackupSubject,
  snapshot: AsyncIterable<Uint8Array>,
): Promise<string> {
  const { cluster, environment } = subject;
  const recipients = await backupRecipients(host, cluster);
  if (recipients.length === 0) throw new IchorError('refused', `${cluster.secrets} has no age recipients`);

  const place = createFolderPlace(localFolder(cluster, environment));
  const settings = await collectSettings(host, subject, true);
  const write = await openBackupWriter({ ...settings, place, recipients, nameAt: dailyBackupName });
  const { location, manifest } = await write(snapshot);

  await pruneDailyBackups(place, basename(location)).catch((reason: unknown) =>
    sayWarning(host, `old daily backups could not be deleted: ${messageOf(reason)}`),
  );
  if (manifest.missingKey !== undefined) throw new MissingKeyError(location, cluster.secrets, manifest.missingKey);

  return location;
}

/** Connects to the control planes, and passes the best etcd database that they have to `save`. */
async function saveFromCluster(
  host: Host,
  subject: BackupSubject & Pick<BackupRequest, 'at'>,
  save: (snapshot: AsyncIterable<Uint8Array>) => Promise<string>,
): Promise<string> {
  const { cluster } = subject;
  const { way } = await openAccess(host, subject);
  reportOutdated(host, await verifyBundleOver(way, subject, host.signal), cluster);

  const reach = new NodeSessions(way);
  const nodes = controlPlanes(cluster).map((node) => node.name);

  return saveBestDatabase({ reach, nodes, save, signal: host.signal }, (text) => sayWarning(host, text)).finally(() =>
    reach.close(),
  );
}

/** Warns about an outdated bundle. Throws only if every control plane has a different Talos CA. */
function reportOutdated(host: Host, state: BundleState, cluster: Cluster): void {
  const outdated = outdatedBundle(state);
  if (outdated === undefined) return;
  const refusing = state.secrets.find(({ name }) => name === 'talos-ca')?.differsOn ?? [];
  if (refusing.length === controlPlanes(cluster).length) throw bundleRefusal(outdated);
  sayWarning(host, `${outdated.message}. ${outdated.hint}`);
}

/** Implements `SnapshotStore.save`. Without age recipients the copy is not encrypted, and leaves out the secret files. */
export async function takeAutomaticCopy(
  host: Host,
  subject: BackupSubject,
  snapshot: AsyncIterable<Uint8Array>,
  occasion: SnapshotOccasion = {},
): Promise<string> {
  const { cluster, environment, isThrowaway = false } = subject;
  const recipients = await backupRecipients(host, cluster);
  const isEncrypted = recipients.length > 0;
  const open = occasion.mustOutliveNode === true ? openPlaceOffCluster : openPlaceForCopies;
  const place = await open(host, cluster, environment, isEncrypted);
  const settings = await collectSettings(host, subject, isEncrypted && !isThrowaway);
  const { location, manifest } = await saveAutomaticCopy(snapshot, occasion, { ...settings, place, recipients });
  if (manifest.missingKey === undefined) {
    const to = copyLocation(cluster, environment);
    const isRoutine = occasion.isBeforeRecovery !== true && occasion.isBeforeWipe !== true;
    if (to !== undefined && isEncrypted && isRoutine && !isThrowaway)
      await saveSecondCopy(host, subject, { from: place, saved: location, to });

    return location;
  }

  const error = new MissingKeyError(location, cluster.secrets, manifest.missingKey);
  if (occasion.isBeforeRecovery !== true) throw error;

  // Only warn: a restore may legitimately use the older bundle from its backup.
  sayWarning(host, `${error.message}. Keep the newer bundle if you may need that data.`);
  return location;
}

/** Checks keys against the bundle that goes into the backup, since a rotation or checkout may have changed the file during the run. */
async function collectSettings(
  host: Host,
  { cluster, environment, bundle }: BackupSubject,
  withSecrets: boolean,
): Promise<Omit<BackupSettings, 'place' | 'recipients' | 'nameAt'>> {
  const project = await collectProject(host, cluster, withSecrets);
  const source = { cluster, bundle: (await openIncludedBundle(host, project, cluster)) ?? bundle };

  return {
    cluster: cluster.name,
    project,
    now: environment.clock.now(),
    signal: host.signal,
    findMissingKey: (used) => findMissingKey(used, source),
  };
}
