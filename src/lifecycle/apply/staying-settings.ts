/** Ends a run with what its edits have left on the nodes until their next boot. */
import { isDeepStrictEqual } from 'node:util';
import { groupBy } from '../../base/node-names.ts';
import { aftereffectsOn, stayingTexts } from '../../observe/facts/aftereffects.ts';
import { nodeIn, type NodeObservation, type Observation } from '../../observe/facts/observation.ts';
import type { Aftereffect } from '../../talos/aftereffects/aftereffect.ts';
import { nodesWithVerb } from '../core/plan/pending-text.ts';
import type { Ending, Run } from '../core/runner/operation.ts';
import { traitsOf } from '../core/step/step-kind.ts';
import { withRemarks } from '../core/runner/remarks.ts';

/** `before` is the observation from before the run's first step. What earlier runs have left is for `status` to report. */
export function withStayingSettings({ progress, input }: Run, ending: Ending, before: Observation | undefined): Ending {
  const edits = progress.outcomes.filter(({ kind, step }) => kind === 'done' && traitsOf(step).sends !== undefined);
  const staying = input.observation.nodes
    .filter(({ node }) => edits.some(({ step }) => step.node === node))
    .flatMap((seen) => stayingTexts(aftereffectsSince(before, seen)).map((text) => ({ node: seen.node, text })));
  const byText = [...groupBy(staying, ({ text }) => text)].map(([text, all]) => ({
    text,
    until: nodesWithVerb(
      all.map(({ node }) => node),
      'reboot',
    ),
  }));
  const clauses = [...groupBy(byText, ({ until }) => until)].map(
    ([until, all]) => `until ${until}, ${all.map(({ text }) => text).join('; ')}`,
  );

  return withRemarks(ending, clauses);
}

function aftereffectsSince(before: Observation | undefined, seen: NodeObservation): readonly Aftereffect[] {
  const then = before && nodeIn(before, seen.node);
  const earlier = then === undefined ? [] : aftereffectsOn(then);

  return aftereffectsOn(seen).filter((entry) => !earlier.some((old) => isDeepStrictEqual(old, entry)));
}
