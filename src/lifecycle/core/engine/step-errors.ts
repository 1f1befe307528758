/** Defines the errors with which a step's loop ends, and those that do not end it. */
import { DownloadError, IchorError, type IchorErrorCode } from '../../../base/errors.ts';
import { traitsOf, type Judgement, type StepDefinition } from '../step/step-kind.ts';
import type { Step } from '../step/step.ts';
import type { Engine } from './engine.ts';
import type { Wait } from './step-wait.ts';
import type { WaitCause } from './wait-cause.ts';
import { BrokenError, changesCniValues } from '../step/revert-method.ts';
import type { ChangeLog } from './change-log.ts';

export function deadlineError(
  { engine, kind, step }: { readonly engine: Engine; readonly kind: StepDefinition; readonly step: Step },
  wait: Wait,
  spentMs: number,
  cause: WaitCause | undefined,
): IchorError {
  const note = wait.note === undefined ? '' : `; ${wait.note}`;
  const why = cause === undefined ? '' : ` (${cause.message})`;

  return createError(
    wait.isFault === true ? 'failed' : 'deadline',
    `${kind.describe(step)}: timed out after ${Math.round(spentMs / 1000)} s waiting for ${wait.what}${note}${why}`,
    wait.hint ?? cause?.hint ?? engine.deadlineHint ?? 'Nothing is lost. Run the same command again to keep waiting.',
  );
}

export function judgedError(
  { code, message, hint, saysLastWait }: Judgement & { readonly kind: 'failed' },
  lastWait: string | undefined,
): IchorError {
  const isTold = saysLastWait === true && lastWait !== undefined;

  return createError(code, isTold ? `${message}. It last waited for: ${lastWait}` : message, hint);
}

/**
 * Returns true if the call may have reached the node although no response came back. The code is `interrupted` when another step's poll
 * closes the session of an unresponsive node.
 */
export function isLostReply(reason: unknown): boolean {
  if (reason instanceof DownloadError) return false;

  return reason instanceof IchorError && ['unreachable', 'deadline', 'interrupted'].includes(reason.code);
}

export function createError(code: IchorErrorCode, message: string, hint: string | undefined): IchorError {
  return new IchorError(code, message, hint === undefined ? {} : { hint });
}

/**
 * Returns the error for a CNI whose agents cannot recover. If this round has changed its values, the error starts their revert. Only then
 * is an agent that runs nowhere a failure, since a first install may still be waiting for its nodes.
 */
export function failedAgentError(
  step: Step,
  wait: Wait,
  { keepsCrashing, changes }: { readonly keepsCrashing: boolean; readonly changes: ChangeLog | undefined },
): IchorError | undefined {
  const { cni, restartsCni } = traitsOf(step);
  if (cni !== 'install' && restartsCni !== true) return undefined;

  const isOfValues = changes?.changes.some((change) => changesCniValues(change.step)) === true;
  const options = { hint: wait.hint };

  if (isOfValues && wait.runsNowhere === true)
    return new BrokenError(`the CNI agent no longer runs on any node: ${wait.what}`, options);
  if (!keepsCrashing) return undefined;

  const message = [`the CNI agent keeps crashing: ${wait.what}`, wait.note].filter(Boolean).join('; ');

  return isOfValues ? new BrokenError(message, options) : new IchorError('failed', message, options);
}
