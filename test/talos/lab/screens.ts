/** A scenario's commands print JSON events. This lays them out as the screens that a person would have seen, in a terminal and without. */
import { advance, EMPTY_PROGRESS, type Progress } from '../../../src/app/views/progress.ts';
import { ERROR_CODES, IchorError } from '../../../src/base/errors.ts';
import { withClosingWords } from '../../../src/cli/cluster/closing-words.ts';
import { ConsentQuestions } from '../../../src/cli/cluster/consent-questions.ts';
import { createPlanPrinter, type ShownPlan } from '../../../src/cli/cluster/show-plan.ts';
import { say, stderrColours } from '../../../src/cli/output.ts';
import { renderBoard } from '../../../src/cli/terminal/board.ts';
import { renderEnding } from '../../../src/cli/terminal/run-ending.ts';
import { RunLog, staysAboveBoard } from '../../../src/cli/terminal/run-log.ts';
import {
  barringFindings,
  PlanRefused,
  refusalOf,
  MissingConsents,
  openConsentTokens,
  type Plan,
  type RunEvent,
  type RunResult,
} from '../../../src/lifecycle/core/index.ts';
import { bindStep } from '../../../src/lifecycle/subjects.ts';
import type { Cluster } from '../../../src/spec/model.ts';
import { silentContext } from '../../support/cli-in-process.ts';
import { screenFaults } from '../../support/screen-rules.ts';
import { Said } from '../../../src/cli/terminal/said.ts';
import { refusalUnderPods } from '../../../src/lifecycle/core/runner/mount-guard.ts';

const TERMINAL = { isTTY: true, columns: 80, rows: 24 };

export async function faultsOfRun(cluster: Cluster, given: readonly RunEvent[]): Promise<readonly string[]> {
  const events = given.map((event) => (event.kind === 'plan' ? { ...event, plan: bound(event.plan) } : event));
  const faults = [false, true].map(async (isWrapped) =>
    screenFaults({ text: await screenOf(cluster, events, isWrapped), isWrapped }),
  );

  return [...new Set((await Promise.all(faults)).flat())];
}

function bound(plan: Plan): Plan {
  const held = plan.held?.map((one) => ({ ...one, step: bindStep(one.step) }));

  return { ...plan, steps: plan.steps.map(bindStep), ...(held && { held }) };
}

async function screenOf(cluster: Cluster, events: readonly RunEvent[], isTerminal: boolean): Promise<string> {
  const { context: silent, written } = silentContext('/', { NO_COLOR: '1' });
  if (isTerminal) Object.assign(silent.process.stderr, TERMINAL);
  const answer = async (question: string): Promise<string> => (say(silent, question), 'yes');
  const context = { ...silent, prompts: { text: answer, select: () => Promise.reject(new Error('no choice is due')) } };

  const said = new Said();
  const log = new RunLog(false, said);
  let progress: Progress = { ...EMPTY_PROGRESS, cluster };
  let shown: ShownPlan | undefined;

  for (const event of events) {
    progress = advance(progress, event);
    if (event.kind === 'plan' && shown === undefined) {
      const observation = {
        v: 1,
        at: event.time,
        nodes: progress.nodes ?? [],
        kubernetes: { kind: 'unread', why: 'no event has it' },
      } as const;
      shown = {
        cluster,
        observation,
        plan: isTerminal ? withoutGiven(event.plan) : event.plan,
        willAsk: isTerminal,
        goal: event.title,
      };
      createPlanPrinter(context, {}, said)(shown);

      const questions = new ConsentQuestions(context, cluster.name);
      questions.noteShown(shown);
      for (const consent of isTerminal ? (shown.plan.consents ?? []) : [])
        if (consent.need !== 'override') await questions.ask([consent]);
    }

    const line = !isTerminal || staysAboveBoard(event) ? log.lineOf(event, progress) : undefined;
    if (line !== undefined) say(context, line);
    if (event.kind !== 'run-finished') continue;

    const colours = stderrColours(context);
    if (isTerminal) say(context, renderBoard(progress, { ...TERMINAL, now: event.time, colours }).join('\n'));
    const result = withClosingWords(resultOf(event, events, progress), { shown, said, lacksApproval: false });
    say(context, renderEnding(result, { colours, nodes: progress.nodes }));
  }

  return written.stderr;
}

/** The plan of a person who is asked for the consents that the scenario has passed as flags. */
function withoutGiven(plan: Plan): Plan {
  const consents = (plan.consents ?? []).map((one) => {
    const { givenAs: _, ...open } = one;
    return one.need === 'override' ? one : open;
  });

  return { ...plan, consents };
}

type RunEnd = RunEvent & { kind: 'run-finished' };

function resultOf(end: RunEnd, events: readonly RunEvent[], { steps }: Progress): RunResult {
  const plan = events.findLast((event) => event.kind === 'plan')?.plan;
  const outcomes = events.flatMap((event): RunResult['outcomes'] => {
    const step = steps.get(event.step ?? '')?.step;
    if (event.kind !== 'step-failed' || step === undefined) return [];
    return [{ kind: 'failed', step, error: new IchorError(event.code, event.message, event) }];
  });

  const failure = outcomes.find((one) => one.kind === 'failed' && end.message.includes(one.error.message));
  const error = failure?.kind === 'failed' ? failure.error : plan && refusalIn(end, plan);
  const reason = plan && reasonIn(end, plan);

  return {
    ...end,
    outcomes,
    conditions: [],
    ...(plan && { plan }),
    ...(error && { error }),
    ...(reason && { reason }),
  };
}

/** The last event has neither the result's error nor its reason, so these two find them from its message. */
function refusalIn({ exit, message, hint }: RunEnd, plan: Plan): IchorError | undefined {
  if (exit !== ERROR_CODES.refused.exit) return undefined;

  const refusal = refusalOf(plan) ?? refusalUnderPods(plan.steps);
  if (refusal?.message === message) return new PlanRefused(refusal);

  const required = (plan.consents ?? []).filter(({ need, givenAs }) => need === 'required' && givenAs === undefined);

  return required.length === 0
    ? undefined
    : new MissingConsents(message, { hint, required, tokens: openConsentTokens(plan) });
}

function reasonIn({ exit, message }: RunEnd, plan: Plan): RunResult['reason'] {
  const finding = barringFindings(plan).find((one) => message.endsWith(one.message));
  if (finding !== undefined) return { kind: 'plan-error', finding };

  const isPending = exit === ERROR_CODES['changes-pending'].exit && (plan.held ?? plan.left) === undefined;

  return isPending ? { kind: 'pending-differences' } : undefined;
}
