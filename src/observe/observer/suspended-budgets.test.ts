import { expect, test } from 'vitest';
import { EMPTY_KUBERNETES } from '../../../test/support/empty-kubernetes.ts';
import { suspendBudget } from '../../kubernetes/drain/suspend.ts';
import type { LiveObject, ObjectServer } from '../../kubernetes/port.ts';
import { read, type Observation } from '../facts/observation.ts';
import type { LiveObserver } from './cluster-observer.ts';
import { withPasses } from './passes.ts';
import { suspendedBudgetsPass } from './suspended-budgets.ts';

test('a suspended budget is still reported while the API server is unreachable', async () => {
  const { observe, silence } = await clusterWithoutBudget();

  const whole = await observe('thorough');
  silence(true);
  const silent = await observe();

  expect(whole.suspendedBudgets).toEqual([{ namespace: 'shop', name: 'web', by: 'run 1' }]);
  expect(silent.suspendedBudgets).toEqual(whole.suspendedBudgets);
});

test('a suspended budget is found later if the API server was unreachable at first', async () => {
  const { observe, silence } = await clusterWithoutBudget();

  silence(true);
  const silent = await observe('thorough');
  silence(false);
  const later = await observe();

  expect(silent.suspendedBudgets).toBeUndefined();
  expect(later.suspendedBudgets).toEqual([{ namespace: 'shop', name: 'web', by: 'run 1' }]);
});

/** A cluster whose only budget was suspended by an earlier run. */
async function clusterWithoutBudget() {
  let budget: LiveObject = {
    apiVersion: 'policy/v1',
    kind: 'PodDisruptionBudget',
    metadata: { name: 'web', namespace: 'shop', uid: '1', resourceVersion: '1' },
    spec: { minAvailable: 2 },
  };
  let isSilent = false;
  const objects: ObjectServer = {
    ...EMPTY_KUBERNETES.objects,
    get: async () => budget,
    merge: async (_place, part) =>
      (budget = { ...budget, metadata: { ...budget.metadata, ...(part['metadata'] as object) } }),
    async list({ plural }) {
      if (isSilent) throw new Error('no answer');
      return plural === 'poddisruptionbudgets' ? [budget] : [];
    },
  };
  const kubernetes = read({ version: 'v1.36.3', server: '10.0.4.101', nodes: [] }, 'test');
  const seen: Observation = { v: 1, at: 0, nodes: [], kubernetes };
  const observer = {
    observe: async () => seen,
    kubernetes: { session: () => ({ ...EMPTY_KUBERNETES, objects }) },
  } as unknown as LiveObserver;
  const { observe } = withPasses(observer, [suspendedBudgetsPass()]);
  const { signal } = new AbortController();
  await suspendBudget(objects, { namespace: 'shop', name: 'web' }, 'run 1', {});

  return {
    observe: (effort?: 'thorough') =>
      observe({ nodes: [], facts: [], kubernetes: true, ...(effort && { effort }) }, signal),
    silence: (is: boolean) => void (isSilent = is),
  };
}
