/** Asks each step of a plan what would make it refuse, so that the run says so before its first change. */
import { IchorError } from '../../../base/errors.ts';
import { byRule } from '../../../reference/rules/rules.ts';
import { saveEtcd } from '../precautions/save-etcd.ts';
import type { Observation } from '../../../observe/facts/observation.ts';
import type { Finding } from '../../../spec/finding.ts';
import type { Plan } from '../plan/plan.ts';
import { withStops, wouldBeRefused } from '../plan/refusal.ts';
import type { StepTools } from '../step/step-context.ts';
import { kindOf, type ObstacleContext } from '../step/step-kind.ts';
import type { Step } from '../step/step.ts';

export async function withObstacles(
  tools: StepTools,
  { plan, observation }: { readonly plan: Plan; readonly observation: Observation },
  signal: AbortSignal,
): Promise<Plan> {
  const steps = [...plan.steps, ...(plan.held ?? []).map(({ step }) => step)];
  const context = { ...tools, observation, steps, signal };
  return withStops(plan, (await Promise.all(steps.map((step) => obstacleFindings(step, context)))).flat());
}

/** A plan that takes a backup is refused if none can be written. Any other plan with steps warns, since the next upgrade will need one. */
export async function withBackupObstacle({ snapshots }: StepTools, plan: Plan): Promise<Plan> {
  const obstacle = plan.steps.length === 0 ? undefined : await snapshots.obstacle?.();
  if (obstacle === undefined) return plan;
  const { message, hint } = obstacle;
  const stops = saveEtcd.among(plan.steps).flatMap(({ id, args }) => (args.into === undefined ? id : []));
  if (stops.length > 0) return withStops(plan, [{ ...wouldBeRefused(obstacle), stops }]);
  return { ...plan, findings: [...plan.findings, { ...byRule('no-backup-key'), message, hint }] };
}

async function obstacleFindings(step: Step, context: ObstacleContext): Promise<readonly Finding[]> {
  try {
    const obstacles = (await kindOf(step).obstacles?.(step, context)) ?? [];
    return obstacles.map(({ rule, ...obstacle }) => ({
      ...(rule === undefined ? wouldBeRefused(obstacle) : { ...obstacle, severity: 'warning' as const, rule }),
      stops: [step.id],
    }));
  } catch (reason) {
    context.signal.throwIfAborted();
    // What cannot be read is not known to refuse the step, whose action asks again.
    if (reason instanceof IchorError) return [];
    throw reason;
  }
}
