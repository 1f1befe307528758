/** Shortens a run's ending by what its screen has said already, and gives it one last hint with all missing consents. JSON keeps the whole. */
import { errorsOf, notesOf } from '../../app/views/plan-notes.ts';
import { groupBy, nodeNames } from '../../base/node-names.ts';
import {
  barringFindings,
  confirmText,
  consentsToCopy,
  MissingConsents,
  openConsentTokens,
  pendingDifferences,
  PlanRefused,
  refusalOf,
  traitsOf,
  type RunResult,
  type Step,
} from '../../lifecycle/core/index.ts';
import type { ShownPlan } from './show-plan.ts';
import { fixAndRetryText, withAdviceLast } from '../terminal/plan-errors.ts';
import type { Said } from '../terminal/said.ts';

type Words = Pick<RunResult, 'message'> & { readonly hint: string | undefined };

export interface Screen {
  /** The last plan that was printed. */
  readonly shown: ShownPlan | undefined;
  readonly said: Said;
  /** Nobody can be asked, and `--yes` was not given. */
  readonly lacksApproval: boolean;
}

export function withClosingWords(result: RunResult, screen: Screen): RunResult {
  const { hint: _, ...rest } = result;
  const { message, hint } = forFailedSteps(result) ?? forPlan(result, screen) ?? result;

  const news = screen.said.news(hint ?? '');

  return { ...rest, message, hint: news === '' ? undefined : news };
}

/** A failure has had its line when it happened. The hints come here, where the user looks for what to do next. */
function forFailedSteps({ exit, outcomes, heldEdits, error: ended, message, hint = '' }: RunResult): Words | undefined {
  // An interrupted revert has changed the cluster since the failure, so the failure's hint may no longer work.
  if (exit === 130 && heldEdits !== undefined) return undefined;

  const failures = outcomes.flatMap((outcome) => (outcome.kind === 'failed' ? outcome : []));
  if (failures.length === 0) return undefined;

  const namesOf = (some: Readonly<typeof failures>): string =>
    nodeNames([...new Set(some.map(({ step }) => step.node ?? 'the cluster'))]);
  const worst = failures.find(({ error }) => error === ended);
  const others = failures.filter((one) => one !== worst && one.error.hint !== worst?.error.hint);
  const moreHints = [...groupBy(others, ({ error }) => error.hint ?? '')].flatMap(([text, alike]) =>
    hint.includes(text) ? [] : `On ${namesOf(alike)}: ${text}`,
  );

  return {
    message: worst ? message.replace(worst.error.message, () => failedStepText(worst.step)) : message,
    hint: [...moreHints, hint].join('\n').trim() || undefined,
  };
}

function failedStepText(step: Step): string {
  if (traitsOf(step).testsChanges === true) return 'the pod test did not pass';

  return step.node === undefined ? 'a cluster-wide step failed' : `a step failed on ${step.node}`;
}

function forPlan(result: RunResult, { shown, lacksApproval }: Screen): Words | undefined {
  if (shown === undefined) return undefined;
  if (result.error instanceof MissingConsents && shown.willAsk === true && result.outcomes.length === 0)
    return { message: 'cancelled; nothing was changed', hint: undefined };
  if (result.error instanceof MissingConsents) return forMissingConsents(result.error, shown, lacksApproval);

  return forRefusal(result, shown) ?? forError(result, shown) ?? forPendingChanges(result, shown);
}

/** The plan or its question has named each loss. A question has given the consents' hints as well. */
function forMissingConsents({ required, tokens }: MissingConsents, shown: ShownPlan, lacksApproval: boolean): Words {
  const isTold = (text: string): boolean =>
    shown.willAsk === true || notesOf(shown).some(({ hint }) => hint?.includes(text) === true);
  const ways = [...new Set(required.flatMap(({ hint }) => hint ?? []))].filter((text) => !isTold(text));

  const toCopy = consentsToCopy(tokens);
  const flags = confirmText(toCopy, lacksApproval ? '--yes' : '');
  const lead = ways.length === 0 ? 'To confirm' : 'To continue anyway';
  const last = toCopy.length === 0 ? [] : [`${lead}, run the command again with ${flags}.`];

  return { message: 'the plan needs your consent', hint: [...ways, ...last].join(' ') || undefined };
}

/** The screen has begun with the errors that stop the plan. */
function forRefusal({ plan, error, outcomes }: RunResult, shown: ShownPlan): Words | undefined {
  if (plan === undefined || !(error instanceof PlanRefused)) return undefined;
  if (!shown.plan.findings.some(({ stops }) => stops !== undefined) && refusalOf(plan) !== undefined) return undefined;

  const errors = errorsOf(shown.plan);
  if (errors.length === 0) return undefined;

  return {
    message: outcomes.length === 0 ? 'Ichor refused the plan and changed nothing' : 'Ichor refused the rest of the run',
    hint: refusalOf(shown.plan) === undefined ? fixAndRetryText(errors) : withAdviceLast(errors).advice,
  };
}

function forError({ message, hint, reason }: RunResult, shown: ShownPlan): Words | undefined {
  if (reason?.kind !== 'plan-error') return undefined;

  const error = reason.finding;
  const isShown = barringFindings(shown.plan).some((one) => one.message === error.message && one.hint === hint);
  if (!isShown) return undefined;

  const unapplied = `an error keeps ${error.node ?? 'the cluster'} from matching the file [${error.rule}]`;

  return { message: message.replace(error.message, () => unapplied), hint: fixAndRetryText(errorsOf(shown.plan)) };
}

function forPendingChanges({ plan, message, reason }: RunResult, shown: ShownPlan): Words | undefined {
  if (reason?.kind !== 'pending-differences' || plan === undefined) return undefined;

  const told = new Set(pendingDifferences(shown.plan).map(({ why }) => why));
  const reasons = pendingDifferences(plan).map(({ why }) => why);
  if (reasons.length === 0 || !reasons.every((why) => told.has(why))) return undefined;

  const tokens = consentsToCopy(openConsentTokens(plan));

  return {
    message,
    hint:
      tokens.length === 0
        ? '`ichor plan` shows why these changes are waiting.'
        : `To apply the rest, run the command again with ${confirmText(tokens)}.`,
  };
}
