/** Keeps restic's snapshots in the state folder, so that a command fetches only those that are new. They name PVCs and times, and hold no file. */
import type { ResticSnapshot } from '../../backup/volumes/restic-snapshots.ts';
import { fieldsOf, listField, textField } from '../../base/record.ts';
import type { Notes } from '../../store/notes.ts';

const NAME = 'volume-snapshots';

/** It is only a cache, so a missing or damaged one is empty. */
export async function readKeptSnapshots(notes: Notes): Promise<readonly ResticSnapshot[]> {
  try {
    const kept = fieldsOf(JSON.parse((await notes.read(NAME)) ?? '{}'));
    const entries = kept['v'] === 1 ? listField(kept, 'snapshots').map(fieldsOf) : [];

    return entries.map((entry) => ({ id: textField(entry, 'id') ?? '', fields: fieldsOf(entry['fields']) }));
  } catch {
    return [];
  }
}

export async function keepSnapshots(notes: Notes, snapshots: readonly ResticSnapshot[]): Promise<void> {
  await notes.write(NAME, JSON.stringify({ v: 1, snapshots })).catch(() => undefined);
}
