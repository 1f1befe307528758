/** The screen on which people say yes: what happens to the cluster, what can be lost, and how long it takes. */
import { roughDuration } from '../../base/duration.ts';
import { barringFindings, type Plan } from '../../lifecycle/plan/plan.ts';
import type { Finding } from '../../spec/finding.ts';
import { renderHarmless, renderPending } from './plan-differences.ts';
import { renderHeadline, renderOutcomes } from './plan-outcomes.ts';
import { isRisk, renderRisks } from './plan-risks.ts';
import { counted, type PlanScene } from './plan-scene.ts';
import { renderSteps, sizeOf } from './plan-steps.ts';
import { wrapText } from './wrap.ts';

export function renderPlan(scene: PlanScene): string {
  const { plan, note, isVerbose, columns, warnings } = scene;
  const pending = renderPending(scene);
  const checked = renderWarningCount(warnings);
  const parts =
    plan.steps.length === 0
      ? [...(pending.length > 0 ? pending : [renderNothing(scene)]), ...renderHarmless(scene), ...checked]
      : [
          renderHeadline(scene),
          ...(isVerbose === true ? renderSteps(scene) : [renderOutcomes(scene).join('\n')]),
          ...pending,
          ...renderHarmless(scene),
          ...renderRisks(scene),
          ...(note === undefined ? [] : [note]),
          [renderTime(scene), ...checked].join(' '),
        ];
  return wrapText(parts.join('\n\n'), columns);
}

/** One sentence, or none. */
export function renderWarningCount(count = 0): readonly string[] {
  return count === 0 ? [] : [`${counted(count, 'warning')} (\`ichor check\` shows ${count === 1 ? 'it' : 'them'}).`];
}

/** Those that `renderPlan` does not include. */
export function findingsBeside({ steps, findings }: Plan): readonly Finding[] {
  return steps.length === 0 ? findings : findings.filter((finding) => !isRisk(finding));
}

function renderTime({ plan, isVerbose }: PlanScene): string {
  const time = isVerbose === true ? sizeOf(plan) : `About ${roughDuration(plan.estimateMs)}`;
  return plan.path === undefined ? `${time}.` : `${time} for this version; ${plan.path.length - 1} more to follow.`;
}

/** An empty plan is praise only when every node was observed and none was left out. */
function renderNothing({ plan, isPartial }: PlanScene): string {
  const named = (findings: readonly Finding[]): string =>
    [...new Set(findings.flatMap(({ node }) => node ?? []))].join(', ');
  const barred = barringFindings(plan);
  if (barred.some(({ node }) => node !== undefined)) return `Nothing is planned for ${named(barred)}: see the errors.`;
  if (barred.length > 0)
    return 'Nothing to do on the nodes of the file, but not everything matches it: see the errors.';
  const unread = plan.findings.filter(({ rule }) => rule === 'config-unread');
  if (unread.length > 0)
    return `Nothing to do as far as Ichor can see: the config of ${named(unread)} could not be read.`;
  return `Nothing to do: every ${isPartial === true ? 'selected ' : ''}node matches the file.`;
}
