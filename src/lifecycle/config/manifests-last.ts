/** Puts the edits of Talos's manifests after all other changes of nodes. Their sync cannot be reverted, so the other changes are tested first. */
import { nodeIn, valueOf } from '../../observe/facts/observation.ts';
import { withoutSteps } from '../core/plan/plan.ts';
import { isRolledOut } from '../core/precautions/interim-probes.ts';
import { affectsTraffic } from '../core/precautions/with-probes.ts';
import type { Draft } from '../core/step/draft.ts';
import { sends, traitsOf } from '../core/step/step-kind.ts';
import type { Step } from '../core/step/step.ts';
import { needsManifestSync } from './steps/sync-manifests.ts';

/** `draft.steps` must be in dependency order. Run this after the disruptions are ordered, which keeps each node's steps together. */
export function manifestEditsLast(draft: Draft): readonly Step[] {
  const { steps } = draft;
  const edits = steps.filter((step) => editsOnlyManifests(draft, step));
  if (edits.length === 0) return steps;

  const late = withFollowers(steps, edits);
  const early = withoutSteps(steps, (step) => !late.includes(step));
  if (!early.some((step) => isRolledOut(step) && affectsTraffic(step))) return steps;

  // The edits lose the order that they had through the early steps, so control planes and restarts are chained anew.
  const awaited = new Set(early.flatMap(({ waitsFor }) => waitsFor));
  let previous = early.map(({ id }) => id).filter((id) => !awaited.has(id));

  const ordered = late.map((step) => {
    if (!edits.includes(step)) return step;

    const waitsFor = [...new Set([...step.waitsFor, ...previous])];
    if (traitsOf(step).precedesManifests === true || step.impact !== 'live') previous = [step.id];

    return { ...step, args: { ...step.args, goesLast: true }, waitsFor };
  });

  return [...early, ...ordered];
}

function editsOnlyManifests(draft: Draft, step: Step): boolean {
  const seen = nodeIn(draft.input.observation, step.node ?? '');
  const sent = ((seen && valueOf(seen.facts.config))?.differences ?? []).filter((difference) =>
    sends(step, difference),
  );

  return isRolledOut(step) && sent.length > 0 && sent.every((difference) => needsManifestSync(draft, difference));
}

/** Adds the steps of the whole cluster that wait for an edit, such as an add-on that may need its objects, and all that waits for those. */
function withFollowers(steps: readonly Step[], edits: readonly Step[]): readonly Step[] {
  const behindEdits = new Set(edits.map(({ id }) => id));
  const followers = new Set<string>();

  for (const { id, node, waitsFor } of steps) {
    if (!waitsFor.some((other) => behindEdits.has(other))) continue;

    behindEdits.add(id);
    if (node === undefined || waitsFor.some((other) => followers.has(other))) followers.add(id);
  }

  return steps.filter((step) => edits.includes(step) || followers.has(step.id));
}
