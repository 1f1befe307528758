/** Plans each `ichor apply` that the doctor advises against a hand edit. A cluster without such advice gets no plan. */
import { messageOf } from '../../base/errors.ts';
import { requestedCures } from '../../health/diagnose.ts';
import type { ApplyFlags, CureRequest, Evidence, PlannedCure } from '../../health/evidence.ts';
import { cureKey } from '../../health/origin/undo.ts';
import { reviewCure, type Preview } from './cure-review.ts';

/** Does what `ichor plan` does with these flags. */
export type PlanApply = (flags: ApplyFlags) => Promise<Preview>;

/** A command that cannot be planned is listed under `unread`, and its advice promises nothing. */
export async function withPlannedCures(evidence: Evidence, plan: PlanApply, signal: AbortSignal): Promise<Evidence> {
  const requests = requestedCures(evidence);
  if (requests.length === 0) return evidence;

  const previews = new Map<string, Promise<Preview>>();
  const planOnce: PlanApply = (flags) => {
    const key = JSON.stringify([flags.prunes, flags.nodes, flags.confirm]);
    const preview = previews.get(key) ?? plan(flags);
    previews.set(key, preview);
    return preview;
  };
  const plannedCures: Record<string, PlannedCure> = {};
  const failures = new Set<string>();

  for (const request of requests) {
    try {
      plannedCures[cureKey(request)] = await planCure(request, planOnce);
    } catch (reason) {
      signal.throwIfAborted();
      failures.add(`the plan of a fix: ${messageOf(reason)}`);
    }
  }

  return { ...evidence, plannedCures, unread: [...evidence.unread, ...failures] };
}

/** Adds flags until their plan asks for no more, so the result always describes the plan of exactly its own flags. */
async function planCure({ settings, flags }: CureRequest, plan: PlanApply): Promise<PlannedCure> {
  const preview = await plan(flags);
  const { cure, needs, offers, covered, reachesOthers } = reviewCure({ settings, flags }, preview);
  const own = [...new Set(settings.map(({ node }) => node))];
  const narrows = flags.nodes === undefined && reachesOthers && own.length < preview.observation.nodes.length;

  // The nodes come first: a step may wait for a window only because another node's step does.
  if (narrows) return planCure({ settings, flags: { ...flags, nodes: own } }, plan);

  const withConsents = (more: readonly string[]): CureRequest => ({
    settings,
    flags: { ...flags, confirm: [...new Set([...flags.confirm, ...more])] },
  });
  if (needs.some((token) => !flags.confirm.includes(token))) return planCure(withConsents(needs), plan);

  // In an unhealthy cluster, a plan does not say which setting an offer is for. The plan with that consent does.
  for (const offer of offers) {
    const trial = withConsents([offer]);
    if (reviewCure(trial, await plan(trial.flags)).covered > covered) return planCure(trial, plan);
  }

  return cure;
}
