import { expect, test } from 'vitest';
import { unreadyPod } from './node-usage.ts';
import { PODS } from '../../kubernetes/kinds/pods.ts';

const waiting = [{ ready: false, state: { waiting: { reason: 'ImagePullBackOff' } } }];

test.each([
  [undefined, { phase: 'Running' }, {}],
  [undefined, { phase: 'Succeeded' }, {}],
  ['ImagePullBackOff', { phase: 'Pending', containerStatuses: waiting }, {}],
  ['Evicted', { phase: 'Failed', reason: 'Evicted' }, {}],
  ['Terminating', { phase: 'Running' }, { deletionTimestamp: '2030-01-01T00:00:00Z' }],
])('a pod is listed as %s for the status %j', (reason, status, more) => {
  const pod = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'a', namespace: 'b', uid: 'u', resourceVersion: '1', ...more },
    status,
  };

  expect(unreadyPod(PODS.parse(pod), [], Date.parse('2030-01-02'))?.reason).toBe(reason);
});
