/** Remembers why a cluster has no etcd: a restore has begun, or the cluster was destroyed on purpose. Machines look the same after either. */
import * as z from 'zod';
import type { Notes } from '../../../store/notes.ts';
import { etcdOf } from '../../../observe/inventory/etcd.ts';
import { traitsOf } from '../step/step-kind.ts';
import type { Step } from '../step/step.ts';
import type { Run } from './operation.ts';

const NAME = 'etcd-ended';
const NOTE = z.discriminatedUnion('by', [
  z.object({ v: z.literal(1), by: z.literal('restore'), file: z.string() }),
  z.object({ v: z.literal(1), by: z.literal('destroy'), at: z.number() }),
]);

export type EtcdNote = z.infer<typeof NOTE>;

/** Undefined also if the store fails. The nodes' marks and the list of backups then still guard the cluster. */
export async function readEtcdNote(notes: Notes | undefined): Promise<EtcdNote | undefined> {
  try {
    const text = await notes?.read(NAME);
    return text ? NOTE.parse(JSON.parse(text), { jitless: true }) : undefined;
  } catch {
    return undefined;
  }
}

/** Call before a round's first step. A destroy counts no longer once a run finds etcd and leaves it alive. */
export async function noteRound({ parts: { notes }, input, steps }: Run): Promise<void> {
  const [restored] = steps.flatMap((step) => traitsOf(step).restores ?? []);
  if (restored !== undefined) return writeNote(notes, { v: 1, by: 'restore', file: restored.path });

  const staysAlive = etcdOf(input.observation).liveEvidence !== undefined && !steps.some(destroysCluster);
  if (staysAlive && (await readEtcdNote(notes))?.by === 'destroy') await writeNote(notes, undefined);
}

/** Call when a step has made its call. A destroy that fails before its first wipe leaves no note. */
export async function noteCall({ notes, clock }: Run['parts'], step: Step): Promise<void> {
  if (destroysCluster(step)) await writeNote(notes, { v: 1, by: 'destroy', at: clock.now() });
}

export async function clearEtcdNote(notes: Notes | undefined): Promise<void> {
  if ((await readEtcdNote(notes)) !== undefined) await writeNote(notes, undefined);
}

function destroysCluster(step: Step): boolean {
  return traitsOf(step).givesUpQuorum === true;
}

/** A failing store must not stop a restore. */
async function writeNote(notes: Notes | undefined, note: EtcdNote | undefined): Promise<void> {
  await notes?.write(NAME, note === undefined ? '' : JSON.stringify(note)).catch(() => undefined);
}
