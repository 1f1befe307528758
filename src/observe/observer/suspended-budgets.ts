/** Finds budgets that a run has suspended and not restored, and the GitOps objects that it paused for them. */
import { suspendedBudgets, type SuspendedBudget } from '../../kubernetes/drain/suspend.ts';
import { pausedGitOps, type PausedGitOps } from '../../kubernetes/pause-gitops.ts';
import type { Observation } from '../facts/observation.ts';
import { isFullObservation, type ObservationPass } from './passes.ts';
import { withFailedRead } from '../facts/failed-reads.ts';

type Leftovers = Pick<Observation, 'suspendedBudgets' | 'pausedGitOps'>;

/**
 * Reads suspended budgets and paused objects in every full observation, and in later polls while any remain. If a read fails, the last result is
 * kept, so that the budgets do not appear restored.
 */
export function suspendedBudgetsPass(): ObservationPass {
  let lastLeftovers: Leftovers = {};
  /** Set by a full observation, and cleared only once a read succeeds, since the API server may not answer at first. */
  let isReadDue = false;

  return async (seen, { observer, request, signal }) => {
    const session = observer.kubernetes.session();
    isReadDue ||= isFullObservation(request);
    const shouldRead = isReadDue || Object.keys(lastLeftovers).length > 0;
    if (seen.kubernetes.kind === 'unread' || session === undefined || !shouldRead) return seen;

    try {
      lastLeftovers = leftoversOf(
        ...(await Promise.all([
          suspendedBudgets(session.objects, { signal }),
          pausedGitOps(session.objects, { signal }),
        ])),
      );
      isReadDue = false;

      return { ...seen, ...lastLeftovers };
    } catch (reason) {
      signal.throwIfAborted();

      return withFailedRead({ ...seen, ...lastLeftovers }, 'leftovers', reason);
    }
  };
}

function leftoversOf(budgets: readonly SuspendedBudget[], paused: readonly PausedGitOps[]): Leftovers {
  return {
    ...(budgets.length === 0 ? {} : { suspendedBudgets: budgets }),
    ...(paused.length === 0 ? {} : { pausedGitOps: paused }),
  };
}
