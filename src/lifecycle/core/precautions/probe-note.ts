/**
 * Keeps the pod probe's baseline until a closing probe has passed. Otherwise the run after a killed or failed one would take the damage for
 * an old fault, and end with "done". Only the cluster has it, since a local copy would outlive a change that another computer finishes.
 */
import * as z from 'zod';
import type { Clock } from '../../../base/system.ts';
import { readFailedTests } from '../../../health/pod-probe/failure-record.ts';
import type { ObjectServer } from '../../../kubernetes/port.ts';
import { getRecord, putRecord, RECORDS, removeRecord } from '../../../kubernetes/records.ts';
import type { Notes } from '../../../store/notes.ts';
import type { ProbeMemory } from '../step/step-context.ts';

const NOTE = 'pod-probe.json';
const texts = z.array(z.string());
const TESTED = z.object({
  kind: z.literal('tested'),
  node: z.string(),
  peers: texts,
  failed: texts,
  nameServers: texts.optional(),
});
const NOT_RUN = z.object({ kind: z.enum(['stuck', 'untested']), node: z.string(), why: z.string() });
const NOTE_FORM = z.object({
  v: z.literal(1),
  at: z.number(),
  results: z.array(TESTED).min(1),
  notRun: z.array(NOT_RUN).default([]),
  canary: z.object({ changes: texts, baseline: z.array(z.union([TESTED, NOT_RUN])) }).optional(),
  edits: texts.optional(),
});
type Note = z.infer<typeof NOTE_FORM>;

/** After this time, a fault may just as well have another cause. */
const MAX_AGE_MS = 24 * 3_600_000;

const CALL = { timeoutMs: 10_000 };

interface Stores {
  readonly notes?: Notes;
  readonly tools: { readonly kubernetes?: () => { readonly objects: ObjectServer } | undefined };
  readonly clock: Clock;
}

/** Opens the record of earlier pod probes. A run that `finishesEarlier` probes even if it has no other step. A store that fails stops no run. */
export function openProbeMemory({ notes, tools, clock }: Stores, finishesEarlier: boolean): ProbeMemory {
  let isRead = false;
  let isOwn = false;
  let recalled: Note | undefined;
  const inherit = (note: Note | undefined): void => {
    recalled = note;
    memory.inherited = note && [...note.results, ...note.notRun];
  };
  const memory: ProbeMemory = {
    async keep(all) {
      const results = all.filter(({ kind }) => kind === 'tested');
      // A record that this run could not read still awaits its closing probe.
      if (!isRead && !isOwn && results.length === 0) return;

      isOwn = true;
      const objects = tools.kubernetes?.()?.objects;
      if (objects === undefined) return;

      const text = JSON.stringify({
        v: 1,
        at: (memory.inherited && recalled?.at) ?? clock.now(),
        results,
        notRun: all.filter(({ kind }) => kind !== 'tested'),
        canary: memory.canary && { baseline: memory.baseline ?? [], ...memory.canary },
        edits: memory.edits,
      });
      const written =
        results.length === 0
          ? removeRecord(objects, RECORDS.probeBaseline, CALL)
          : putRecord(objects, RECORDS.probeBaseline, { data: { [NOTE]: text } }, CALL);
      await written.catch(() => undefined);
    },
    async recall() {
      if (isOwn) return;

      // Other operations read only once, since a restore brings back the record of its backup.
      isOwn = !finishesEarlier;
      const text = await readRecord(tools.kubernetes?.()?.objects);

      if (text !== undefined) {
        isRead = true;
        const note = parseNote(text, clock);
        inherit(note);
        memory.canary = note?.canary;
        memory.isDue = finishesEarlier && note !== undefined;
        await recallEdits(memory, note, finishesEarlier ? tools.kubernetes?.()?.objects : undefined);
      } else if (!isRead && finishesEarlier)
        // Ichor 0.5 also kept a copy on this computer. It counts until the cluster answers.
        inherit(parseNote((await notes?.read(NOTE).catch(() => undefined)) ?? '', clock));
    },
  };

  return memory;
}

/**
 * The record of a failed test has its edits too, since it outlives the baseline. If it cannot be read, the last answer stands, since this
 * run may be the repair of the API.
 */
async function recallEdits(memory: ProbeMemory, note: Note | undefined, objects?: ObjectServer): Promise<void> {
  const recorded = objects && (await readFailedTests(objects).catch(() => memory.earlierFailures));
  const failures = recorded?.filter(({ isOld }) => isOld !== true) ?? [];
  const edits = [...new Set([...(note?.edits ?? []), ...(failures[0]?.edits ?? [])])];

  Object.assign(memory, { edits, earlierEdits: edits, earlierFailures: failures });
}

export async function keepBaseline(memory: ProbeMemory): Promise<void> {
  memory.isDue = true;
  await memory.keep?.(memory.inherited ?? memory.baseline ?? []);
}

/** Reads the record. It is empty if there is none, and undefined if the cluster cannot be read. */
async function readRecord(objects: ObjectServer | undefined): Promise<string | undefined> {
  if (objects === undefined) return undefined;
  return getRecord(objects, RECORDS.probeBaseline, CALL).then(
    (found) => found?.data[NOTE] ?? '',
    () => undefined,
  );
}

function parseNote(text: string, clock: Clock): Note | undefined {
  try {
    const note = NOTE_FORM.parse(JSON.parse(text));
    return clock.now() - note.at < MAX_AGE_MS ? note : undefined;
  } catch {
    return undefined;
  }
}
