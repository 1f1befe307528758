/** Rewords a plan for a person who is about to be asked for its consents, and so needs no `--confirm` flag. */
import { consentToken, type Plan } from '../../lifecycle/core/index.ts';

/** What `confirmText` writes. A hint uses it as a noun, so another noun can take its place, or ends with it after a colon. */
const FLAG = /(: )?`(?:ichor apply )?--confirm ([^`]+)`/g;

/** Flags stay where no question will come for them, such as those of overrides. */
export function withoutAskedFlags(plan: Plan): Plan {
  const asked = new Set<string>((plan.consents ?? []).filter(({ need }) => need !== 'override').map(consentToken));
  const reword = (text: string): string =>
    text.replaceAll(FLAG, (whole: string, colon: string | undefined, tokens: string, at: number) => {
      if (!tokens.split(',').every((token) => asked.has(token))) return whole;
      if (colon !== undefined) return at + whole.length === text.length ? '' : `${colon}your consent`;
      return at === 0 || text.slice(0, at).endsWith('. ') ? 'Your consent' : 'your consent';
    });

  return {
    ...plan,
    differences: plan.differences.map((one) => ({ ...one, why: reword(one.why) })),
    findings: plan.findings.map((one) => (one.hint === undefined ? one : { ...one, hint: reword(one.hint) })),
  };
}
