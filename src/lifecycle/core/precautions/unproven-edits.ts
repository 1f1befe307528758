/** Recognises the edits that an earlier run began and never saw pass, so that the next run tests them before it sends them to more nodes. */
import { editMark, isEditOf } from '../../../health/pod-probe/failure-record.ts';
import { valueOf } from '../../../observe/facts/observation.ts';
import { valueDigests } from '../plan/held-edits.ts';
import type { PlanInput } from '../step/draft.ts';
import { traitsOf } from '../step/step-kind.ts';
import type { Step, Texts } from '../step/step.ts';
import { isRolledOut } from './interim-probes.ts';

/** Keeps the records below the size limit of a ConfigMap. */
const MAX_EDITS = 5_000;

/** Adds the edits of these steps. A new value for an unproven setting is its correction, which is left out so that nothing holds it back. */
export function withEditsOf(steps: readonly Step[], input: PlanInput, earlier: Texts = []): Texts {
  const added = steps.filter(isRolledOut).flatMap((step) => {
    const places = (traitsOf(step).sends ?? []).filter((place) => !earlier.some((edit) => isEditOf(edit, place)));
    return [...editsOn(step.node ?? '', places, input).values()];
  });

  return [...new Set([...earlier, ...added])].slice(0, MAX_EDITS);
}

/** Returns a function that lists the nodes which already have an unproven edit that a step would send to its own node. */
export function findHolders(input: PlanInput, unproven: Texts = []): (step: Step) => Texts {
  const holdersByPlace = new Map<string, Texts>();
  const isUnproven = (node: string, place: string): boolean =>
    unproven.includes(editsOn(node, [place], input).get(place) ?? '');
  const holdersAt = (place: string): Texts =>
    holdersByPlace.getOrInsertComputed(place, () =>
      input.observation.nodes
        .filter(({ facts }) => valueOf(facts.config)?.differences.every((difference) => difference.place !== place))
        .map(({ node }) => node)
        .filter((node) => isUnproven(node, place)),
    );

  return (step) => {
    const sent = isRolledOut(step) ? (traitsOf(step).sends ?? []) : [];
    const places = sent.filter(
      (place) => unproven.some((edit) => isEditOf(edit, place)) && isUnproven(step.node ?? '', place),
    );

    return [...new Set(places.flatMap(holdersAt))];
  };
}

function editsOn(node: string, places: Texts, input: PlanInput): ReadonlyMap<string, string> {
  const values = places.length === 0 ? {} : valueDigests(input, node, places);
  return new Map(Object.entries(values).map(([place, value]) => [place, editMark(place, value)]));
}
