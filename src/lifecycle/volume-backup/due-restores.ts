/** Remembers the PVCs that a run is about to lose. The cluster may not outlive that run, so the note is this computer's. */
import * as z from 'zod';
import { historiesOf } from '../../backup/volumes/histories.ts';
import type { VolumeBackup } from '../../backup/volumes/port.ts';
import { memoizeByObject } from '../../base/once.ts';
import type { RunDeps } from '../core/runner/operation.ts';

export interface DueRestore {
  /** NAMESPACE/NAME */
  readonly claim: string;
  /** The history of the lost files. Empty if the backup before the wipe is their first. */
  readonly history: string;
  /** The time of the PVC's newest backup when the run was planned, or 0. */
  readonly after: number;
}

const NAME = 'volume-restores';
const NOTE = z.object({
  v: z.literal(1),
  at: z.number(),
  restores: z.array(z.object({ claim: z.string(), history: z.string(), after: z.number() })),
});

/** After that, an application may have lived on its new files, and a restore needs a consent of its own. */
const VALID_MS = 24 * 3_600_000;

/** A run goes by its own memory, so a failing store of notes costs only the next run its restores. */
const memoryOf = memoizeByObject<RunDeps, { restores?: readonly DueRestore[] }>(() => ({}));

export async function readDueRestores(deps: RunDeps): Promise<readonly DueRestore[]> {
  return memoryOf(deps).restores ?? readNote(deps).catch(() => []);
}

/** False while the due restores are those of an earlier run's note. */
export function hasOwnRestores(deps: RunDeps): boolean {
  return memoryOf(deps).restores !== undefined;
}

async function readNote({ notes, clock }: RunDeps): Promise<readonly DueRestore[]> {
  const text = await notes?.read(NAME);
  if (!text) return [];

  const { at, restores } = NOTE.parse(JSON.parse(text), { jitless: true });
  return clock.now() - at < VALID_MS ? restores : [];
}

export async function noteDueRestores(deps: RunDeps, restores: readonly DueRestore[]): Promise<void> {
  const text = restores.length === 0 ? '' : JSON.stringify({ v: 1, at: deps.clock.now(), restores });

  memoryOf(deps).restores = restores;
  await deps.notes?.write(NAME, text).catch(() => undefined);
}

/** The newest backup of the lost files. */
export function backupFor(
  { claim, history, after }: DueRestore,
  backups: readonly VolumeBackup[],
): VolumeBackup | undefined {
  return historiesOf(backups, claim).find(({ id, newest }) =>
    history === '' ? newest.occasion === 'before-wipe' && newest.takenAt > after : id === history,
  )?.newest;
}
