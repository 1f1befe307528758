/** The volume backups of a simulation in this process, with a password's file that exists only in memory. */
import { WrongPasswordError, type VolumeBackups } from '../../src/backup/volumes/port.ts';
import { volumeBackupsOf } from '../../src/backup/volumes/snapshot-tags.ts';
import { memoizeByObject } from '../../src/base/once.ts';
import type { Simulation } from '../../src/sim/simulation.ts';

/** A test sets `password` to lose the file, or to put a wrong one into it. The repository's own is `sample`. */
export const passwordFileOf = memoizeByObject<Simulation, { password?: string | undefined }>(() => ({}));

export function memoryVolumeBackups(simulation: Simulation): VolumeBackups {
  const file = passwordFileOf(simulation);
  const snapshots = () => simulation.world().volumeSnapshots ?? [];

  return {
    location: 's3://backups/home/volumes/home',
    passwordFile: 'volume-backup.sops.yaml',
    hasPassword: () => file.password !== undefined,
    password: async () => file.password ?? '',
    storePassword: async (password = 'sample') => void (file.password = password),
    hasRepository: async () => snapshots().length > 0,
    async list() {
      if (snapshots().length > 0 && file.password !== 'sample')
        throw new WrongPasswordError('secret-unavailable', 'the password does not open the backups');

      return volumeBackupsOf(snapshots());
    },
  };
}
