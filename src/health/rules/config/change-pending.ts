import { inspect } from '../../remedy.ts';
import type { Rule } from '../../rule.ts';
import { onCluster } from '../../search.ts';
import { capitalised } from '../../../base/capitalised.ts';

export const changePending: Rule = {
  id: 'change-pending',
  component: 'health',
  severity: 'warning',
  reads: ['observation'],
  normalDuring: ['run'],
  title: 'The cluster file has changes that are not applied yet',
  why: 'The file differs from what was last applied: it was edited since, or somebody has applied another version of it. The health checks expect a change only once it is applied.',
  remedy: [inspect('ichor plan'), ' shows the steps, and what they wait for.'],
  find: onCluster(({ pending }) => {
    if (pending === undefined) return false;

    const { changes, reverted } = pending;
    const summary = `Not applied yet: ${changes.join('; ')}`;
    if (reverted === undefined || changes.length === 0) return { evidence: changes, summary: () => summary };

    return {
      evidence: changes,
      summary: () => `${summary}. ${capitalised(reverted)}`,
      remedy: 'Undo or correct the edit, unless you have fixed the cause.',
    };
  }),
};
