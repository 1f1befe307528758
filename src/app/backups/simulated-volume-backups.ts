/** The volume backups of simulated machines. `ichor sim` writes their list beside its world file, and no real password is read or made. */
import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import * as z from 'zod';
import type { VolumeBackup, VolumeBackups } from '../../backup/volumes/port.ts';
import { volumeBackupsOf } from '../../backup/volumes/snapshot-tags.ts';
import { readTextFileIfThere } from '../../base/text-file.ts';
import { ensurePrivateFolder } from '../../secrets/private-file.ts';
import { simulatedState } from '../environment/environment.ts';

const SNAPSHOTS = z.array(z.object({ id: z.string(), fields: z.record(z.string(), z.unknown()) }));

export function simulatedSnapshotsFile(worldFile: string): string {
  return join(simulatedState(worldFile), 'volume-snapshots.json');
}

/** `realFile` counts as the password's file if it exists, so that a simulated run plans what a real one would. */
export function simulatedVolumeBackups(worldFile: string, location: string, realFile: string): VolumeBackups {
  const passwordFile = join(simulatedState(worldFile), basename(realFile));
  const list = async (): Promise<readonly VolumeBackup[]> => {
    const snapshots: unknown = JSON.parse(readTextFileIfThere(simulatedSnapshotsFile(worldFile)) ?? '[]');

    return volumeBackupsOf(SNAPSHOTS.parse(snapshots));
  };

  return {
    location,
    passwordFile,
    hasPassword: () => existsSync(realFile) || existsSync(passwordFile),
    password: async () => 'sample',
    async storePassword() {
      await ensurePrivateFolder(simulatedState(worldFile));
      await writeFile(passwordFile, 'password: sample\n');
    },
    hasRepository: async () => (await list()).length > 0,
    list,
  };
}
