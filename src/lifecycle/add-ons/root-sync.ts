/** What a run does about the GitOps root besides waiting: it records an awaited sync, and names a root that it has not waited for. */
import { ERROR_CODES } from '../../base/errors.ts';
import { readInventory, writeInventory } from '../../kubernetes/addons/inventory.ts';
import type { StepOutcome } from '../core/engine/engine.ts';
import type { Ending, Run } from '../core/runner/operation.ts';
import { addonState } from './addon-state.ts';
import { withRemarks } from '../core/runner/remarks.ts';

/** Ends the wait that a new source or login has begun, if the round's steps or its observation have seen the sync. */
export async function recordRootSync(run: Run, outcomes: readonly StepOutcome[] = []): Promise<void> {
  const { parts, input, plan, signal } = run;
  const { installed } = addonState('gitops', input.observation);
  const own = plan.steps.filter(({ args }) => args['addon'] === 'gitops');
  const isSeen =
    own.length === 0
      ? installed?.isSyncDue === true && installed.unready.length === 0
      : own.every(({ id }) => outcomes.some(({ kind, step }) => kind === 'done' && step.id === id));
  const server = isSeen ? parts.tools.kubernetes?.()?.objects : undefined;
  if (server === undefined) return;

  try {
    const inventory = await readInventory(server, 'gitops', { signal });
    if (inventory?.isSyncDue === true && inventory.digest !== undefined)
      await writeInventory(server, 'gitops', { ...inventory, isSyncDue: false }, { signal });
  } catch {
    // The record stays, so the next round or run tries again.
    signal.throwIfAborted();
  }
}

/** The health check names only its first failure, which need not be the root. */
export function withUnsyncedRoot({ input, progress }: Run, ending: Ending): Ending {
  if (ending.exit !== 0 && ending.exit !== ERROR_CODES['changes-pending'].exit) return ending;

  const lines = addonState('gitops', input.observation).installed?.unsynced ?? [];
  const root = progress.conditions
    .flatMap(({ unsynced = [] }) => unsynced)
    .find(({ object }) => lines.some((line) => line.startsWith(`${object}:`)));
  if (root === undefined || ending.message.includes(`${root.object}:`)) return ending;

  const state = root.state === 'progressing' ? 'is still syncing' : 'is not in sync';
  return withRemarks(ending, [`${root.object} ${state}: ${root.why}`]);
}
