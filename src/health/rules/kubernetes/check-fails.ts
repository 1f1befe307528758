import { optional } from '../../../base/record.ts';
import { COMPONENTS, type Rule } from '../../rule.ts';
import { namesOf } from '../../search.ts';
import { inspect } from '../../remedy.ts';
import { quotesTimeout } from '../../../base/system.ts';

/** A fallback, so that the doctor always reports something when `ichor status` fails. */
export const checkFails: Rule = {
  id: 'check-fails',
  component: 'health',
  follows: COMPONENTS.filter(
    (component) => component !== 'bundle' && component !== 'client' && component !== 'upkeep' && component !== 'health',
  ),
  reads: ['observation'],
  title: 'A health check fails',
  why: 'The doctor has no rule that identifies the cause.',
  remedy: [inspect('ichor status --evidence'), ' shows what the check saw.'],
  find: ({ conditions, nodes }) =>
    conditions
      .filter(({ state }) => state === 'failed')
      .map(({ name, title, message, evidence, hint, isLasting }) => ({
        subject: name,
        normalDuring: isLasting === true ? [] : ['boot', 'run'],
        mayPass: quotesTimeout(message),
        message: `A health check fails: ${title}`,
        involves: namesOf(nodes),
        evidence: [message, ...evidence],
        ...optional('remedy', hint),
      })),
};
