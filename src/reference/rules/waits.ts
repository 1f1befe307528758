/** Rules that say beforehand whether a run would wait or be refused. */
import type { RuleEntries } from './rule-entry.ts';

export const WAIT_RULES = {
  'wait-cannot-end': [
    'warning',
    'The plan waits for a service that stays down until it is repaired.',
    "Follow the finding's hint, which is the doctor's fix.",
    'in-plan',
  ],
  'would-be-refused': ['warning', 'The run would be refused in its present form.', 'Follow the hint.', 'in-plan'],
  'would-wait': [
    'any',
    'The run would wait before it starts a step.',
    'The finding says what the run would wait for.',
    'in-plan',
  ],
} as const satisfies RuleEntries;
