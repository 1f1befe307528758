import type { Rule } from '../../rule.ts';

export const helmObjectUnowned: Rule = {
  id: 'helm-object-unowned',
  component: 'workloads',
  title: 'An object of the chart exists outside its Helm release',
  why: 'It was created without Helm, or belongs to another release.',
  remedy:
    'If no other release owns the object, give it the label and annotations from the message. Otherwise rename or disable it in one of the releases.',
  texts: { other: ['cannot be imported into the current release'] },
};
