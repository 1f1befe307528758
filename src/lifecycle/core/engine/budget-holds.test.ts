import { expect, test } from 'vitest';
import { EMPTY_KUBERNETES } from '../../../../test/support/empty-kubernetes.ts';
import { suspendedBudgets } from '../../../kubernetes/drain/suspend.ts';
import type { LiveObject, ObjectServer } from '../../../kubernetes/port.ts';
import { BudgetHolds } from './budget-holds.ts';

/** A fake server on which one write takes longer than several reads. */
function serverWithBudget(): ObjectServer {
  let budget: LiveObject = {
    apiVersion: 'policy/v1',
    kind: 'PodDisruptionBudget',
    metadata: { name: 'web', namespace: 'shop', uid: '1', resourceVersion: '1' },
    spec: { minAvailable: 2, selector: {} },
  };
  const pod = { apiVersion: 'v1', kind: 'Pod', metadata: budget.metadata };

  return {
    ...EMPTY_KUBERNETES.objects,
    get: async () => budget,
    list: async ({ plural }) => (plural === 'poddisruptionbudgets' ? [budget] : plural === 'pods' ? [pod] : []),
    async merge(_place, { metadata, spec }) {
      for (let turn = 0; turn < 50; turn += 1) await Promise.resolve();
      const { annotations } = metadata as { annotations: Record<string, string | null> };
      const kept = Object.entries(annotations).filter((entry): entry is [string, string] => entry[1] !== null);
      budget = {
        ...budget,
        metadata: { ...budget.metadata, annotations: Object.fromEntries(kept) },
        spec: { selector: {}, ...Object(spec) },
      };

      return budget;
    },
  };
}

test('a budget stays suspended if one node needs it while another node releases it', async () => {
  const server = serverWithBudget();
  const holds = new BudgetHolds(new Set(['suspend:budget/shop/web']));
  const { signal } = new AbortController();

  await holds.take(server, 'w-1', 'me', signal);
  await Promise.all([holds.release(server, 'w-1', signal), holds.take(server, 'w-2', 'me', signal)]);
  const during = await suspendedBudgets(server, {});
  await holds.release(server, 'w-2', signal);

  expect(during).toHaveLength(1);
  expect(await suspendedBudgets(server, {})).toEqual([]);
});
