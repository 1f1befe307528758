import type { Rule } from '../../rule.ts';
import { namesOf } from '../../search.ts';
import { inspect, thenApply, type Remedy } from '../../remedy.ts';
import { conditionLabel } from '../../condition-labels.ts';

const REMEDIES: ReadonlyMap<string, Remedy> = new Map([
  [
    'firmware',
    ['If the device is in use, add the extension with its firmware to `image.extensions`', thenApply(), '.'],
  ],
]);

export const checkWaits: Rule = {
  id: 'check-waits',
  component: 'health',
  reads: ['observation'],
  title: 'A health check needs attention',
  why: 'The cluster works, but a component is not in its expected state.',
  remedy: [inspect('ichor status --evidence'), ' shows the details.'],
  severity: 'warning',
  follows: ['machine', 'cni'],
  normalDuring: ['boot', 'run'],
  find: ({ conditions, nodes }) =>
    conditions
      .filter(({ state, isInProgress }) => state === 'waiting' && isInProgress !== true)
      .map(({ name, title, message, hint }) => ({
        subject: name,
        message: `A health check needs attention: ${conditionLabel({ name, title })}`,
        involves: namesOf(nodes),
        evidence: [message],
        remedy: hint ?? REMEDIES.get(name),
      })),
};
