/** Rules about the bootstrap chain. */
import type { RuleEntries } from './rule-entry.ts';

export const BOOTSTRAP_RULES = {
  'bootstrap-item': [
    'error',
    'An item of `bootstrap` has no source, is defined twice, or is in a helmfile that Ichor cannot read.',
    "Follow the finding's hint.",
  ],
  'helmfile-hooks': [
    'notice',
    'A release of a helmfile has `hooks`, which Ichor does not run.',
    'Put the objects that a hook applies into Git, or into a chart.',
    { mattersTo: ['bootstrap'] },
  ],
} as const satisfies RuleEntries;
