/** Removes the marks in the nodes' configs that show an unfinished rebuild or restore. After that, the next `ichor rebuild` wipes the nodes again. */
import { IchorError, messageOf } from '../../base/errors.ts';
import { sleep, withDeadline } from '../../base/system.ts';
import { valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import { withoutRunMarks, type RebuildScope } from '../../observe/machine-config/run-marks.ts';
import { openNode } from '../core/step/change-node.ts';
import { editBothConfigs } from '../core/step/send-config.ts';
import type { StepTools } from '../core/step/step-context.ts';
import type { Notes } from '../../store/notes.ts';

export type { RebuildScope };

type Tools = Pick<StepTools, 'reach' | 'clock'>;

const DEADLINE_MS = 60_000;
const PAUSE_MS = 500;

/** A note stored while the marks are being removed, so that a run killed just after removing the last one can still be resumed. */
const ENDING_NOTE = 'rebuild-ending';

/** The text of the `rebuild-ending` note. `node` is the rebuilt node, or undefined for the whole cluster. */
function endingNote(node: string | undefined): string {
  return JSON.stringify({ v: 1, node });
}

/** True if a rebuild of this node, or of the cluster, was killed while it removed its marks. */
export async function wasKilledWhileRemovingMarks(
  notes: Notes | undefined,
  node: string | undefined,
): Promise<boolean> {
  return (await notes?.read(ENDING_NOTE).catch(noteErrorHandler(BEFORE_WIPE))) === endingNote(node);
}

/** Writes an empty `rebuild-ending` note to the state store, so that an unwritable store stops the rebuild before the first wipe. */
export async function assertNotesWritable(notes: Notes | undefined): Promise<void> {
  await notes?.write(ENDING_NOTE, '').catch(noteErrorHandler(BEFORE_WIPE));
}

export async function writeEndingNote(notes: Notes | undefined, node: string | undefined): Promise<void> {
  await notes?.write(ENDING_NOTE, endingNote(node)).catch(noteErrorHandler(AFTER_BUILD));
}

/** Clears the `rebuild-ending` note. Read errors are ignored, since every `apply` calls this. */
export async function clearEndingNote(notes: Notes | undefined): Promise<void> {
  if (await notes?.read(ENDING_NOTE).catch(() => undefined))
    await notes?.write(ENDING_NOTE, '').catch(noteErrorHandler(AFTER_BUILD));
}

const BEFORE_WIPE =
  'Nothing was wiped. Without that record a repeated run could wipe the new machines. Repair the state directory or shared store, and run this again.';
const AFTER_BUILD =
  'The machines are rebuilt. Repair the state directory or shared store, then run `ichor apply`, which wipes nothing.';

function noteErrorHandler(hint: string): (reason: unknown) => never {
  return (cause) => {
    throw new IchorError('failed', `the rebuild cannot record its progress: ${messageOf(cause)}`, { hint, cause });
  };
}

export function rebuildMarkOn({ facts }: NodeObservation): RebuildScope | undefined {
  return valueOf(facts.config)?.rebuiltFor;
}

/** Resolves when no node has a mark. Ignores Ctrl-C, because the user would be told to rerun the command, which would start a new rebuild. */
export async function removeMarks(tools: Tools, nodes: readonly string[]): Promise<void> {
  if (nodes.length === 0) return;

  using deadline = withDeadline(tools.clock, DEADLINE_MS);
  await Promise.all(nodes.map((node) => removeMark(tools, node, deadline.signal)));
}

async function removeMark(tools: Tools, name: string, signal: AbortSignal): Promise<void> {
  let why = 'it does not answer';
  while (!signal.aborted) {
    try {
      if (await checkOrRemoveMark(tools, name, signal)) return;
    } catch (reason) {
      if (!signal.aborted) why = messageOf(reason);
    }
    await sleep(tools.clock, PAUSE_MS, signal).catch(() => undefined);
  }

  throw new IchorError('unreachable', `${name} may still have the mark of an unfinished rebuild or restore: ${why}`, {
    hint: 'Run `ichor apply`, which removes the mark and wipes nothing.',
  });
}

/** Returns true if the node has no mark. Otherwise removes the mark, preserving any staged config, and returns false. */
async function checkOrRemoveMark({ reach }: Tools, name: string, signal: AbortSignal): Promise<boolean> {
  const node = await openNode(name, { reach, signal });
  if (node === undefined) throw new IchorError('unreachable', 'it does not answer');

  return !(await editBothConfigs(node, withoutRunMarks));
}
