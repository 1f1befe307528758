import { expect, test } from 'vitest';
import { smallCluster } from '../../../test/support/small-cluster.ts';
import { onlyControlPlaneLoss } from '../../lifecycle/core/index.ts';
import { lossText } from './plan-outages.ts';

test('the consent for a change that plans no downtime says that the API may go down, and not that it will', () => {
  const input = { cluster: smallCluster({ controlPlanes: 1, workers: 1 }), plan: { steps: [] }, observation: {} };
  const loss = onlyControlPlaneLoss('cp-1');

  const text = lossText(input as never, { action: 'interrupt', subject: 'cp-1', node: 'cp-1', loss, need: 'required' });

  expect(text).toBe('cp-1 is the only control plane, so the Kubernetes API goes down if the change interrupts it');
});
