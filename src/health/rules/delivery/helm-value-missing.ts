import type { Rule } from '../../rule.ts';

export const helmValueMissing: Rule = {
  id: 'helm-value-missing',
  component: 'workloads',
  title: "A chart's template reads a value that is not defined",
  why: 'A parent key is missing from the values, or the template reads it inside `range` or `with`.',
  remedy: 'Define the value from the message, or correct the template.',
  texts: { other: ['.Values … nil pointer evaluating'] },
};
