/** A feature's nodes change only after its add-on is gone. The plan that asks for that removal also lists the consents of those changes. */
import { undecidedFeatures } from '../add-ons/index.ts';
import { consentToken, type Consent } from '../core/consent/consent.ts';
import { consentsOf } from '../core/plan/invariants.ts';
import type { Plan } from '../core/plan/plan.ts';
import type { PlanInput } from '../core/step/draft.ts';

/** They are optional here, since this plan has none of their steps. */
export function withLaterConsents(input: PlanInput, planWith: (input: PlanInput) => Plan): Plan {
  const plan = planWith(input);
  const removals = undecidedFeatures(input).map((name) => `remove:addon/${name}`);
  if (removals.length === 0) return plan;

  const { cluster, observation, confirmed: given = [] } = input;
  const confirmed = new Set([...given, ...removals]);
  const { steps, consents = [] } = planWith({ ...input, confirmed });
  const later = [...consents, ...steps.flatMap((step) => consentsOf(step, { cluster, observation, confirmed }))];
  const isMissing = (one: Consent): boolean => one.need !== 'override' && !confirmed.has(consentToken(one));
  const tokens = new Set(later.map(consentToken));

  // A change that the removal covers, or that shares one of its reboots, needs no consent of its own.
  const own = (plan.consents ?? []).filter((one) => one.need !== 'optional' || tokens.has(consentToken(one)));
  const known = new Set(own.map(consentToken));
  const added = later.filter((one) => isMissing(one) && !known.has(consentToken(one)));
  const first = own.toSorted((one, other) => Number(other.action === 'remove') - Number(one.action === 'remove'));

  return { ...plan, consents: [...first, ...added.map((one): Consent => ({ ...one, need: 'optional' }))] };
}
