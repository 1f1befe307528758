/** Holds a pasted message against a rule. No answer is better than the answer to a similar message. */
import { matcherOf, type Rule } from '../rule.ts';
import { OTHER_CAUSES } from './other-causes.ts';
import { SIGNS } from './signs.ts';

/** True if the message has one of the rule's texts, together with the signs of that text's source. */
export function isMessageOf(rule: Rule, message: string): boolean {
  const unmet = (SIGNS[rule.id] ?? []).filter(
    ({ needs, unless = [] }) => needs?.test(message) === false || unless.some((sign) => sign.test(message)),
  );
  const usable = Object.values(rule.texts ?? {})
    .flat()
    .filter((text) => unmet.every(({ texts }) => texts?.includes(text) === false));

  return matcherOf({ ...rule, texts: { other: usable } })(message);
}

export function withOtherCauses(rule: Rule): Rule {
  const others = OTHER_CAUSES[rule.id];
  return others === undefined ? rule : { ...rule, why: `${rule.why} The message has other causes too. ${others}` };
}
