/**
 * Runs an operation: observes, shows the plan, asks for consents and approval, and acts. A converging operation repeats this until nothing is
 * left. All changes go through the runner, which keeps no state between runs.
 */
import { ERROR_CODES, IchorError, type IchorErrorCode } from '../../../base/errors.ts';
import { sleep } from '../../../base/system.ts';
import type { SavedFile, VipDrill } from '../step/step-context.ts';
import { runSteps, type StepOutcome } from '../engine/engine.ts';
import { preparingSteps, sendsOf, stepIdsOf } from '../plan/plan.ts';
import { fleetOf } from '../step/draft.ts';
import { traitsOf } from '../step/step-kind.ts';
import type { Step } from '../step/step.ts';
import type { Ending, Operation, Progress, Run, RunDeps, RunRequest, RunResult } from './operation.ts';
import { approvedRound, type Session } from './approved-round.ts';
import { openProbeMemory } from '../precautions/probe-note.ts';
import { noteProbedRound } from '../precautions/probe-pods.ts';
import { undoneText } from './undone-changes.ts';
import { withChangesNamed } from './changes-made.ts';
import { mayHaveGatheredDns, spreadDns } from './spread-dns.ts';
import { lostRevertHint, revertRound, withLateBreaks } from './revert-round.ts';
import { withClosingTest } from './closing-test.ts';
import { WindDown } from './wind-down.ts';
import { noteCall, noteRound } from './etcd-note.ts';

/** Several rounds may be needed, since some facts can be read only after an earlier round has reached the machine. */
const MAX_ROUNDS = 5;
/**
 * A separate limit for harmless rounds in which every step was already done. They occur when a node answers
 * slowly during planning.
 */
const MAX_IDLE_ROUNDS = 20;
const IDLE_PAUSE_MS = 1_000;
/** Extra rounds for an operation that first waits for machines and wipes them. */
const PREPARING_ROUNDS = 3;

/** Runs an operation. It never rejects: the outcome is returned, and emitted as the last event. */
export async function runOperation(
  deps: RunDeps,
  operation: Operation,
  request: RunRequest,
  interrupt: AbortSignal,
): Promise<RunResult> {
  const windDown = new WindDown(interrupt, request);
  const { signal } = windDown;
  const progress: Progress = { outcomes: [], conditions: [] };
  deps.emit({
    kind: 'run-started',
    cluster: deps.cluster.name,
    command: request.command ?? operation.command,
    commit: request.commit,
  });
  const hint = operation.stoppedHint ?? 'Nothing is lost. Run the same command again to continue.';
  const noteSaved = (file: SavedFile): void => void (progress.saved = [...(progress.saved ?? []), file]);
  const onVipMoved = (drill: VipDrill): void => void (progress.vipDrill = drill);
  const probes = openProbeMemory(deps, operation.converges === true);
  const reviewedSteps = request.expected && stepIdsOf(request.expected);
  const session = {
    parts: {
      ...deps,
      reviewedSteps,
      reviewedSends: request.expected && sendsOf(request.expected),
      tools: { ...deps.tools, noteSaved, onVipMoved, probes, snapshot: operation.snapshot },
    },
    operation,
    request,
    progress,
    signal,
    promptedConsents: new Set<string>(),
    promptedMs: 0,
  };
  const called = new Set<Step>();
  const ended = await runRounds(session, called, windDown).catch((reason: unknown): Ending =>
    signal.aborted
      ? { exit: 130, message: 'stopped', hint: lostRevertHint(windDown.log, progress, probes) ?? hint }
      : endingForError(reason),
  );
  windDown.close();

  const ending = withChangesNamed(ended, progress.outcomes, called);
  const { error: _, next: __, reason: ___, safeguard: ____, ...summary } = ending;
  const hints = [ending.hint, undoneText(progress.undone)].filter(Boolean);
  deps.emit({ kind: 'run-finished', ...summary, ...(hints.length > 0 && { hint: hints.join('\n') }) });

  return { ...ending, ...progress };
}

/** Plans and runs rounds until one of them ends the run. Throws if the plan still has steps after the last round that is allowed. */
async function runRounds(session: Session, called: Set<Step>, windDown: WindDown): Promise<Ending> {
  const { parts, operation, signal } = session;
  const maxRounds = MAX_ROUNDS + (operation.goesOn === undefined ? 0 : PREPARING_ROUNDS);
  let rounds = 0;
  let idleRounds = 0;
  let stages = 0;

  while (rounds < maxRounds + stages && idleRounds < MAX_IDLE_ROUNDS) {
    const run = await nextRun(session, called);
    // Allow an extra round for each stage of the upgrade path, and for a step that needs one.
    const ownRounds = run.steps.filter((step) => traitsOf(step).takesOwnRound).length;
    stages = Math.max(stages, (run.plan.path?.length ?? 0) + ownRounds);

    const result = await runRound(session, run, windDown);
    if (result.kind === 'ended') return result.ending;

    if (result.kind === 'worked') rounds += 1;
    else {
      idleRounds += 1;
      await sleep(parts.clock, IDLE_PAUSE_MS, signal);
    }
  }

  throw new IchorError('failed', `after ${rounds + idleRounds} rounds the plan still has steps left`, {
    hint: 'A node seems to be failing repeatedly. `ichor status` shows its state.',
  });
}

/** Plans the next round and gets its approval. The engine adds each step that makes a call to `called`. */
async function nextRun(session: Session, called: Set<Step>): Promise<Run> {
  const { parts, operation, request, progress, signal } = session;
  const { reading, steps } = await approvedRound(session);
  const engine = {
    ...parts,
    cluster: fleetOf(reading.input),
    onCalled(step: Step) {
      called.add(step);
      session.approval?.noteCall(step);
      return noteCall(parts, step);
    },
    deadlineHint: operation.stoppedHint,
  };

  return { ...reading, parts, request, engine, steps, progress, signal };
}

/** A round is `idle` if all its steps were done already. */
type RoundResult = { readonly kind: 'ended'; readonly ending: Ending } | { readonly kind: 'worked' | 'idle' };

async function runRound({ operation, approval }: Session, run: Run, windDown: WindDown): Promise<RoundResult> {
  const { parts, plan, steps, progress, signal } = run;
  await noteRound(run);
  if (plan.steps.length === 0)
    return endedWith(
      operation.idle === undefined ? await endRun(operation, run) : { exit: 0, message: operation.idle },
    );

  await run.request.prepare?.(steps, signal);
  const preparing = preparingSteps(steps);
  const onlyPrepares = preparing.length > 0;
  if (!onlyPrepares) await noteProbedRound(steps, run.input, parts.tools.probes);

  // Only an operation that applies the file has changes to take back.
  const changes = operation.converges === true ? windDown.beginRound(parts.tools) : undefined;
  const performed = await perform(operation, { ...run, engine: { ...run.engine, changes } }, preparing);
  const outcomes =
    changes === undefined
      ? performed
      : await withLateBreaks(run, changes, await withClosingTest(run, changes, performed));
  approval?.noteRound(steps, outcomes);
  progress.outcomes = [...progress.outcomes, ...outcomes];
  signal.throwIfAborted();

  const failure = worstFailure(outcomes);
  if (failure !== undefined) {
    const ending = changes === undefined ? failure : await revertRound(run, changes, outcomes, failure);
    if (!onlyPrepares) await operation.afterFailure?.(run, outcomes);

    return endedWith(await withClosingAdvice(ending, operation, run));
  }

  windDown.endRound();
  signal.throwIfAborted();
  if (operation.endsAfter?.(plan) === true) return endedWith(await operation.end(run));

  const replans = operation.converges === true || onlyPrepares || operation.goesOn?.(plan) === true;
  if (!replans) return endedWith(await endRun(operation, run));

  return { kind: outcomes.every(({ kind }) => kind === 'skipped') ? 'idle' : 'worked' };
}

function endedWith(ending: Ending): RoundResult {
  return { kind: 'ended', ending };
}

async function endRun(operation: Operation, run: Run): Promise<Ending> {
  const ending = await operation.end(run);

  const hasSucceeded = ending.exit === 0 || ending.exit === ERROR_CODES['changes-pending'].exit;
  if (hasSucceeded && mayHaveGatheredDns(run)) await spreadDns(run);

  if (hasSucceeded && operation.converges !== true) await noteUnrestoredClaims(run);

  return ending;
}

/** `apply` judges the whole cluster at its end. Another run that has erased PVCs still names the way to get them back. */
async function noteUnrestoredClaims({ parts, input, plan, steps, progress, signal }: Run): Promise<void> {
  const hasErased = plan.findings.some(({ rule }) => rule === 'volumes-backed-up' || rule === 'volumes-not-backed-up');
  if (!hasErased || steps.some((step) => traitsOf(step).givesUpQuorum === true)) return;

  const atOnce = { checksMs: 0, causesMs: 0, isOpen: () => false };
  const found = await parts
    .assess({ observation: input.observation, plan }, atOnce, signal)
    .catch(() => void signal.throwIfAborted());
  const unrestored =
    found?.causes.filter(({ rule }) => rule === 'volume-not-restored' || rule === 'volume-backup-unclaimed') ?? [];
  if (unrestored.length > 0) progress.causes = unrestored;
}

async function perform(operation: Operation, run: Run, preparing: readonly Step[]): Promise<readonly StepOutcome[]> {
  const { engine, steps, signal } = run;
  if (preparing.length > 0) return runSteps(engine, preparing, signal);
  if (operation.perform !== undefined) return operation.perform(run);

  const measurement = await operation.measure?.(run);
  const onCalled = async (step: Step): Promise<void> => {
    await Promise.all([engine.onCalled?.(step), measurement?.onCalled(step)]);
  };
  const outcomes = await runSteps({ ...engine, onCalled }, steps, signal);
  await measurement?.end(outcomes);

  return outcomes;
}

/** A rotation or restore that only fails its closing test is complete, and the user still has to commit the bundle or renew credentials. */
async function withClosingAdvice(failure: Ending, operation: Operation, run: Run): Promise<Ending> {
  const isComplete = run.progress.outcomes.every(({ kind, step }) => kind !== 'failed' || traitsOf(step).judgesResult);
  if (operation.converges === true || !isComplete) return failure;
  const { message, hint, next } = await operation.end(run);
  const hints = [failure.hint, `The rest is done (${message}).`, hint, next && `Next: ${next}`];
  return { ...failure, hint: hints.filter(Boolean).join('\n') };
}

/** Picks the most useful failure to report: a node's failure rather than the steps that it blocked, and a refusal rather than a timeout. */
function worstFailure(outcomes: readonly StepOutcome[]): Ending | undefined {
  const failures = outcomes.flatMap((outcome) => (outcome.kind === 'failed' ? [outcome.error] : []));
  const rank = (code: IchorErrorCode): number => [4, 3, 1, 5].indexOf(ERROR_CODES[code].exit);
  const [worst] = failures.toSorted((left, right) => rank(left.code) - rank(right.code));
  if (worst === undefined) return undefined;
  const more = failures.length === 1 ? '' : ` (and ${failures.length - 1} more)`;
  return { ...endingForError(worst), message: `${worst.message}${more}` };
}

function endingForError(reason: unknown): Ending {
  const error =
    reason instanceof IchorError
      ? reason
      : new IchorError('internal', `a defect in Ichor: ${String(reason)}`, { cause: reason });
  return { exit: ERROR_CODES[error.code].exit, message: error.message, hint: error.hint, error };
}
