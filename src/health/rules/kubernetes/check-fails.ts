import { optional } from '../../../base/record.ts';
import { PARTS, type Rule } from '../../rule.ts';
import { namesOf } from '../../search.ts';

/** So that the doctor never finds nothing while `ichor status` fails. */
export const checkFails: Rule = {
  id: 'check-fails',
  part: 'health',
  follows: PARTS.filter((part) => part !== 'bundle' && part !== 'client' && part !== 'health'),
  title: 'A health check fails',
  why: 'The doctor has no rule that tells the cause.',
  remedy: '`ichor status --evidence` shows what the check saw.',
  find: ({ conditions, nodes }) =>
    conditions
      .filter(({ state }) => state === 'failed')
      .map(({ title, message, evidence, hint }) => ({
        message: `A health check fails: ${title}`,
        involves: namesOf(nodes),
        evidence: [message, ...evidence],
        ...optional('remedy', hint),
      })),
};
