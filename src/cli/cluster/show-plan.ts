/** Prints a plan for a person, with its findings above it. */
import { GivenConsents } from '../../lifecycle/core/index.ts';
import type { IchorContext, OutputStream } from '../context.ts';
import { columnsOf, stdoutColours, say, stderrColours } from '../output.ts';
import { renderShortFindings, mergeAcrossNodes } from '../terminal/findings.ts';
import type { PlanScreen } from '../terminal/plan-screen.ts';
import { findingsNotShownInPlan, renderPlan } from '../terminal/plan.ts';
import { RULES } from '../../reference/rules/rules.ts';
import { isAmong } from '../../spec/finding.ts';

export type ShownPlan = Omit<PlanScreen, 'colours' | 'columns' | 'confirmed' | 'isVerbose'>;

export interface PlanViewFlags {
  readonly confirm?: readonly string[];
  readonly verbose?: boolean;
}

/** Renders the plan with the stream's width and colours. */
export function planText(context: IchorContext, stream: OutputStream, flags: PlanViewFlags, shown: ShownPlan): string {
  return renderPlan({
    ...shown,
    // Redact before the layout, which may wrap a line within a secret.
    plan: context.redactor.redactJson(shown.plan),
    colours: stream === context.process.stdout ? stdoutColours(context) : stderrColours(context),
    columns: columnsOf(stream),
    confirmed: new GivenConsents(flags.confirm ?? [], shown.cluster.nodes).words,
    isVerbose: flags.verbose,
    warnings: context.deferredWarnings?.filter((one) => !isAmong(one, shown.plan.findings)).length ?? 0,
  });
}

export function printPlanFindings(context: IchorContext, { plan }: Pick<ShownPlan, 'plan'>): void {
  const all = findingsNotShownInPlan(plan);
  const ofFile = all.filter(({ rule }) => RULES.get(rule)?.about === 'file');
  const findings = [...all.filter((one) => !ofFile.includes(one)), ...mergeAcrossNodes(ofFile)];
  if (findings.length > 0) say(context, renderShortFindings(findings, stderrColours(context)));
}

/** Returns a function that prints a plan, unless it is identical to the previous one. */
export function createPlanPrinter(context: IchorContext, flags: PlanViewFlags): (shown: ShownPlan) => void {
  let last: string | undefined;
  return (shown) => {
    const text = planText(context, context.process.stderr, flags, shown);
    if (text === last) return;
    printPlanFindings(context, shown);
    say(context, `${last === undefined ? '' : '\n'}${text}\n\n`);
    last = text;
  };
}
