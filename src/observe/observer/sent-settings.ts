/**
 * A local record of the settings sent to nodes, as keyed digests. If a setting breaks the API server, the record in the cluster is
 * unreachable. The local record then proves that the setting came from the cluster file, so deleting the setting from the file still removes
 * it from the node.
 */
import * as z from 'zod';
import type { Notes } from '../../store/notes.ts';

const NOTE = 'sent-settings.json';
const NOTE_FORM = z.object({ v: z.literal(1), marks: z.array(z.string()) });

/** Empty if there is no record, or a newer Ichor wrote it. */
export async function readSentSettings(notes: Notes | undefined): Promise<ReadonlySet<string>> {
  try {
    return new Set(NOTE_FORM.parse(JSON.parse((await notes?.read(NOTE)) ?? '')).marks);
  } catch {
    return new Set();
  }
}

/** Keeps earlier entries until a run has applied everything. A failed write is ignored, since the cluster has its own record. */
export async function noteSentSettings(notes: Notes, marks: readonly string[], isAllApplied: boolean): Promise<void> {
  const former = isAllApplied ? [] : await readSentSettings(notes);
  await notes.write(NOTE, JSON.stringify({ v: 1, marks: [...new Set([...former, ...marks])] })).catch(() => undefined);
}

export function sentSettingKey(node: string, mark: string): string {
  return `${node} ${mark}`;
}
