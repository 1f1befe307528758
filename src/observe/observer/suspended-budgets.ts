/** Budgets that a run has taken out and not put back, and GitOps that it has paused for them. */
import { suspendedBudgets, type SuspendedBudget } from '../../kubernetes/drain/suspend.ts';
import { pausedGitOps, type PausedGitOps } from '../../kubernetes/pause-gitops.ts';
import type { Observation } from '../facts/observation.ts';
import { isWhole, type FurtherLook } from './further-looks.ts';

type Leftovers = Pick<Observation, 'suspendedBudgets' | 'pausedGitOps'>;

/**
 * The same observer. It looks for them with the whole cluster, and then as long as there are some. Those that were seen last count while nobody
 * answers: else they would seem to be put back.
 */
export function suspendedBudgetsLook(): FurtherLook {
  let left: Leftovers = {};
  /** The first look may meet an API server that does not answer yet. */
  let isOwed = false;
  return async (seen, { observer, request, signal }) => {
    const session = observer.kubernetes.session();
    isOwed ||= isWhole(request);
    const isAsked = isOwed || Object.keys(left).length > 0;
    if (seen.kubernetes.kind === 'unread' || session === undefined || !isAsked) return seen;
    const found = await Promise.all([
      suspendedBudgets(session.objects, { signal }),
      pausedGitOps(session.objects, { signal }),
    ]).catch(() => undefined);
    signal.throwIfAborted();
    if (found !== undefined) {
      left = leftoversOf(...found);
      isOwed = false;
    }
    return { ...seen, ...left };
  };
}

function leftoversOf(budgets: readonly SuspendedBudget[], paused: readonly PausedGitOps[]): Leftovers {
  return {
    ...(budgets.length === 0 ? {} : { suspendedBudgets: budgets }),
    ...(paused.length === 0 ? {} : { pausedGitOps: paused }),
  };
}
