/** Names the first cause of `ichor status` below a plan, which otherwise shows only a wait, or nothing to do. */
import { IchorError } from '../../base/errors.ts';
import type { Lifecycle } from '../../lifecycle/lifecycle.ts';
import { hasSignOfFault } from '../../observe/facts/signs-of-fault.ts';
import type { IchorContext } from '../context.ts';
import { stderrColours } from '../output.ts';
import { renderCauseLine } from '../terminal/conditions.ts';
import type { Cause } from '../../health/diagnose.ts';
import type { Finding } from '../../spec/finding.ts';

export async function firstCauseLines(
  context: IchorContext,
  lifecycle: Lifecycle,
  { observation, plan }: Awaited<ReturnType<Lifecycle['plan']>>,
): Promise<readonly string[]> {
  if (!hasSignOfFault(observation)) return [];

  const status = await lifecycle.status(context.signal).catch((reason: unknown) => {
    // The plan is valid without a diagnosis.
    if (context.signal.aborted || !(reason instanceof IchorError)) throw reason;
  });
  const cause = status?.causes.find(({ severity }) => severity === 'error');
  if (cause === undefined || plan.findings.some((finding) => isStatedBy(finding, cause))) return [];

  return [renderCauseLine(cause, stderrColours(context))];
}

function isStatedBy({ rule, subject, message, node = '' }: Finding, cause: Cause): boolean {
  return (
    subject === cause.rule ||
    cause.evidence.includes(message) ||
    ((rule === 'node-unreachable' || rule === cause.rule) && cause.nodes.includes(node))
  );
}
