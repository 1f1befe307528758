/** The run that prepares a cluster for another place and powers it off. All other changes of the file wait for the run at the new place. */
import { IchorError } from '../../base/errors.ts';
import { planOf } from '../core/plan/finish-plan.ts';
import type { Plan } from '../core/plan/plan.ts';
import type { Ending, Run } from '../core/runner/operation.ts';
import type { Draft, PlanInput } from '../core/step/draft.ts';
import { isPrepared, movesOffline, planOfflineMove, planPreparedNodes } from '../network/index.ts';
import { planShutdownAll, shutDown } from '../power/index.ts';
import { offlineMoveToken } from '../core/consent/consent.ts';
import { NOTHING_CHANGED } from '../../base/no-change.ts';

/** Undefined unless such a move is asked for, or has begun. */
export function planHouseMove(draft: Draft): Plan | undefined {
  const { input, findings, steps, barred } = draft;
  if (!movesOffline(input)) {
    refuseSilentCluster(input);
    if (!input.observation.nodes.some(isPrepared)) return undefined;
    findings.unshift(...planPreparedNodes(draft));
    return planOf(draft);
  }

  const blockers = planOfflineMove(draft);
  findings.unshift(...blockers);
  if (blockers.length > 0 || barred.size > 0) return planOf({ ...draft, steps: [] });

  const preparations = steps.map(({ id }) => id);
  const shutdown = planShutdownAll(input, true);
  steps.push(...shutdown.steps.map((step) => ({ ...step, waitsFor: [...preparations, ...step.waitsFor] })));
  findings.push(...shutdown.findings);

  return planOf(draft);
}

/** Otherwise the run would wait for the new addresses, and take the cluster for a new one. */
function refuseSilentCluster({ cluster, observation, confirmed }: PlanInput): void {
  if (confirmed?.has(offlineMoveToken(cluster.name)) !== true) return;
  if (observation.nodes.some(({ reached }) => reached.kind !== 'unreachable')) return;
  throw new IchorError('refused', `no node of ${cluster.name} answers, so none can be prepared for the new network`, {
    hint: 'If your talosconfig lacks their current addresses, pass them with `--at`. If they are prepared already, power them on at the new location, and run `ichor apply` without this consent.',
  });
}

export function powersClusterOff({ steps }: Plan): boolean {
  return shutDown.among(steps).some(({ args }) => args.endsCluster === true);
}

export function refusePartialMove(): never {
  throw new IchorError('refused', 'an offline move affects the whole cluster, so it cannot be limited to some nodes', {
    hint: `${NOTHING_CHANGED} Run this again without \`--node\`.`,
  });
}

export function endBeforeTransport({ input: { cluster }, plan }: Run): Ending {
  const others = cluster.nodes.flatMap(({ name }) => (plan.steps.some(({ node }) => node === name) ? [] : name));
  const unseen = others.length === 0 ? '' : `; ${others.join(', ')} did not answer, and may be off already`;

  return {
    exit: 0,
    message: `${cluster.name} is powered off and ready for its new network${unseen}`,
    hint: 'At the new location, power on all machines and run `ichor apply`.',
  };
}
