/** Persists each machine's boot progress, for `ichor status` and for the next boot server. */
import type { Journal } from '../../store/journal.ts';
import {
  addRecord,
  asUnfollowed,
  bootRecord,
  recordOf,
  type TimelineEvent,
  type BootRecord,
  type Timeline,
  type Timelines,
} from './timeline.ts';

/** A fixed run id, so that all boot servers of a cluster share one journal file. */
const RUN_ID = 'netboot-machines';

export interface TimelineJournal {
  timelines(): Timelines;
  /** Stores the event and resolves to its record, or to undefined if it adds nothing new. */
  take(event: TimelineEvent): Promise<BootRecord | undefined>;
}

export async function readTimelines(journal: Journal, cluster: string): Promise<Map<string, Timeline>> {
  const timelines = new Map<string, Timeline>();
  for (const found of await journal.read(cluster, RUN_ID)) {
    const { success, data } = bootRecord.safeParse(found);
    if (success) addRecord(timelines, data);
  }
  return timelines;
}

/** `isKeyless`: the server cannot ask Talos, so it never sees a boot end. */
export async function openTimelines(journal: Journal, cluster: string, isKeyless = false): Promise<TimelineJournal> {
  const timelines = await readTimelines(journal, cluster);
  let seq = 0;

  return {
    timelines: () => timelines,
    async take(event) {
      const made = recordOf(timelines, event);
      if (made === undefined) return undefined;

      const record = isKeyless ? asUnfollowed(made) : made;
      addRecord(timelines, record);
      seq += 1;
      await journal.append(cluster, { v: 1, runId: RUN_ID, seq, ...record });

      return record;
    },
  };
}
