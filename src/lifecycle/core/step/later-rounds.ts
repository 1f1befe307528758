/** Tells a planner pass what can be known about the later rounds of its run. */
import { controlPlanes } from '../../../spec/model.ts';
import type { Draft } from './draft.ts';
import { traitsOf } from './step-kind.ts';

/**
 * Returns true if the plan brings up a control plane. Changes that wait for a ready cluster then follow in the same run, so their consents
 * are due now.
 */
export function completesControlPlane({ input, steps }: Draft): boolean {
  return controlPlanes(input.cluster).some(({ name }) =>
    steps.some((step) => step.node === name && traitsOf(step).milestone === 'joins'),
  );
}
