/** Keeps the record of reverted edits up to date, and warns a plan of them. A record that cannot be written fails no run. */
import { groupBy } from '../../base/node-names.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import type { StepOutcome } from '../core/engine/engine.ts';
import type { Plan } from '../core/plan/plan.ts';
import { describeRevert, pendingReverts, readReverts, writeReverts } from '../core/plan/reverted-edits.ts';
import type { Run, RunDeps } from '../core/runner/operation.ts';
import type { PlanInput } from '../core/step/draft.ts';
import { traitsOf } from '../core/step/step-kind.ts';

const MAX_REASON_LENGTH = 300;

export async function findRevertedEdit(
  { tools }: RunDeps,
  plan: Plan,
  signal: AbortSignal,
  input: PlanInput,
): Promise<readonly Finding[]> {
  const message = await describeRevert(tools.kubernetes?.()?.objects, { input, plan }, signal);
  if (message === undefined) return [];

  return [{ ...byRule('edit-reverted'), message, hint: 'Undo or correct it, unless you have fixed the cause.' }];
}

/** `outcomes` are those of the round that has failed. */
export async function recordRevert({ parts, progress, signal }: Run, outcomes: readonly StepOutcome[]): Promise<void> {
  const { tools, clock } = parts;
  const server = tools.kubernetes?.()?.objects;
  const [failure] = outcomes.flatMap((outcome) => (outcome.kind === 'failed' ? outcome.error.message : []));
  const hasReverted = progress.outcomes.some(({ kind, step }) => kind === 'done' && traitsOf(step).takesChangeBack);
  if (server === undefined || failure === undefined || !hasReverted) return;

  // The text is cut only after its redaction, which would not know a part of a secret.
  const reason = tools.redactRecord(failure);
  const why = reason.length > MAX_REASON_LENGTH ? `${reason.slice(0, MAX_REASON_LENGTH)}…` : reason;

  // One node stands for all that got the same edit, which keeps the record small.
  const alike = groupBy(progress.heldEdits ?? [], ({ settings, target }) => JSON.stringify([settings, target]));
  const edits = [...alike.values()].map(([first]) => first);

  await readReverts(server, signal)
    .then((earlier) => writeReverts(server, [...earlier, { at: clock.now(), why, edits }], signal))
    .catch(() => signal.throwIfAborted());
}

/** Drops the reverts whose edits have been applied, corrected or undone since. */
export async function forgetSettledReverts({ parts, input, plan, signal }: Run): Promise<void> {
  const server = parts.tools.kubernetes?.()?.objects;
  if (server === undefined || input.observation.kubernetes.kind === 'unread' || plan.left !== undefined) return;

  try {
    const recorded = await readReverts(server, signal);
    const pending = pendingReverts(recorded, input, plan);
    if (pending.length < recorded.length) await writeReverts(server, pending, signal);
  } catch {
    signal.throwIfAborted();
  }
}
