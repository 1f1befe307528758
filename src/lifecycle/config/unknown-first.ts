/** Sends a setting that Ichor does not know to one node first, whatever the limits allow, so that a mistake breaks just that node. */
import { nodeIn, valueOf } from '../../observe/facts/observation.ts';
import type { Draft } from '../core/step/draft.ts';
import { kindOf, sends, traitsOf } from '../core/step/step-kind.ts';
import type { Step } from '../core/step/step.ts';

/** `draft.steps` must be in dependency order, so that the added dependencies form no cycle. */
export function unknownOnOneNodeFirst({ steps, input }: Draft): readonly Step[] {
  const firstSenders = new Map<string | undefined, Step>();
  return steps.map((step) => {
    const config = nodeIn(input.observation, step.node ?? '')?.facts.config;
    const unknown = (config && valueOf(config)?.differences.filter(({ isUnknown }) => isUnknown)) ?? [];
    const firsts = unknown
      .filter((one) => sends(step, one) || (one.effect?.kind === 'volumes' && kindOf(step).sendsConfig === 'volumes'))
      .flatMap(({ place }) => {
        const first = firstSenders.get(place) ?? step;
        firstSenders.set(place, first);
        return first.node === step.node ? [] : [first.id, ...volumeChecksAfter(first, steps)];
      });

    return firsts.length === 0 ? step : { ...step, waitsFor: [...new Set([...step.waitsFor, ...firsts])] };
  });
}

/**
 * The volume checks that follow `first`. They are needed because a node accepts a volume's config before it knows whether the volume works. Checks
 * with other dependencies are excluded, since they could form a cycle.
 */
function volumeChecksAfter(first: Step, steps: readonly Step[]): readonly string[] {
  return steps.filter((step) => traitsOf(step).verifiesConfig && step.waitsFor.join() === first.id).map(({ id }) => id);
}
