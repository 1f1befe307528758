/** Renders the parts of a plan's screen: the plan with its changes, risks and duration, its notes, and the flag with all its consents. */
import { planHeadline, emptyPlanText } from '../../app/views/plan-outcomes.ts';
import { errorsOf, isRefusedAnyway, worstFirst } from '../../app/views/plan-notes.ts';
import { shellWord } from '../../base/shell-word.ts';
import { renderNoteList } from './findings.ts';
import { sizeOf, timeOf } from '../../app/views/plan-view-input.ts';
import { roughDuration } from '../../base/duration.ts';
import { counted, plural } from '../../base/plural.ts';
import {
  consentsToCopy,
  isStopped,
  lacksSeveralConsents,
  openConsentTokens,
  refusalOf,
} from '../../lifecycle/core/index.ts';
import type { Finding } from '../../spec/finding.ts';
import { renderHarmless, renderPending } from './plan-differences.ts';
import { renderHeadline, renderOpenConsents, renderOutcomes, renderRisks, type PlanScreen } from './plan-screen.ts';
import { renderSteps } from './plan-steps.ts';
import { wrapText } from './wrap.ts';
import { laterStages, totalEstimateMs } from '../../app/views/plan-stages.ts';
import { capitalised } from '../../base/capitalised.ts';

/** The result is empty for a plan that has nothing to say beyond its errors. */
export function renderPlan(screen: PlanScreen): string {
  const { plan, note, isVerbose, columns } = screen;
  if (screen.isApprovedStage === true && isVerbose !== true) return wrapText(renderStage(screen), columns);

  // No consent helps a plan that is refused, so the changes that wait for one are left out.
  if (plan.steps.length === 0 && refusalOf(plan) !== undefined) return '';

  const pending = renderPending(screen);
  const checked = renderWarningCount(screen);
  const isExplained = pending.length > 0 || errorsOf(plan).length > 0;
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

function renderStage(screen: PlanScreen): string {
  const headline = screen.colours.bold(`Next stage: ${planHeadline(screen)}.`);

  return `${headline} ${capitalised(timeOf(screen.plan, roughDuration))}.`;
}

/** Returns an empty list if there are no warnings. */
export function renderWarningCount({
  warnings = 0,
  hasPrintedWarnings,
}: Pick<PlanScreen, 'warnings' | 'hasPrintedWarnings'>): readonly string[] {
  const count = counted(warnings, hasPrintedWarnings === true ? 'more warning' : 'warning');
  return warnings === 0 ? [] : [`${count} (\`ichor check\` shows ${plural(warnings, 'it', 'them')}).`];
}

/** The notes that follow a plan, as one list with the worst first. Undefined if there are none. */
export function renderNotes(
  { findings, warnings }: { readonly findings: readonly Finding[]; readonly warnings: readonly string[] },
  { colours, columns }: Pick<PlanScreen, 'colours' | 'columns'>,
): string | undefined {
  const sorted = worstFirst(findings);
  const notices = sorted.filter(({ severity, stops }) => severity === 'notice' && stops === undefined);
  const items = [
    ...renderNoteList(
      sorted.filter((one) => !notices.includes(one)),
      colours,
    ),
    ...warnings.map((text) => `  - ${colours.yellow('warning')}: ${text}`),
    ...renderNoteList(notices, colours),
  ];

  return items.length === 0 ? undefined : wrapText(['Notes', ...items].join('\n'), columns);
}

/** One flag with all that the plan lacks. Undefined if a single row of the plan has that flag already, or if an error must be fixed first. */
export function renderAllConsents({ plan }: Pick<PlanScreen, 'plan'>): string | undefined {
  const tokens = consentsToCopy(openConsentTokens(plan));
  const kinds = new Set(tokens.map((token) => token.split(':', 1)[0]));
  const isSpread = lacksSeveralConsents(plan) || kinds.size > 1;
  if (!isSpread || tokens.length === 0 || errorsOf(plan).length > 0) return undefined;

  return `To apply everything in one run, add: --confirm ${tokens.map(shellWord).join(',')}`;
}

function renderTime({ plan, cluster, isVerbose }: PlanScreen): string {
  if (refusalOf(plan) !== undefined || isRefusedAnyway(plan)) return 'This plan cannot run yet.';

  const time = isVerbose === true ? sizeOf(plan) : capitalised(timeOf(plan, roughDuration));
  const { length } = laterStages({ plan, cluster });
  const total = roughDuration(totalEstimateMs({ plan, cluster }));
  return length === 0 ? `${time}.` : `${time} for stage 1 of ${length + 1}, and about ${total} in all.`;
}
