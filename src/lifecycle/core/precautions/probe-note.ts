/**
 * Keeps a run's first pod probe until a closing probe has passed. Otherwise the run after a killed or failed one would take the damage for
 * an old fault, and end with "done". The cluster has it for other computers, and this computer in case the cluster takes no write.
 */
import * as z from 'zod';
import type { Clock } from '../../../base/system.ts';
import type { ProbeResult } from '../../../health/object-evidence.ts';
import type { ObjectServer } from '../../../kubernetes/port.ts';
import { getRecord, putRecord, RECORDS, removeRecord } from '../../../kubernetes/records.ts';
import type { Notes } from '../../../store/notes.ts';
import { textAt } from '../../../talos/effective/accessors.ts';
import type { ProbeMemory } from '../step/step-context.ts';

const NOTE = 'pod-probe.json';
const texts = z.array(z.string());
const NOTE_FORM = z.object({
  v: z.literal(1),
  at: z.number(),
  results: z.array(z.object({ kind: z.literal('tested'), node: z.string(), peers: texts, failed: texts })).min(1),
});
/** After this time, a fault may just as well have another cause. */
const MAX_AGE_MS = 24 * 3_600_000;

const CALL = { timeoutMs: 10_000 };

interface Stores {
  readonly notes: Notes | undefined;
  readonly cluster: () => ObjectServer | undefined;
  readonly clock: Clock;
}

/** A run that `finishesEarlier` probes even if it has no other step. A store that fails stops no run. */
export function openProbeMemory({ notes, cluster, clock }: Stores, finishesEarlier: boolean): ProbeMemory {
  let isRecalled = false;
  const memory: ProbeMemory = {
    async keep(all) {
      const results = all.filter(({ kind }) => kind === 'tested');
      const [text, objects] = [JSON.stringify({ v: 1, at: clock.now(), results }), cluster()];
      await Promise.allSettled([
        notes?.write(NOTE, text),
        objects &&
          (results.length === 0
            ? removeRecord(objects, RECORDS.probeBaseline, CALL)
            : putRecord(objects, RECORDS.probeBaseline, { data: { [NOTE]: text } }, CALL)),
      ]);
    },
    async recall() {
      if (isRecalled) return;
      isRecalled = true;
      const objects = cluster();
      const [shared, own] = await Promise.all([
        resultsIn(
          objects && getRecord(objects, RECORDS.probeBaseline, CALL).then((found) => textAt(found, 'data', NOTE)),
          clock,
        ),
        resultsIn(notes?.read(NOTE), clock),
      ]);
      memory.inherited = shared ?? own;
      memory.isDue = finishesEarlier && memory.inherited !== undefined;
    },
  };
  return memory;
}

async function resultsIn(
  text: Promise<string | undefined> | undefined,
  clock: Clock,
): Promise<readonly ProbeResult[] | undefined> {
  try {
    const { at, results } = NOTE_FORM.parse(JSON.parse((await text) ?? ''));
    return clock.now() - at < MAX_AGE_MS ? results : undefined;
  } catch {
    return undefined;
  }
}
