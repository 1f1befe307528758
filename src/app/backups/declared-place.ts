/** Keeps a share that is not mounted from passing for a `backup.to` without backups. */
import { existsSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import type { BackupPlace } from '../../backup/places/port.ts';
import { IchorError } from '../../base/errors.ts';
import { shellWord } from '../../base/shell-word.ts';
import { parseS3Address } from '../../catalog/s3-address.ts';
import type { Cluster } from '../../spec/model.ts';
import type { Environment } from '../environment/environment.ts';
import type { Host } from '../environment/host.ts';

const NOTE = 'place-with-backups';

/** The cluster file's `backup.to`, and what this computer knows about it. */
export interface DeclaredPlace {
  readonly named: string;
  /** True for a folder that does not exist. */
  isMissing(): boolean;
  hasHeldBackups(): Promise<boolean>;
  /** The note is only an aid, so its failures are ignored. */
  noteBackups(): Promise<void>;
  /** Rejects if the folder is missing and must not be created. */
  requireMounted(): Promise<void>;
}

/** Undefined without `backup.to`, and for simulated machines, which do not use it. */
export function declaredPlace(
  { cwd }: Host,
  cluster: Cluster,
  { store, simulated }: Pick<Environment, 'store' | 'simulated'>,
): DeclaredPlace | undefined {
  const named = cluster.backup?.to;
  if (named === undefined || simulated !== undefined) return undefined;

  const isFolder = parseS3Address(named) === undefined;
  const location = isFolder ? resolve(cwd, named) : named;
  const notes = store.notes(cluster.name);
  const isMissing = (): boolean => isFolder && !existsSync(location);
  const hasHeldBackups = async (): Promise<boolean> => (await notes.read(NOTE).catch(() => undefined)) === location;

  return {
    named,
    isMissing,
    hasHeldBackups,
    async noteBackups() {
      if (!(await hasHeldBackups())) await notes.write(NOTE, location).catch(() => undefined);
    },
    async requireMounted() {
      if (!isMissing()) return;
      if (await hasHeldBackups()) throw unmountedError(named, 'although it has held backups');
      if (!existsSync(dirname(location))) throw unmountedError(named, 'and neither does its parent');
    },
  };
}

/** Wraps `backup.to`, or a place below it. Listing and writing then reject if the share seems not to be mounted. */
export function guardedBy(declared: DeclaredPlace | undefined, place: BackupPlace): BackupPlace {
  if (declared === undefined) return place;

  return {
    ...place,
    async list() {
      await declared.requireMounted();
      return place.list();
    },
    async write(name, chunks) {
      await declared.requireMounted();
      await place.write(name, chunks);
      await declared.noteBackups();
    },
  };
}

/** The fix is in the message, because steps and findings quote only that. */
function unmountedError(named: string, detail: string): IchorError {
  return new IchorError(
    'not-found',
    `the backup directory ${named} does not exist, ${detail}. Mount its share, or create it with \`mkdir -p ${shellWord(named)}\``,
  );
}
