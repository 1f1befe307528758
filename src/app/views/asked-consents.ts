/** Rewords a plan for a person who is about to be asked for its consents, and so needs no `--confirm` flag. */
import { consentToken, offerText, type Plan } from '../../lifecycle/core/index.ts';
import type { ConsentOffer } from '../../spec/finding.ts';

/** Flags stay where no question will come for them, such as those of overrides. */
export function withoutAskedFlags(plan: Plan): Plan {
  const asked = new Set<string>((plan.consents ?? []).filter(({ need }) => need !== 'override').map(consentToken));
  const reword = (text: string, offer: ConsentOffer | undefined): string => {
    // A text that says more than its offer stays whole.
    if (offer === undefined || offerText(offer) !== text) return text;

    return offer.tokens.every((token) => asked.has(token)) ? askedText(offer) : text;
  };

  return {
    ...plan,
    differences: plan.differences.map((one) => ({ ...one, why: reword(one.why, one.offer) })),
    findings: plan.findings.map((one) =>
      one.hint === undefined ? one : { ...one, hint: reword(one.hint, one.offer) },
    ),
  };
}

/** The flag is a noun, so another noun can take its place. After a closing colon it needs none. */
function askedText({ before, after }: ConsentOffer): string {
  if (after === '' && before.endsWith(': ')) return before.slice(0, -2);

  const beginsSentence = before === '' || before.endsWith('. ');
  return `${before}${beginsSentence ? 'Your' : 'your'} consent${after}`;
}
