/** What a run knows of the restores that are due: its own, and those that earlier runs have left. */
import * as z from 'zod';
import { historiesOf } from '../../backup/volumes/histories.ts';
import type { VolumeBackup } from '../../backup/volumes/port.ts';
import { memoizeByObject } from '../../base/once.ts';
import type { DueRestore, LostFiles, VolumeLosses } from '../../kubernetes/volumes/volume-losses.ts';
import type { RunDeps } from '../core/runner/operation.ts';
import type { RestoreResult } from './restore-due.ts';

/** The cluster may not outlive a run, so the run carries its restores from round to round itself. */
interface RunMemory {
  /** The PVCs that the run has begun to erase, or found without a directory. It may replace what is written to them meanwhile. */
  own: readonly DueRestore[];
  /** The accepted losses, as last read. A new cluster lacks the record of its predecessor. */
  accepted: readonly LostFiles[];
  /** The PVCs that it has begun to erase with `skip:volume-restore`. Absent until it has begun such a plan. */
  givenUp?: readonly string[];
  /** The cluster's record as the last plan has read it, and those of its restores that have to wait. Absent if it was not read. */
  record?: { readonly stored: VolumeLosses; readonly waiting: readonly DueRestore[] };
  /** The run has restored what it could, or has accepted the losses. */
  isOver?: true;
  result?: RestoreResult;
}

export const memoryOf: (deps: RunDeps) => RunMemory = memoizeByObject(() => ({ own: [], accepted: [] }));

/** The newest backup of the lost files. */
export function backupFor(
  { claim, history, after }: DueRestore,
  backups: readonly VolumeBackup[],
): VolumeBackup | undefined {
  return historiesOf(backups, claim).find(({ id, newest }) =>
    history === '' ? newest.occasion === 'before-wipe' && newest.takenAt > after : id === history,
  )?.newest;
}

const LOCAL_NOTE = 'volume-restores';
const LOCAL_NOTE_SCHEMA = z.object({
  v: z.literal(1),
  restores: z.array(z.object({ claim: z.string(), history: z.string(), after: z.number() })),
});

/** The restores that Ichor 0.9.0 has noted on this computer. It did so before it erased anything, so they are only reported. */
export async function readLocalNote({ notes }: RunDeps): Promise<readonly DueRestore[]> {
  try {
    const text = await notes?.read(LOCAL_NOTE);
    const restores = text ? LOCAL_NOTE_SCHEMA.parse(JSON.parse(text), { jitless: true }).restores : [];

    return restores.map((restore) => ({ ...restore, isMoved: true }));
  } catch {
    // `status` reports a PVC that has lost its files without this note.
    return [];
  }
}

export async function clearLocalNote(deps: RunDeps): Promise<void> {
  if ((await readLocalNote(deps)).length > 0) await deps.notes?.write(LOCAL_NOTE, '').catch(() => undefined);
}
