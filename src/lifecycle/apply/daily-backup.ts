/** Takes the daily etcd backup of a cluster without backup settings, right before `apply` first changes that cluster. */
import { messageOf } from '../../base/errors.ts';
import { withDeadline } from '../../base/system.ts';
import { isVoter } from '../../observe/facts/node-state.ts';
import { saveSnapshot } from '../core/precautions/save-database.ts';
import { makesChange } from '../core/runner/changes-made.ts';
import type { Run } from '../core/runner/operation.ts';
import { traitsOf } from '../core/step/step-kind.ts';

const DEADLINE_MS = 30 * 60_000;

/** No step relies on this backup, so the plan does not promise it, and a failure is only a warning. */
export async function keepDailyBackup({ parts, input, steps, progress, signal }: Run): Promise<void> {
  const { reach, snapshots, noteSaved } = parts.tools;
  const nodes = input.observation.nodes.filter(isVoter).map(({ node }) => node);
  const isFirstChange = steps.some(makesChange) && !progress.outcomes.some(({ step }) => makesChange(step));
  if (snapshots.daily === undefined || nodes.length === 0 || !isFirstChange) return;

  // A backup of the half-built cluster would pass for newer than the one from before the wipe.
  if (steps.some((step) => traitsOf(step).continuesRebuild)) return;

  const { isDue, save, warn } = snapshots.daily;
  using deadline = withDeadline(parts.clock, DEADLINE_MS, signal);

  try {
    if (!(await isDue())) return;

    const path = await saveSnapshot({ reach, nodes, save, signal: deadline.signal }, '');
    noteSaved?.({ what: 'daily etcd backup', path });
  } catch (reason) {
    signal.throwIfAborted();
    warn(`the daily etcd backup failed: ${messageOf(reason)}. The run continues. Run \`ichor backup\` to take one.`);
  }
}
