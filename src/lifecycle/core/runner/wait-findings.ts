/** Says in the plan what the doctor's rules know about the faults that its run would wait for. */
import { IchorError } from '../../../base/errors.ts';
import type { Cause } from '../../../health/diagnose.ts';
import { causeText } from '../../../health/run-causes.ts';
import { isUnready } from '../../../observe/facts/signs-of-fault.ts';
import { byRule } from '../../../reference/rules/rules.ts';
import type { Finding } from '../../../spec/finding.ts';
import type { Planned } from '../engine/assess.ts';
import { deadEndOf, deadEndOfTurn, withoutRepairable } from '../plan/dead-ends.ts';
import { violationsOfStart } from '../plan/invariants.ts';
import type { Plan } from '../plan/plan.ts';
import { kindOf } from '../step/step-kind.ts';
import type { RunDeps } from './operation.ts';

/**
 * Warns of what the plan's steps would wait for. The findings stop nothing: the plan has seen the state only once, and its other steps can
 * still be done.
 */
export async function withWaitFindings(
  { cluster, readCauses, tools }: RunDeps,
  known: Planned,
  signal: AbortSignal,
): Promise<Plan> {
  const { plan, observation } = known;
  if (readCauses === undefined || !observation.nodes.some(isUnready)) return plan;

  const input = { cluster, observation, confirmed: tools.confirmed };
  const waits = plan.steps
    .map((step) => ({
      step,
      absent: violationsOfStart(step, [], input).flatMap((violation) => violation.absent ?? []),
    }))
    .filter(({ step, absent }) => absent.length > 0 || kindOf(step).action === undefined);
  if (waits.length === 0) return plan;

  const causes = await readCauses(signal, known).catch((reason: unknown) => {
    signal.throwIfAborted();
    if (!(reason instanceof IchorError)) throw reason;
  });
  if (causes === undefined) return plan;

  const final = new Set(
    waits.flatMap(({ step, absent }) => {
      const states = withoutRepairable(causes.final, step, plan.steps);
      return (absent.length > 0 ? deadEndOfTurn(absent, states) : deadEndOf(step, cluster, states))?.cause ?? [];
    }),
  );

  return { ...plan, findings: [...plan.findings, ...[...final].map(deadEndFinding)] };
}

function deadEndFinding(cause: Cause): Finding {
  return {
    ...byRule('wait-cannot-end'),
    message: `the run will fail, because waiting cannot fix this: ${causeText(cause)}`,
    subject: cause.rule,
    hint: cause.remedy,
  };
}
