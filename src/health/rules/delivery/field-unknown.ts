import type { Rule } from '../../rule.ts';

export const fieldUnknown: Rule = {
  id: 'field-unknown',
  component: 'workloads',
  title: 'An object has a field that its API version lacks',
  why: 'The field is misspelt or misplaced, was removed, or is newer than the installed CRD.',
  remedy: 'Correct or remove the field in the message, or update the CRD.',
  texts: { other: ['field not declared in schema'] },
};
