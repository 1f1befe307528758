/** A setting that Ichor does not know goes to one node first, whatever the limits allow: a mistake then costs only that node. */
import { nodeIn, valueOf } from '../../observe/facts/observation.ts';
import type { Draft } from '../core/step/draft.ts';
import { kindOf, sends, traitsOf } from '../core/step/step-kind.ts';
import type { Step } from '../core/step/step.ts';

/** `draft.steps` must be in an order in which they can run, so that the new waits form no cycle. */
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

/** A node accepts a volume's config before it finds out whether the volume works. Checks that wait for more could form a cycle. */
function volumeChecksAfter(first: Step, steps: readonly Step[]): readonly string[] {
  return steps.filter((step) => traitsOf(step).verifiesConfig && step.waitsFor.join() === first.id).map(({ id }) => id);
}
