/** Renders a plan for approval: its changes, risks and duration. */
import { emptyPlanText } from '../../app/views/plan-outcomes.ts';
import { isRisk } from '../../app/views/plan-risks.ts';
import { sizeOf, timeOf } from '../../app/views/plan-view-input.ts';
import { roughDuration } from '../../base/duration.ts';
import { counted, plural } from '../../base/plural.ts';
import { isStopped, refusalOf, type Plan } from '../../lifecycle/core/index.ts';
import type { Finding } from '../../spec/finding.ts';
import { renderHarmless, renderPending } from './plan-differences.ts';
import { renderHeadline, renderOpenConsents, renderOutcomes, renderRisks, type PlanScreen } from './plan-screen.ts';
import { renderSteps } from './plan-steps.ts';
import { wrapText } from './wrap.ts';
import { beginsPath, laterStages, totalEstimateMs } from '../../app/views/plan-stages.ts';

export function renderPlan(screen: PlanScreen): string {
  const { plan, note, isVerbose, columns } = screen;
  const pending = renderPending(screen);
  const checked = renderWarningCount(screen);
  const isExplained = pending.length > 0 && (!isStopped(plan) || plan.held !== undefined);
  const parts =
    plan.steps.length === 0
      ? [
          ...pending,
          ...(isExplained ? [] : [emptyPlanText(screen)]),
          ...renderHarmless(screen),
          ...(!isStopped(plan) && plan.held === undefined ? renderOpenConsents(screen) : []),
          ...checked,
        ]
      : [
          renderHeadline(screen),
          ...(isVerbose === true ? renderSteps(screen) : [renderOutcomes(screen).join('\n')]),
          ...pending,
          ...renderHarmless(screen),
          ...renderRisks(screen),
          ...(note === undefined ? [] : [note]),
          [renderTime(screen), ...checked].join(' '),
        ];
  return wrapText(parts.join('\n\n'), columns);
}

/** Returns an empty list if there are no warnings. */
export function renderWarningCount({
  warnings = 0,
  hasPrintedWarnings,
}: Pick<PlanScreen, 'warnings' | 'hasPrintedWarnings'>): readonly string[] {
  const count = counted(warnings, hasPrintedWarnings === true ? 'more warning' : 'warning');
  return warnings === 0 ? [] : [`${count} (\`ichor check\` shows ${plural(warnings, 'it', 'them')}).`];
}

/** The findings that `renderPlan` does not already show. */
export function findingsNotShownInPlan(plan: Plan): readonly Finding[] {
  const { steps, findings, consents = [] } = plan;
  const isPath = ({ rule, severity }: Finding): boolean =>
    rule === 'version-path' && severity === 'notice' && beginsPath(plan);
  const isLoss = ({ rule, subject }: Finding): boolean =>
    rule === 'would-be-refused' && consents.some(({ loss }) => loss === subject);
  return steps.length === 0 ? findings : findings.filter((one) => !isRisk(one) && !isLoss(one) && !isPath(one));
}

function renderTime({ plan, cluster, isVerbose }: PlanScreen): string {
  const isRefusal = ({ rule, stops }: Finding): boolean => rule === 'would-be-refused' && stops === undefined;
  if (refusalOf(plan) !== undefined || findingsNotShownInPlan(plan).some(isRefusal))
    return 'This plan cannot run now: see the findings.';
  const time =
    isVerbose === true ? sizeOf(plan) : timeOf(plan, roughDuration).replace(/^./, (first) => first.toUpperCase());
  const { length } = laterStages({ plan, cluster });
  const total = roughDuration(totalEstimateMs({ plan, cluster }));
  return length === 0 ? `${time}.` : `${time} for stage 1 of ${length + 1}, and about ${total} in all.`;
}
