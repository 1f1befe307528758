import { expect, test } from 'vitest';
import { worstPod } from './unready-pod.ts';
import { PODS, type Pod } from './kinds/pods.ts';

function pod(status: object, more = {}): Pod {
  return PODS.parse({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'a', uid: '1', resourceVersion: '1', ...more },
    status,
  });
}

const waiting = (reason: string, restartCount = 0, message?: string) => [
  { name: reason, restartCount, state: { waiting: { reason, message } } },
];
const STARTING = pod({ containerStatuses: waiting('ContainerCreating') });
const FINISHED = { name: 'first', state: { terminated: { exitCode: 0 } } };

test.each([
  [
    [STARTING, pod({ containerStatuses: waiting('CrashLoopBackOff', 3) })],
    { state: 'in state CrashLoopBackOff', container: 'CrashLoopBackOff' },
  ],
  [
    [STARTING, pod({ containerStatuses: waiting('ImagePullBackOff', 0, 'not found') })],
    { state: 'in state ImagePullBackOff', message: 'not found', container: undefined },
  ],
  [
    [pod({ initContainerStatuses: [FINISHED, ...waiting('Error', 1)], containerStatuses: waiting('PodInitializing') })],
    { container: 'Error' },
  ],
  [
    [pod({ conditions: [{ type: 'PodScheduled', reason: 'Unschedulable', message: 'a taint' }] })],
    { state: 'in state Unschedulable', message: 'a taint' },
  ],
  [
    [
      pod({
        containerStatuses: [{ name: 'b', state: { running: {} }, lastState: { terminated: { reason: 'OOMKilled' } } }],
      }),
    ],
    { state: 'running, but not ready (last exit: OOMKilled)', container: 'b' },
  ],
])('the most telling pod and container are chosen (%#)', (pods, expected) => {
  expect(worstPod(pods)).toMatchObject(expected);
});

test('ready, evicted and terminating pods explain no wait', () => {
  const ready = pod({ conditions: [{ type: 'Ready', status: 'True' }] });

  expect(
    worstPod([ready, pod({ phase: 'Failed' }), pod({}, { deletionTimestamp: '2030-01-01T00:00:00Z' })]),
  ).toBeUndefined();
});
