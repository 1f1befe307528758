import type { Rule } from '../../rule.ts';

export const fluxSubstitutionFails: Rule = {
  id: 'flux-substitution-fails',
  component: 'workloads',
  title: 'Flux cannot substitute the variables of a manifest',
  why: 'The manifest has shell syntax that Flux treats as a variable, or a required variable is not set.',
  remedy: 'Write `$$` for a literal dollar sign, or define the variable under `postBuild`.',
  texts: {
    other: ['post build failed … variable substitution failed', 'envsubst error: variable substitution failed'],
  },
};
