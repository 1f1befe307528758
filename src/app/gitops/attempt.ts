/** Performs one unattended run and classifies its result. */
import { BusyError, messageOf } from '../../base/errors.ts';
import { isSettled } from '../../health/health.ts';
import { convergeUnattended } from '../../lifecycle/apply/index.ts';
import type { Plan, RunEvent, RunResult } from '../../lifecycle/core/index.ts';
import { operate } from '../runs/operate.ts';
import type { ActorContext } from '../watch/extension-points.ts';
import { troubleOf } from '../watch/state.ts';
import { sayWarning } from '../environment/host.ts';

export type Attempt =
  /** All permitted steps have run. `plan` holds the remaining steps. */
  | { readonly kind: 'ended'; readonly plan: Plan | undefined; readonly hasChanged: boolean }
  /** The run was interrupted. The next `ichor watch` that takes over the cluster resumes it. */
  | { readonly kind: 'interrupted' }
  /** The run was stopped because newer files arrived. The next run finishes any work that is still needed. */
  | { readonly kind: 'superseded' }
  /** `busy`: another run holds the cluster. `refused`: no step started, and the cause may be temporary. Both are retried; `failed` is not. */
  | ({
      readonly kind: 'busy' | 'refused' | 'failed';
      readonly message: string;
      readonly hint?: string;
    } & Pick<RunResult, 'hasBreak' | 'heldEdits'>);

export interface AttemptOptions {
  readonly hold?: Parameters<typeof convergeUnattended>[2];
  /** Called as soon as a step fails, while the run may still be taking its change back. */
  readonly onFailure?: (message: string) => void;
}

/** Performs one unattended run. Errors are returned as part of the result, never thrown. */
export async function attempt(
  turn: ActorContext,
  work: 'all' | 'leftovers',
  options: AttemptOptions = {},
): Promise<Attempt> {
  const { host, superseded } = turn;
  const result = await runUnattended(turn, work, options);

  return result.kind === 'interrupted' && !host.signal.aborted && superseded.aborted ? { kind: 'superseded' } : result;
}

async function runUnattended(
  { host, poll, state, environment, superseded }: ActorContext,
  work: 'all' | 'leftovers',
  { hold, onFailure }: AttemptOptions,
): Promise<Attempt> {
  let hasBegun = false;
  const lastWaits = new Map<string | undefined, string>();
  const sink = (event: RunEvent): void => {
    hasBegun ||= event.kind === 'step-started';
    // A refusal may only mean that another run holds the cluster.
    if (event.kind === 'step-failed' && event.code !== 'refused') onFailure?.(event.message);

    // A wait is logged once it takes longer than expected, and again when its cause changes.
    if (event.kind === 'step-waiting' && event.sinceMs > event.expectedMs && lastWaits.get(event.step) !== event.what) {
      lastWaits.set(event.step, event.what);
      host.say(`${event.step}: waiting for ${event.what}`);
    }

    const text = describeRunEvent(event);
    if (text !== undefined) host.say(text);
    if (event.kind === 'step-failed') sayWarning(host, `${event.step}: ${event.message}`);
  };

  // Ignore the health of image and feature components, since the run installs them.
  const operation = convergeUnattended(work, isSettled(poll.conditions.filter(({ stage }) => stage !== 'parts')), hold);
  try {
    const result = await operate(host, { cluster: poll.spec, environment, sink }, operation, {
      commit: state.revision,
      // A newer version of the cluster files ends a full run, but not a run that only cleans up.
      windDown: work === 'all' ? superseded : undefined,
    });
    return classifyRunResult(result, hasBegun);
  } catch (reason) {
    return host.signal.aborted ? { kind: 'interrupted' } : classifyRunError(reason, false);
  }
}

export function classifyRunResult(
  { exit, error, message, hint, outcomes, plan, hasBreak, heldEdits }: RunResult,
  hasBegun: boolean,
): Attempt {
  // A failed step counts even if the run was stopped afterwards.
  const [failure] = outcomes.flatMap((one) =>
    one.kind === 'failed' && !(one.error instanceof BusyError) ? one.error : [],
  );

  // The run's own message also says what was taken back.
  if (hasBreak === true)
    return {
      kind: 'failed',
      message: exit === 130 ? (failure?.message ?? message) : message,
      hint,
      hasBreak,
      ...(heldEdits && { heldEdits }),
    };

  if (failure !== undefined) return { kind: 'failed', message: failure.message, hint: failure.hint };
  if (exit === 130) return { kind: 'interrupted' };
  if (error !== undefined) return classifyRunError(error, hasBegun);

  // Exit code 3 means that every step is done, but the cluster is not healthy.
  if (exit === 3) return { kind: hasBegun ? 'failed' : 'refused', message, hint };

  return { kind: 'ended', plan, hasChanged: outcomes.some(({ kind }) => kind === 'done') };
}

function classifyRunError(reason: unknown, hasBegun: boolean): Attempt {
  if (reason instanceof BusyError) return { kind: 'busy', message: messageOf(reason) };
  const { code, message, hint } = troubleOf(reason);
  return { kind: hasBegun || code === 'invalid-input' ? 'failed' : 'refused', message, hint };
}

function describeRunEvent(event: RunEvent): string | undefined {
  switch (event.kind) {
    case 'step-started':
      return `${event.step}: ${event.description}`;
    case 'step-progress':
      return `${event.step ?? 'run'}: ${event.message}`;
    case 'step-done':
      return `${event.step}: done, ${event.evidence}`;
    default:
      return undefined;
  }
}
