/**
 * Keeps a run's first pod probe until a closing probe has passed. Otherwise the run after a killed or failed one would take the damage for
 * an old fault, and end with "done".
 */
import * as z from 'zod';
import type { Clock } from '../../../base/system.ts';
import type { ProbeResult } from '../../../health/object-evidence.ts';
import type { Notes } from '../../../store/notes.ts';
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

/** A run that `finishesEarlier` probes even if it has no other step. A store that fails stops no run. */
export async function openProbeMemory(
  notes: Notes | undefined,
  clock: Clock,
  finishesEarlier: boolean,
): Promise<ProbeMemory> {
  const keep = async (all: readonly ProbeResult[]): Promise<void> => {
    const results = all.filter(({ kind }) => kind === 'tested');
    await notes?.write(NOTE, JSON.stringify({ v: 1, at: clock.now(), results })).catch(() => undefined);
  };
  const inherited = await readNote(notes, clock);
  return inherited === undefined ? { keep } : { keep, inherited, isDue: finishesEarlier };
}

async function readNote(notes: Notes | undefined, clock: Clock): Promise<readonly ProbeResult[] | undefined> {
  try {
    const { at, results } = NOTE_FORM.parse(JSON.parse((await notes?.read(NOTE)) ?? ''));
    return clock.now() - at < MAX_AGE_MS ? results : undefined;
  } catch {
    return undefined;
  }
}
