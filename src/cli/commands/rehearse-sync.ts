/** What the end of a rehearsal says about GitOps, whose simulated tool reads nothing from Git. */
import type { Condition } from '../../health/condition.ts';
import { gitOps } from '../../health/conditions/gitops.ts';
import type { Finding } from '../../spec/finding.ts';
import type { IchorContext } from '../context.ts';
import { say, stderrColours } from '../output.ts';
import { renderShortFindings } from '../terminal/findings.ts';

export function withUncheckedSync(conditions: readonly Condition[]): readonly Condition[] {
  return conditions.map((one): Condition =>
    one.name === gitOps.name && one.state === 'succeeded'
      ? { ...one, state: 'skipped', message: 'a simulated cluster does not deploy from Git', evidence: [] }
      : one,
  );
}

/** Repeats the plans' findings about the chain and the repository, since a passed rehearsal does not refute them. */
export function repeatSyncFindings(context: IchorContext, ofPlans: readonly Finding[]): void {
  const open = ofPlans.filter(
    ({ rule, severity }) => rule.startsWith('git-') || (rule.startsWith('bootstrap-') && severity === 'warning'),
  );
  if (open.length === 0) return;
  say(context, `\nThe simulation cannot rule these out:\n${renderShortFindings(open, stderrColours(context))}`);
}
