/** `ichor restore --volumes`: brings the files of PVCs back from the backups of the feature `volume-backup`. It never touches etcd. */
import { ERROR_CODES } from '../../base/errors.ts';
import { monotonic, sleep, withDeadline } from '../../base/system.ts';
import { listUnreadyWorkloads } from '../../kubernetes/volumes/stopped-workloads.ts';
import { runSteps, type StepOutcome } from '../core/engine/engine.ts';
import { startStopped } from '../core/precautions/start-workloads.ts';
import type { Ending, Operation, Run } from '../core/runner/operation.ts';
import type { Step } from '../core/step/step.ts';
import { serverOf } from '../core/step/volume-task.ts';
import { backUpRestored } from './closing-backup.ts';
import { planVolumeRestore } from './plan-restore.ts';
import { readVolumeRestore, type VolumeRestoreFacts, type VolumeSelection } from './read-restore.ts';
import { bindClaims, withoutFolder } from './steps/bind-claims.ts';
import { fetchVolumes, placedClaims, saveReplaced, swapVolumes } from './steps/restore-steps.ts';

/** How long putting the workloads back may take after a failure or Ctrl-C. Their old pods must end first. */
const PUT_BACK_MS = 10 * 60_000;
const READY_MS = 2 * 60_000;
const POLL_MS = 1_000;

export function restoreVolumes(selection: VolumeSelection): Operation<VolumeRestoreFacts> {
  return {
    command: 'ichor restore',
    goal: 'restore the files of PVCs',
    sends: 'none',
    withoutLease: 'refused',
    stoppedHint:
      'Each PVC has either its previous files or the restored ones. Run the same command again, or `ichor apply` to start what may still be stopped.',
    read: (deps, input, signal) => readVolumeRestore(selection, deps, input, signal),
    plan: (input, facts) => planVolumeRestore(input, selection, facts),
    perform: performRestore,
    end,
  };
}

export async function performRestore(run: Run): Promise<readonly StepOutcome[]> {
  const outcomes = await runRestore(run);
  if (outcomes.some(({ kind }) => kind !== 'done')) await putBack(run);

  return outcomes;
}

/** Binds the PVCs first, and then restores those that have got a folder. */
async function runRestore({ engine, steps, parts, input, signal }: Run): Promise<readonly StepOutcome[]> {
  const [binding] = bindClaims.among(steps);
  if (binding === undefined) return runSteps(engine, steps, signal);

  const first = steps.slice(0, steps.indexOf(binding) + 1);
  const outcomes = await runSteps(engine, first, signal);
  if (outcomes.some(({ kind }) => kind !== 'done')) return outcomes;

  const { cluster, observation } = input;
  const unplaced = await withoutFolder(binding.args.claims, { ...parts.tools, cluster, observation, signal });
  const isAnyPlaced = swapVolumes.among(steps).some(({ args }) => placedClaims({ ...args, unplaced }).length > 0);
  const due: readonly Step[] = isAnyPlaced ? steps.slice(first.length) : startStopped.among(steps);
  const rest = due.map((step) => ({
    ...step,
    waitsFor: step.waitsFor.filter((id) => due.some((other) => other.id === id)),
    args: { ...step.args, unplaced },
  }));

  return [...outcomes, ...(await runSteps(engine, rest, signal))];
}

/** Runs the plan's last step alone, also after Ctrl-C. It then clears every node of the restore first. */
export async function putBack({ engine, steps, parts, request }: Run): Promise<void> {
  const claims = fetchVolumes.among(steps).flatMap(({ args }) => args.claims);
  const last = startStopped.among(steps).map((step) => ({ ...step, waitsFor: [], args: { ...step.args, claims } }));
  using deadline = withDeadline(parts.clock, PUT_BACK_MS);

  const outcomes = await runSteps(engine, last, deadline.signal);
  if (outcomes.some(({ kind }) => kind !== 'done'))
    request.onNote?.(
      'warning: workloads may still be stopped, and GitOps paused. `ichor apply` restarts and resumes them.',
    );
}

async function end(run: Run): Promise<Ending> {
  const { steps, plan, progress } = run;
  const swaps = swapVolumes.among(progress.outcomes.map(({ step }) => step));
  const restored = swaps.flatMap(({ args }) => placedClaims(args));
  const message = `restored ${restored.join(', ') || 'no PVC'}`;
  await backUpRestored(run, restored);

  const unplaced = bindClaims
    .among(steps)
    .flatMap(({ args }) => args.claims.filter((claim) => !restored.includes(claim)));
  const leftOut = [
    ...plan.findings.filter(({ rule }) => rule === 'volume-restore-leaves-out'),
    ...unplaced.map((claim) => ({
      message: `${claim} cannot be restored: it got no directory on any node`,
      hint: '`kubectl describe pvc` and the events of its namespace show why. Then run this again.',
    })),
  ];
  if (leftOut.length > 0)
    return {
      exit: ERROR_CODES.failed.exit,
      message: `${message}, but ${leftOut.map((one) => one.message).join('; ')}`,
      hint: [...new Set(leftOut.map(({ hint }) => hint))].join(' '),
    };

  const unready = await awaitWorkloads(run);
  if (unready.length > 0)
    return {
      exit: ERROR_CODES.failed.exit,
      message: `${message}, but ${unready.join(', ')} did not become ready within ${READY_MS / 60_000} minutes`,
      hint: 'The restore is complete. `ichor doctor` looks for the cause.',
    };

  if (saveReplaced.among(steps).length === 0) return { exit: 0, message };

  return {
    exit: 0,
    message,
    hint: 'Ichor backed up the replaced files. `ichor backup list` shows them as a separate history.',
  };
}

/** Resolves with the workloads that are still not ready at the deadline. */
export async function awaitWorkloads({ steps, parts, signal }: Run): Promise<readonly string[]> {
  const { clock, tools } = parts;
  const titles = startStopped.among(steps).flatMap(({ args }) => args.workloads);
  const deadline = monotonic(clock) + READY_MS;

  for (; ; await sleep(clock, POLL_MS, signal)) {
    const unready = await listUnreadyWorkloads(serverOf(tools), titles, { signal });
    if (unready.length === 0 || monotonic(clock) >= deadline) return unready;
  }
}
