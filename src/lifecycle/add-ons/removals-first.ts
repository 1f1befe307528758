/**
 * Removes a feature's add-on before its nodes lose the extensions, mounts and labels that it needs. For example, Longhorn loses its volumes
 * without iSCSI.
 */
import type { Draft } from '../core/step/draft.ts';
import { undecidedFeatures } from './steps/remove-addon.ts';
import { traitsOf } from '../core/step/step-kind.ts';
import type { Step } from '../core/step/step.ts';
import { withoutSteps } from '../core/plan/plan.ts';

export function removalsFirst({ input, steps }: Draft): readonly Step[] {
  if (undecidedFeatures(input).length > 0) return withoutSteps(steps, (step) => !traitsOf(step).mayBreakAddons);

  const removals = steps.filter(({ kind }) => kind === 'remove-addon');
  const others = steps.filter(({ kind }) => kind !== 'remove-addon');
  const ids = removals.map(({ id }) => id);

  return [
    ...removals,
    ...others.map((step) =>
      traitsOf(step).mayBreakAddons ? { ...step, waitsFor: [...new Set([...step.waitsFor, ...ids])] } : step,
    ),
  ];
}
