/**
 * Remembers the nodes that `ichor rebuild --node` has wiped. While such a machine installs, it is as silent as a dead one, and the mark in its
 * config cannot be read.
 */
import * as z from 'zod';
import { IchorError, messageOf } from '../../base/errors.ts';
import { registeredNode } from '../../observe/facts/kubernetes-nodes.ts';
import { nodeIn, valueOf, type Observation } from '../../observe/facts/observation.ts';
import type { Notes } from '../../store/notes.ts';
import { specOf } from '../core/step/change-node.ts';
import type { PlanInput } from '../core/step/draft.ts';

const NOTE = 'rebuild-wipes';

/** `wipes` is the boot server's count before a wipe that may not have happened yet. Without it, the wipe is done. */
const NOTE_FORM = z.object({
  v: z.literal(1),
  nodes: z.record(z.string(), z.object({ wipes: z.number().optional() })),
});

type WipedNodes = z.infer<typeof NOTE_FORM>['nodes'];

/** True if the machine may be installing for an earlier rebuild, of this computer or of another. */
export async function wasWiped(notes: Notes | undefined, input: PlanInput, node: string): Promise<boolean> {
  const { observation } = input;
  const noted = (await readNote(notes))[node];
  if (noted !== undefined && (noted.wipes === undefined || wipeCount(observation, node) > noted.wipes)) return true;

  // A rebuild deletes the Node of a bare-metal machine after its wipe, and before its install.
  const isMetal = specOf(input, node).proxmox?.api === undefined;

  return isMetal && observation.kubernetes.kind === 'read' && registeredNode(node, observation) === undefined;
}

export async function noteWipeBegun(notes: Notes | undefined, observation: Observation, node: string): Promise<void> {
  await writeNote(notes, { ...(await readNote(notes)), [node]: { wipes: wipeCount(observation, node) } });
}

export async function noteWipeDone(notes: Notes | undefined, node: string): Promise<void> {
  await writeNote(notes, { ...(await readNote(notes)), [node]: {} });
}

/** Forgets the nodes that run again. A failure is ignored, since every `apply` calls this, and a stale entry only makes a rebuild wait. */
export async function forgetWipes(notes: Notes | undefined, observation: Observation): Promise<void> {
  const noted = Object.entries(await readNote(notes).catch((): WipedNodes => ({})));
  const left = noted.filter(([node]) => nodeIn(observation, node)?.reached.kind !== 'secure');

  if (left.length < noted.length) await writeNote(notes, Object.fromEntries(left)).catch(() => undefined);
}

function wipeCount(observation: Observation, node: string): number {
  const seen = nodeIn(observation, node);

  return (seen && valueOf(seen.facts.power)?.wipes) ?? 0;
}

async function readNote(notes: Notes | undefined): Promise<WipedNodes> {
  try {
    const text = await notes?.read(NOTE);
    return text ? NOTE_FORM.parse(JSON.parse(text)).nodes : {};
  } catch (cause) {
    throw noteError(cause);
  }
}

async function writeNote(notes: Notes | undefined, nodes: WipedNodes): Promise<void> {
  await notes?.write(NOTE, JSON.stringify({ v: 1, nodes })).catch((cause: unknown) => Promise.reject(noteError(cause)));
}

function noteError(cause: unknown): IchorError {
  return new IchorError('failed', `the rebuild cannot use its record \`${NOTE}\`: ${messageOf(cause)}`, {
    hint: 'Without it, a repeated run could wipe a machine that is installing. Repair the state directory or shared store, and run this again.',
    cause,
  });
}
