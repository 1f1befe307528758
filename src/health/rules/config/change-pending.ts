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
  why: 'The file was edited after the last apply, or somebody applied a different version. Health checks ignore a change until it is applied.',
  remedy: [inspect('ichor plan'), ' shows the pending changes.'],
  find: onCluster(({ pending }) => {
    if (pending === undefined) return false;

    const { changes, reverted } = pending;
    const summary = `Not applied yet: ${changes.join('; ')}`;
    if (reverted === undefined || changes.length === 0) return { evidence: changes, summary: () => summary };

    return {
      evidence: changes,
      summary: () => `${summary}. ${capitalised(reverted)}`,
      remedy: 'Undo or correct the edit, unless you have already fixed the cause.',
    };
  }),
};
