import { expect, test } from 'vitest';
import { readPodProblems } from './static-pods.ts';

function sourceWith(
  container: object,
  line = 'Error: unknown flag: --x',
  stage = 'running',
  name = 'kube-apiserver',
): Parameters<typeof readPodProblems>[0] {
  const pod = `kube-system/${name}-cp-1`;
  const session = {
    listResources: async () => [
      { metadata: { id: pod }, spec: { stage, containerStatuses: [{ image: 'api:1', ...container }] } },
    ],
    containers: async () => [{ id: `${pod}:a`, name, pod, isRunning: false }],
    logs: () => `${line}\n`.split('\n').map((text) => `2026-01-01T00:00:00Z stderr F ${text}`),
  };
  return Object.assign(Object.create(null), { session, options: {}, services: [{ id: 'etcd' }] });
}

const CRASH = 'kube-apiserver keeps crashing: Error: unknown flag: --x';

test.each([
  ['that backs off', { state: { waiting: { reason: 'CrashLoopBackOff' } } }, [CRASH]],
  ['that has just crashed again', { restartCount: 2, state: { terminated: { exitCode: 1 } } }, [CRASH]],
  ['that has ended once', { restartCount: 0, state: { terminated: { exitCode: 1 } } }, []],
  ['that runs after earlier crashes', { restartCount: 2, state: { running: {} } }, []],
  ['that is being created', { state: { waiting: { reason: 'ContainerCreating' } } }, []],
  [
    'without its image',
    { state: { waiting: { reason: 'ErrImagePull', message: 'not found' } } },
    ['api:1 cannot be pulled: not found'],
  ],
])("the kubelet's status determines the problems of a static pod %s", async (_, container, expected) => {
  expect((await readPodProblems(sourceWith(container))).map(({ message }) => message)).toEqual(expected);
});

test.each([
  '"leaderelection lost"',
  '"leaderelection lost"\n"Stopping" logger="garbage-collector-controller" component="GraphBuilder"',
  'unable to load configmap based request-header-client-ca-file: Get "https://127.0.0.1:7445/api/v1": EOF',
  'unable to load configmap based request-header-client-ca-file: configmaps \\"extension-apiserver-authentication\\" is forbidden: User \\"system:kube-controller-manager\\" cannot get resource \\"configmaps\\"',
  'failed to listen on 0.0.0.0:6443: listen tcp 0.0.0.0:6443: bind: address already in use',
])('exiting with %s counts as a crash loop only if it outlasts an API server handover', async (line) => {
  const after = (restartCount: number) =>
    readPodProblems(sourceWith({ restartCount, state: { terminated: { exitCode: 1 } } }, line));

  expect(await after(2)).toEqual([]);
  expect(await after(8)).toHaveLength(1);
});

test.each([
  ['kube-scheduler', 2, '', 0],
  ['kube-controller-manager', 2, '', 0],
  ['kube-scheduler', 6, '', 1],
  ['kube-scheduler', 2, 'Error: unknown flag: --x', 1],
  ['kube-apiserver', 2, '', 1],
])('%s with %i restarts and the log "%s" has %i problems', async (...[name, restartCount, line, problems]) => {
  const container = { restartCount, state: { waiting: { reason: 'CrashLoopBackOff' } } };

  expect(await readPodProblems(sourceWith(container, line, 'running', name))).toHaveLength(problems);
});

test.each(['rebooting', 'shutting down'])('a pod that ends while its node is %s has not crashed', async (stage) => {
  const container = { restartCount: 2, state: { terminated: { exitCode: 1 } } };

  expect(await readPodProblems(sourceWith(container, 'stopped', stage))).toEqual([]);
});
