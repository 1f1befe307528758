/**
 * The one place that lays out a plan for a person: its errors, the plan, and then its notes as one list. A question or the advice on the
 * errors may follow.
 */
import { withoutAskedFlags } from '../../app/views/asked-consents.ts';
import { errorsOf, isError, notesOf, repeatsStop } from '../../app/views/plan-notes.ts';
import { GivenConsents, refusalOf, type Plan } from '../../lifecycle/core/index.ts';
import { RULES } from '../../reference/rules/rules.ts';
import { fileFindings } from '../../render/configured.ts';
import { isAmong, type Finding } from '../../spec/finding.ts';
import type { Cluster } from '../../spec/model.ts';
import type { IchorContext, OutputStream } from '../context.ts';
import { columnsOf, printProse, say, stderrColours, stdoutColours } from '../output.ts';
import { groupFindings } from '../../app/views/merged-findings.ts';
import { renderAdvice, renderErrors, withAdviceLast } from '../terminal/plan-errors.ts';
import type { PlanScreen } from '../terminal/plan-screen.ts';
import { renderNotes, renderPlan } from '../terminal/plan.ts';
import type { Said } from '../terminal/said.ts';

export type ShownPlan = Omit<PlanScreen, 'colours' | 'columns' | 'confirmed' | 'isVerbose'>;

export interface PlanViewFlags {
  readonly confirm?: readonly string[];
  readonly verbose?: boolean;
}

interface Preview {
  /** Takes the place of the plan's own text. */
  readonly text?: string;
  /** Paragraphs that belong to the plan. */
  readonly more?: readonly string[];
  /** Lines that follow the notes, such as the cluster's first fault. */
  readonly remarks?: readonly string[];
}

/** Prints a plan that is not about to run. The plan goes to stdout, and its errors and notes to stderr. */
export function printPreview(
  context: IchorContext,
  flags: PlanViewFlags,
  shown: ShownPlan,
  { text, more = [], remarks = [] }: Preview = {},
): void {
  const plan = [text ?? planText(context, context.process.stdout, flags, shown), ...more].filter(Boolean).join('\n\n');
  const notes = [notesText(context, takeNotes(context, shown)) ?? [], remarks].flat().join('\n');
  const errors = errorsOf(shown.plan);
  const closing = errors.length > 0 && (plan !== '' || notes !== '') ? withAdviceLast(errors) : undefined;

  if (errors.length > 0) say(context, `${errorsText(context, closing?.errors ?? errors)}${plan === '' ? '' : '\n\n'}`);
  if (plan !== '') printProse(context, plan);
  if (notes !== '') say(context, `\n${notes}`);
  if (closing !== undefined) say(context, `\n${renderAdvice(closing.advice, columnsOf(context.process.stderr))}`);
}

/** Returns a function that prints the plans of a run. It prints no plan twice in a row, and no error or note twice. */
export function createPlanPrinter(
  context: IchorContext,
  flags: PlanViewFlags,
  said?: Said,
): (shown: ShownPlan) => void {
  let last: string | undefined;
  const noted: Finding[] = [];
  const isNew = (finding: Finding): boolean =>
    !noted.some((other) => isSame(finding, other) && finding.node === other.node);

  return (given) => {
    const shown = given.willAsk === true ? { ...given, plan: withoutAskedFlags(given.plan) } : given;
    const text = planText(context, context.process.stderr, flags, shown);
    const isRefused = refusalOf(shown.plan) !== undefined;
    if (text === last && !isRefused) return;

    // A refused plan has no steps to show, and the run's ending gives the advice.
    const errors = isRefused ? withAdviceLast(errorsOf(shown.plan)).errors : errorsOf(shown.plan).filter(isNew);
    const notes = takeNotes(context, shown).filter(isNew);
    noted.push(...errors, ...notes);
    for (const { message, hint = '', node } of [...errors, ...notes]) said?.add(`${message}. ${hint}`, node);

    const parts = [errorsText(context, errors), isRefused ? '' : text, notesText(context, notes)].filter(Boolean);
    if (parts.length > 0) say(context, `${last === undefined ? '' : '\n'}${parts.join('\n\n')}\n\n`);
    last = text;
  };
}

/** Runs the part of a command that leads to a plan. Warnings wait for the plan's notes, and are printed at the end if no plan came. */
export async function withWarningsAsNotes<T>(
  context: IchorContext,
  work: (context: IchorContext) => Promise<T>,
): Promise<T> {
  const { fileWarnings } = context;
  if (fileWarnings?.followPlan !== true) return work(context);

  try {
    return await work({ ...context, warn: (text) => void fileWarnings.others.push(text) });
  } finally {
    const text = notesText(context, fileWarnings.waiting.splice(0));
    if (text !== undefined) say(context, text);
  }
}

/** Renders the plan with the stream's width and colours. */
function planText(context: IchorContext, stream: OutputStream, flags: PlanViewFlags, shown: ShownPlan): string {
  return renderPlan({
    ...shown,
    // Redact before the layout, which may wrap a line within a secret.
    plan: context.redactor.redactJson(shown.plan),
    colours: stream === context.process.stdout ? stdoutColours(context) : stderrColours(context),
    columns: columnsOf(stream),
    confirmed: new GivenConsents(flags.confirm ?? []).words,
    isVerbose: flags.verbose,
    ...countUnprintedWarnings(context, shown.plan),
  });
}

function errorsText(context: IchorContext, errors: readonly Finding[]): string {
  return renderErrors(context.redactor.redactJson(errors), {
    colours: stderrColours(context),
    columns: columnsOf(context.process.stderr),
  });
}

/** Also takes the warnings that are no findings. */
function notesText(context: IchorContext, findings: readonly Finding[]): string | undefined {
  const warnings = [...new Set(context.fileWarnings?.others.splice(0))];

  return renderNotes(context.redactor.redactJson({ findings, warnings }), {
    colours: stderrColours(context),
    columns: columnsOf(context.process.stderr),
  });
}

/** The plan's notes, and the file's warnings that have waited for them. Those wait no longer. */
function takeNotes({ fileWarnings }: IchorContext, shown: ShownPlan): readonly Finding[] {
  const printed = fileWarnings?.found.filter(fileWarnings.isPrinted) ?? [];
  const errors = shown.plan.findings.filter((one) => isError(shown.plan, one));
  const ofPlan = notesOf(shown).filter((one) => !errors.includes(one) && !isIn(one, printed));
  const waiting = fileWarnings?.waiting.splice(0).filter((one) => !isIn(one, [...errors, ...ofPlan])) ?? [];
  const notes = [...ofPlan.map((one) => asInCheck(one, shown.cluster)), ...waiting];

  return notes.filter((note) => !errors.some((error) => repeatsStop(note, error)));
}

/** Counts the file's warnings that only `check` prints, as `check` counts them. */
export function countUnprintedWarnings(
  { fileWarnings }: IchorContext,
  plan: Pick<Plan, 'findings'>,
): { readonly warnings: number; readonly hasPrintedWarnings: boolean } {
  const groups = groupFindings(fileWarnings?.found ?? []);
  const isPrinted = (one: Finding): boolean => fileWarnings?.isPrinted(one) === true || isIn(one, plan.findings);
  const warnings = groups.filter((group) => !group.some(isPrinted)).length;
  return { warnings, hasPrintedWarnings: warnings < groups.length };
}

function isIn(finding: Finding, others: readonly Finding[]): boolean {
  return isAmong(finding, others) || others.some((other) => isSame(finding, other));
}

function isSame(left: Finding, right: Finding): boolean {
  return left.rule === right.rule && left.message === right.message;
}

/** A plan has the file's notices about its steps as warnings. A person reads them under the name that `check` gives them. */
function asInCheck(finding: Finding, cluster: Cluster): Finding {
  const { severity, rule } = finding;
  if (severity !== 'warning' || RULES.get(rule)?.about !== 'file') return finding;

  const isNotice = fileFindings(cluster).some((one) => one.severity === 'notice' && isSame(one, finding));
  return isNotice ? { ...finding, severity: 'notice' } : finding;
}
