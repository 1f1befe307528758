import { expect, test } from 'vitest';
import { secure, seen, stage } from '../../../test/support/step-table.ts';
import { checkStaticPods } from './own-static-pods.ts';

test.each([
  ['staticPods', { kind: 'pending', waitingFor: expect.stringContaining('kube-system/helper-cp-1 pending') }],
  ['nodeReady', undefined],
])("Talos' unmet condition %s", (name, expected) => {
  const unmet = [{ name, reason: 'kube-system/helper-cp-1 pending' }];
  const observation = seen(secure('cp-1', stage('running', { ready: false, unmet })));

  expect(observation.nodes.map((node) => checkStaticPods(node, observation, undefined))).toEqual([expected]);
});
