import { expect, test } from 'vitest';
import { smallCluster } from '../../../../test/support/small-cluster.ts';
import {
  kubernetesNode,
  registered,
  secure,
  seen,
  testAdmit,
  testJudge,
  withApi,
} from '../../../../test/support/step-table.ts';
import type { Recipe } from '../../../addons/recipe.ts';
import { read, type Observation } from '../../../observe/facts/observation.ts';
import { planAddonTest, tryAddon } from './try-addon.ts';
import { draftOf } from '../../core/step/draft.ts';

const TRIED = { addon: 'nvidia', title: 'nvidia', what: 'a pod gets a GPU', nodes: ['gpu-1'] };

function withAddon(proved: readonly string[], ...ready: readonly string[]): Observation {
  const addon = { name: 'nvidia', title: 'nvidia 1', proved, size: 1, missing: [], unready: [], handedOver: [] };
  const nodes = ['gpu-1', 'w-1'].map((name) => kubernetesNode({ name, ready: ready.includes(name) }));
  return {
    ...withApi(seen(), ...nodes),
    platform: read({ addons: [addon], networkAgents: [], gitOpsTools: [] }, 'test'),
  };
}

testJudge(tryAddon, TRIED, [
  ['not tried yet', withAddon([], 'gpu-1', 'w-1'), 'pending', 'a test that a pod gets a GPU (gpu-1)'],
  ['tried', withAddon(['gpu-1'], 'gpu-1', 'w-1'), 'done', 'tried on gpu-1'],
  ['its only node is NotReady', withAddon([], 'w-1'), 'pending', 'gpu-1 to be Ready'],
]);

testAdmit(tryAddon, TRIED, [
  ['its node is Ready', withAddon([], 'gpu-1'), 'go'],
  ['its only node is NotReady', withAddon([], 'w-1'), 'gpu-1 to be Ready'],
]);

test('the add-on test uses the Kubernetes names of the nodes', () => {
  const cluster = smallCluster({ controlPlanes: 1 });
  const observation = {
    ...withAddon([], 'gpu-1'),
    nodes: [secure('cp-1', registered({ name: 'gpu-1' }))],
  };
  const proof = { what: 'a pod gets a GPU', nodes: ['cp-1'], of: () => ({ name: 'nvidia', rounds: [] }) };
  const recipe = { name: 'nvidia', title: 'nvidia', proof } as unknown as Recipe;
  const draft = draftOf({ cluster, rendered: new Map(), observation, now: 0, digest: (text) => text });

  planAddonTest(draft, recipe);

  expect(draft.steps.map(({ args }) => args['nodes'])).toEqual([['gpu-1']]);
});
