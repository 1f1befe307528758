/** Opens the restic repository of the feature `volume-backup`, and keeps its password in an encrypted file beside the cluster file. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { WrongPasswordError, type VolumeBackups } from '../../backup/volumes/port.ts';
import type { OpenFolder, ResticReader } from '../../backup/volumes/restic-snapshots.ts';
import { volumeBackupsOf } from '../../backup/volumes/snapshot-tags.ts';
import { IchorError } from '../../base/errors.ts';
import { memoizeByObject } from '../../base/once.ts';
import { shellWord } from '../../base/shell-word.ts';
import { wallClock } from '../../base/system.ts';
import { volumeRepositoryOf } from '../../catalog/features/volume-backup.ts';
import type { Cluster } from '../../spec/model.ts';
import { volumePasswordOf } from '../../spec/volume-backup.ts';
import { reportAccess } from '../credentials/file-access.ts';
import { resolverOf } from '../credentials/references.ts';
import { bundleRecipients, identitiesOf } from '../credentials/secrets.ts';
import type { Environment } from '../environment/environment.ts';
import type { Host } from '../environment/host.ts';
import { isTimeout, openPlace } from './backup-places.ts';
import { simulatedVolumeBackups } from './simulated-volume-backups.ts';
import { createFileNotes, type Notes } from '../../store/notes.ts';
import { keepSnapshots, readKeptSnapshots } from './kept-snapshots.ts';

/** `ichor watch` keeps a loaded file between its polls, and with it the snapshots that were read. */
const memoryOf = memoizeByObject<Cluster, { reader?: Promise<ResticReader> }>(() => ({}));

/** Undefined for a cluster without the feature. It contacts nothing before its first use. */
export function openVolumeBackups(
  host: Host,
  cluster: Cluster,
  environment: Pick<Environment, 'simulated' | 'stateFolder'>,
): VolumeBackups | undefined {
  const reference = volumePasswordOf(cluster);
  if (reference === undefined || cluster.backup?.to === undefined) return undefined;

  const location = volumeRepositoryOf(cluster.name, cluster.backup.to);
  const path = resolve(host.cwd, reference.path);
  if (environment.simulated !== undefined) return simulatedVolumeBackups(environment.simulated, location, path);

  const hasPassword = (): boolean => existsSync(path);
  const password = async (): Promise<string> => {
    if (hasPassword()) return resolverOf(host, cluster).resolve(reference);
    throw missingPasswordError(reference.path);
  };
  const foldersFor =
    (signal: AbortSignal): OpenFolder =>
    (name) =>
      openPlace({ ...host, signal }, `${location}/${name}`, cluster);

  return {
    location,
    passwordFile: reference.path,
    hasPassword,
    password,
    storePassword: (given) => storePassword(host, cluster, reference, given),
    hasRepository: async (signal) => (await (await foldersFor(signal)('keys')).list()).length > 0,
    async list(signal) {
      const notes = createFileNotes(environment.stateFolder, cluster.name);
      const reader = await (memoryOf(cluster).reader ??= openReader(notes));
      const before = new Set(reader.known.map(({ id }) => id));

      try {
        return volumeBackupsOf(await reader.snapshots(foldersFor(signal), password));
      } catch (reason) {
        if (reason instanceof WrongPasswordError) throw wrongPasswordError(reference.path, location);
        throw isTimeout(signal.reason) && reader.unreadCount > 0 ? unfinishedError(reader) : reason;
      } finally {
        if (reader.known.some(({ id }) => !before.has(id))) await keepSnapshots(notes, reader.known);
      }
    },
  };
}

async function openReader(notes: Notes): Promise<ResticReader> {
  const { ResticReader } = await import('../../backup/volumes/restic-snapshots.ts');

  return new ResticReader(await readKeptSnapshots(notes));
}

function unfinishedError({ known, unreadCount }: ResticReader): IchorError {
  return new IchorError(
    'deadline',
    `${unreadCount} of ${known.length + unreadCount} backups of PVCs are not read yet`,
    {
      hint: 'Run this again. It continues where it stopped.',
    },
  );
}

async function storePassword(
  host: Host,
  cluster: Cluster,
  { path, key }: { readonly path: string; readonly key: string },
  password = Buffer.from(host.random.bytes(32)).toString('base64url'),
): Promise<void> {
  host.redactor.add([password]);
  const { createFileWithValue } = await import('../../secrets/encrypted-file.ts');
  const options = {
    path: resolve(host.cwd, path),
    now: wallClock.date(),
    random: host.random,
    identities: identitiesOf(host, cluster),
    fallback: () => bundleRecipients(host, cluster),
    recipientHint: `Run \`ichor secrets encrypt ${shellWord(cluster.secrets)}\`, or write a .sops.yaml. Then run this again.`,
  };

  await createFileWithValue(options, [key], password);
  await reportAccess(host, path);
}

const WHERE_TO_FIND = 'Get the file from Git, or from the `files/` directory in an archive from `ichor backup`.';

function missingPasswordError(file: string): IchorError {
  return new IchorError('secret-unavailable', `${file} is missing. It holds the password of the volume backups`, {
    hint: `${WHERE_TO_FIND} If the cluster still has the password, \`ichor apply\` writes the file again.`,
  });
}

function wrongPasswordError(file: string, location: string): IchorError {
  return new WrongPasswordError(
    'secret-unavailable',
    `the password in ${file} does not open the backups in ${location}`,
    {
      hint: `${WHERE_TO_FIND} If the cluster still has the right password, move the file away, and \`ichor apply\` writes it again.`,
    },
  );
}
