import { expect, test } from 'vitest';
import { agentImagesIn } from './agent-images.ts';

test.each([
  ['DaemonSet', {}, {}, ['init', 'main']],
  ['Deployment', { hostNetwork: true }, {}, ['init', 'main']],
  ['Deployment', {}, {}, []],
  ['DaemonSet', { imagePullSecrets: [{ name: 'login' }] }, {}, []],
  ['DaemonSet', {}, { imagePullPolicy: 'Never' }, ['init']],
])('a %s with %j and a container with %j needs the images %j', (kind, pod, container, expected) => {
  const spec = { ...pod, initContainers: [{ image: 'init' }], containers: [{ ...container, image: 'main' }] };
  const workload = { apiVersion: 'apps/v1', kind, metadata: { name: 'agent' }, spec: { template: { spec } } };

  expect(agentImagesIn([workload, workload])).toEqual(expected);
});
