/**
 * The settings that runs on this computer have sent to nodes, by their keyed digests. The cluster's own record is out of reach when a setting keeps the
 * API from starting: then this shows that the file had the setting, so that taking it out of the file takes it off the node.
 */
import * as z from 'zod';
import type { Notes } from '../../store/notes.ts';

const NOTE = 'sent-settings.json';
const NOTE_FORM = z.object({ v: z.literal(1), marks: z.array(z.string()) });

/** Empty where there is no note, or one of a newer Ichor. */
export async function readSentSettings(notes: Notes | undefined): Promise<ReadonlySet<string>> {
  try {
    return new Set(NOTE_FORM.parse(JSON.parse((await notes?.read(NOTE)) ?? '')).marks);
  } catch {
    return new Set();
  }
}

/** What the file had before is kept until a run has applied everything. A failed write stops no run: the cluster has its own record. */
export async function noteSentSettings(notes: Notes, marks: readonly string[], isAllApplied: boolean): Promise<void> {
  const former = isAllApplied ? [] : await readSentSettings(notes);
  await notes.write(NOTE, JSON.stringify({ v: 1, marks: [...new Set([...former, ...marks])] })).catch(() => undefined);
}

export function sentMark(node: string, mark: string): string {
  return `${node} ${mark}`;
}
