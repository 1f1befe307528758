/** Prints a plan for a person, with its findings above it. */
import { withoutAskedFlags } from '../../app/views/asked-consents.ts';
import { GivenConsents, refusalOf, refusalUnderPods, type Plan, type RunResult } from '../../lifecycle/core/index.ts';
import type { IchorContext, OutputStream } from '../context.ts';
import { columnsOf, stdoutColours, say, stderrColours } from '../output.ts';
import { groupFindings, renderShortFindings } from '../terminal/findings.ts';
import type { PlanScreen } from '../terminal/plan-screen.ts';
import { findingsNotShownInPlan, renderPlan } from '../terminal/plan.ts';
import { RULES } from '../../reference/rules/rules.ts';
import { fileFindings } from '../../render/configured.ts';
import { isAmong, type Finding } from '../../spec/finding.ts';
import type { Cluster } from '../../spec/model.ts';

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
    ...countUnprintedWarnings(context, shown.plan),
  });
}

/** Counts the file's warnings that only `check` prints, as `check` counts them. */
export function countUnprintedWarnings(
  { fileWarnings }: IchorContext,
  plan: Pick<Plan, 'findings'>,
): { readonly warnings: number; readonly hasPrintedWarnings: boolean } {
  const groups = groupFindings(fileWarnings?.found ?? []);
  const isPrinted = (one: Finding): boolean => fileWarnings?.printsAtOnce(one) === true || isIn(one, plan.findings);
  const warnings = groups.filter((group) => !group.some(isPrinted)).length;
  return { warnings, hasPrintedWarnings: warnings < groups.length };
}

function isIn(finding: Finding, others: readonly Finding[]): boolean {
  return isAmong(finding, others) || others.some((other) => isSame(finding, other));
}

function isSame(left: Finding, right: Finding): boolean {
  return left.rule === right.rule && left.message === right.message;
}

export function printPlanFindings(context: IchorContext, { plan, cluster }: Pick<ShownPlan, 'plan' | 'cluster'>): void {
  const { found = [], printsAtOnce = () => false } = context.fileWarnings ?? {};
  const printed = found.filter(printsAtOnce);
  const all = findingsNotShownInPlan(plan).filter((one) => one.stops !== undefined || !isIn(one, printed));
  const ofFile = all.filter(({ rule }) => RULES.get(rule)?.about === 'file');
  const findings = [...all.filter((one) => !ofFile.includes(one)), ...ofFile.map((one) => asInCheck(one, cluster))];
  if (findings.length > 0) say(context, renderShortFindings(findings, stderrColours(context)));
}

/** A plan has the file's notices about its steps as warnings. A person reads them under the name that `check` gives them. */
function asInCheck(finding: Finding, cluster: Cluster): Finding {
  if (finding.severity !== 'warning' || finding.stops !== undefined) return finding;
  const isNotice = fileFindings(cluster).some((one) => one.severity === 'notice' && isSame(one, finding));
  return isNotice ? { ...finding, severity: 'notice' } : finding;
}

/** Shortens the result of a run that the plan's findings have stopped, since they were just printed with their hints. */
export function withoutPrintedRefusal(result: RunResult): RunResult {
  const { plan, message } = result;
  if (plan === undefined || (refusalOf(plan) ?? refusalUnderPods(plan.steps))?.message !== message) return result;
  const printed = findingsNotShownInPlan(plan);
  if (plan.findings.some((one) => one.stops !== undefined && !printed.includes(one))) return result;
  const { hint: _, ...rest } = result;
  return {
    ...rest,
    message: `${/^a step (would fail|is unsafe)/.exec(message)?.[0] ?? 'a step would be refused'}, as reported above`,
  };
}

/** Returns a function that prints a plan, unless it is identical to the previous one. */
export function createPlanPrinter(context: IchorContext, flags: PlanViewFlags): (shown: ShownPlan) => void {
  let last: string | undefined;
  return (given) => {
    const shown = given.willAsk === true ? { ...given, plan: withoutAskedFlags(given.plan) } : given;
    const text = planText(context, context.process.stderr, flags, shown);
    if (text === last) return;
    printPlanFindings(context, shown);
    // The findings say why none of these steps will run.
    if (shown.plan.steps.length > 0 && refusalOf(shown.plan) !== undefined) return;
    say(context, `${last === undefined ? '' : '\n'}${text}\n\n`);
    last = text;
  };
}
