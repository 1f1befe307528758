/** Follows the edits that an unattended run has taken back, between runs. Only a run can compare their values with the file. */
import { isEditPending, traitsOf, upgradeTargetOf, type Plan, type Step } from '../../lifecycle/core/index.ts';
import type { ActorContext } from '../watch/extension-points.ts';
import type { Hold } from './record.ts';

/**
 * Leaves out the edits that a person has applied, or that the file has dropped. A plan may lack an upgrade for many reasons, so an upgrade is
 * held until the cluster matches the file.
 */
export function pendingHold(hold: Hold | undefined, { observation }: ActorContext['poll']): Hold | undefined {
  const edits = hold?.edits.filter((edit) => edit.target !== undefined || isEditPending(edit, observation)) ?? [];

  return hold && edits.length > 0 ? { ...hold, edits } : undefined;
}

/** True if a run would have nothing to do, since each step is a held edit or follows from one. */
export function hasOnlyHeldWork({ steps }: Plan, { edits }: Hold): boolean {
  const held = new Set<string>();
  const isHeld = (step: Step): boolean => {
    const { sends = [], isIndependent } = traitsOf(step);
    const target = upgradeTargetOf(step);

    if (target !== undefined && edits.some((edit) => edit.target === target)) return true;
    if (sends.length > 0) return sends.every((place) => edits.some(({ settings }) => place in settings));
    return isIndependent !== true && step.waitsFor.some((id) => held.has(id));
  };

  for (const step of steps) if (isHeld(step)) held.add(step.id);

  // A run pulls no images for an upgrade that it holds.
  return held.size > 0 && steps.every((step) => held.has(step.id) || traitsOf(step).pulls === 'kubernetes');
}
