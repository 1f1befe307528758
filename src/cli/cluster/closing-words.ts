/** Shortens a run's ending by what its screen has said already, and gives it one last hint with all missing consents. JSON keeps the whole. */
import { notesOf } from '../../app/views/plan-notes.ts';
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
  type RunResult,
} from '../../lifecycle/core/index.ts';
import type { ShownPlan } from './show-plan.ts';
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
function forFailedSteps({ outcomes, error: ended, message, hint = '' }: RunResult): Words | undefined {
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
    message: worst
      ? message.replace(worst.error.message, () => `a step failed on ${namesOf([worst])}, see above`)
      : message,
    hint: [...moreHints, hint].join('\n').trim() || undefined,
  };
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
  const lead = ways.length === 0 ? 'If you want that' : 'To continue anyway';
  const last = toCopy.length === 0 ? [] : [`${lead}, run it again with ${flags}.`];

  return { message: 'the plan needs your consent', hint: [...ways, ...last].join(' ') || undefined };
}

/** The notes have said why the plan stops, with their hints. */
function forRefusal({ plan, error }: RunResult, shown: ShownPlan): Words | undefined {
  if (plan === undefined || !(error instanceof PlanRefused)) return undefined;
  if (!shown.plan.findings.some(({ stops }) => stops !== undefined) && refusalOf(plan) !== undefined) return undefined;

  return { message: 'the plan cannot run, as its notes say', hint: undefined };
}

function forError({ message, hint, reason }: RunResult, shown: ShownPlan): Words | undefined {
  if (reason?.kind !== 'plan-error') return undefined;

  const error = reason.finding;
  const isShown = barringFindings(shown.plan).some((one) => one.message === error.message && one.hint === hint);
  if (!isShown) return undefined;

  return {
    message: message.replace(error.message, `the plan has an error [${error.rule}], see above`),
    hint: undefined,
  };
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
      tokens.length === 0 ? 'The plan above says why.' : `To apply the rest, run it again with ${confirmText(tokens)}.`,
  };
}
