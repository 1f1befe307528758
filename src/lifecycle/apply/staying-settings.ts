/** Ends a run with what its edits have left on the nodes until their next boot. */
import { groupBy } from '../../base/node-names.ts';
import { aftereffectsOn, stayingTexts } from '../../observe/facts/aftereffects.ts';
import { nodesWithVerb } from '../core/plan/pending-text.ts';
import type { Ending, Run } from '../core/runner/operation.ts';
import { traitsOf } from '../core/step/step-kind.ts';
import { withRemarks } from '../core/runner/remarks.ts';

export function withStayingSettings({ progress, input }: Run, ending: Ending): Ending {
  const edits = progress.outcomes.filter(({ kind, step }) => kind === 'done' && traitsOf(step).sends !== undefined);
  const staying = input.observation.nodes
    .filter(({ node }) => edits.some(({ step }) => step.node === node))
    .flatMap((seen) => stayingTexts(aftereffectsOn(seen)).map((text) => ({ node: seen.node, text })));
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
