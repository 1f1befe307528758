/** A plan with a step that is certain to fail or be refused has no steps: its findings say why, and its run ends before any change. */
import { byRule, predictsFailure, RULES } from '../../../reference/rules/rules.ts';
import { acceptanceHint } from '../../../spec/accept.ts';
import type { Finding } from '../../../spec/finding.ts';
import type { Step } from '../step/step.ts';
import { violationsOf, type InvariantInput } from './invariants.ts';
import type { Plan } from './plan.ts';
import { IchorError } from '../../../base/errors.ts';

export interface Refusal {
  readonly message: string;
  readonly hint?: string;
}

/**
 * Explains why the plan's run is refused whatever the user confirms. A step that a window holds, or that an unattended run leaves, refuses
 * no run yet.
 */
export function refusalOf({ findings, held = [], left = [] }: Plan): Refusal | undefined {
  const later = new Set([...held, ...left].map(({ step }) => step.id));
  return refusalFor(findings.filter(({ stops = [] }) => stops.some((id) => !later.has(id))));
}

/** Explains why a run of just these steps is refused. */
export function refusalOfSteps({ findings }: Plan, steps: readonly Step[]): Refusal | undefined {
  return refusalFor(findings.filter(({ stops }) => steps.some(({ id }) => stops?.includes(id))));
}

function refusalFor(failures: readonly Finding[]): Refusal | undefined {
  if (failures.length === 0) return undefined;

  const isPlain = ({ rule }: Finding): boolean => rule === 'would-be-refused';
  const messages = new Set(failures.map((failure) => (isPlain(failure) ? failure.subject : failure.message)));
  const hints = new Set([...failures.map(({ hint }) => hint), acceptanceHint(failures)].filter(Boolean));
  const lead = failures.some(({ rule }) => predictsFailure(RULES.get(rule))) ? 'a step would fail' : 'a step is unsafe';

  return {
    message: `${failures.every(isPlain) ? '' : `${lead}: `}${[...messages].join('; ')}`,
    hint: [...hints].join(' ') || undefined,
  };
}

export function wouldBeRefused({ message, hint }: Refusal): Finding {
  const text = `this would be refused: ${message}`;
  return { ...byRule('would-be-refused'), message: text, subject: message, hint };
}

/** Adds a finding for each invariant that the steps violate and that no consent lifts. */
export function withViolations(plan: Plan, input: InvariantInput): Plan {
  const found = violationsOf(plan.steps, input)
    .filter(({ consent }) => consent === undefined)
    .map((violation) => ({ ...wouldBeRefused(violation), stops: [violation.step] }));
  return withStops(plan, found);
}

/** Adds findings that stop steps. Those with the same message become one. */
export function withStops(plan: Plan, found: readonly Finding[]): Plan {
  const merged = new Map<string, Finding>();
  for (const finding of found) {
    const known = merged.get(finding.message);
    merged.set(finding.message, { ...(known ?? finding), stops: [...(known?.stops ?? []), ...(finding.stops ?? [])] });
  }
  return merged.size === 0 ? plan : { ...plan, findings: [...plan.findings, ...merged.values()] };
}

/** Removes all work from a plan whose run is refused, so that it announces nothing that will not happen. */
export function emptiedIfRefused(plan: Plan): Plan {
  if (refusalOf(plan) === undefined) return plan;
  const { held: _, left: __, consents: ___, path: ____, ...rest } = plan;
  return { ...rest, steps: [], estimateMs: 0 };
}

/** A run has ended before its first step, because its plan cannot run. */
export class PlanRefused extends IchorError {
  constructor({ message, hint }: Refusal) {
    super('refused', message, hint === undefined ? {} : { hint });
  }
}
