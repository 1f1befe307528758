import { expect, test } from 'vitest';
import { endBackOff } from './end-back-off.ts';

test.each([
  { when: 'a controller backs off beside a ready API server', why: 'CrashLoopBackOff', isApiReady: true, restarts: 1 },
  { when: 'its API server is still down', why: 'CrashLoopBackOff', isApiReady: false, restarts: 0 },
  { when: 'it is only starting', why: 'its pod is not Ready', isApiReady: true, restarts: 0 },
])('the kubelet is restarted $restarts times if $when', async ({ why, isApiReady, restarts }) => {
  const restartedAt: number[] = [];
  let at = 0;
  const session = { serviceRestart: async () => void restartedAt.push(at) };
  const reach = { reach: async () => ({ kind: 'open', reached: { kind: 'secure' }, session }) };
  const values = {
    bootId: 'boot',
    services: ['cri', 'kubelet', 'etcd'].map((id) => ({ id, state: 'Running', health: 'healthy' })),
    notInEffect: [{ part: 'kube-controller-manager', why, ...(why === 'CrashLoopBackOff' && { isPaused: true }) }],
    starts: { 'kube-apiserver': 1 },
    apiServer: { isReady: isApiReady },
  };
  const facts = Object.fromEntries(Object.entries(values).map(([name, value]) => [name, { kind: 'read', value }]));
  const wait = endBackOff('cp-1', Object({ reach }), () => {});

  for (; at < 60_000; at += 5_000)
    await wait(Object({ at, nodes: [{ node: 'cp-1', facts }] }), new AbortController().signal);

  expect(restartedAt).toEqual(Array.from({ length: restarts }, () => 5_000));
});
