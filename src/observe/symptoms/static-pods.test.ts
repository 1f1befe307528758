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

const backOff = (seconds: number, delay = '40s'): string =>
  JSON.stringify({
    ts: seconds * 1000,
    msg: 'Error syncing pod, skipping',
    err: `failed to "StartContainer" for "kube-apiserver" with CrashLoopBackOff: "back-off ${delay} restarting failed container=kube-apiserver pod=kube-apiserver-cp-1_kube-system(6e54)"`,
  });
const LATEST = JSON.stringify({ ts: 600_000, msg: 'Error updating node status, will retry' });
const IN_USE = 'failed to listen on 0.0.0.0:6443: bind: address already in use';
const PENDING = [{ state: { waiting: { reason: 'ContainerCreating' } } }];

test.each<
  [string, { statuses?: object[]; kubelet?: string[]; isRunning?: boolean; line?: string; startedMs?: number }, number]
>([
  ['the status froze before the crash', { statuses: PENDING }, 1],
  ['there is no status after a boot', {}, 1],
  ['the status has the crash too', { statuses: [{ state: { waiting: { reason: 'CrashLoopBackOff' } } }] }, 1],
  ['it is ready again', { statuses: [{ ready: true, state: { running: {} } }] }, 0],
  ['it runs again', { isRunning: true }, 0],
  ['its back-off was minutes ago', { kubelet: [backOff(300), LATEST] }, 0],
  ['its back-off was before the kubelet restarted', { startedMs: 595_000 }, 0],
  ['it had no back-off', { kubelet: [LATEST] }, 0],
  ['the kubelet has no log', { kubelet: [] }, 0],
  ['the old server still has the port', { line: IN_USE }, 0],
  ['the port stays in use', { line: IN_USE, kubelet: [backOff(590, '5m0s'), LATEST] }, 1],
])("an API server's crash is read from the kubelet's log: %s", async (_, given, problems) => {
  const {
    statuses = [],
    kubelet = [backOff(590), LATEST],
    isRunning = false,
    startedMs = 1_000,
    line = 'Error: unknown flag: --x',
  } = given;
  const pod = 'kube-system/kube-apiserver-cp-1';
  const session = {
    listResources: async () => statuses.map((one) => ({ metadata: { id: pod }, spec: { containerStatuses: [one] } })),
    containers: async () => [
      { id: 'earlier', name: 'kube-apiserver', pod, isRunning: false, image: 'api:v1.36.1' },
      { id: 'latest', name: 'kube-apiserver', pod, isRunning, image: 'api:v1.36.1' },
    ],
    logs: ({ id }: { id: string }) =>
      ({
        kubelet,
        earlier: ['2026-01-01T00:00:00.123456789Z stderr F Error: unknown flag: --corrected'],
        latest: [`2026-01-01T00:01:00.123456789Z stderr F ${line}`],
      })[id],
  };
  const services = [
    { id: 'etcd' },
    { id: 'kubelet', state: 'Running', events: [{ state: 'Running', atMs: startedMs }] },
  ];
  const source = Object.assign(Object.create(null), { session, options: {}, services });

  const found = await readPodProblems(source);

  expect(found.map(({ message }) => message)).toEqual(
    Array.from({ length: problems }, () => `kube-apiserver keeps crashing: ${line}`),
  );

  // The image tells whether the config's version is the one that refused the flag.
  if (statuses.length === 0 && line !== IN_USE && problems > 0) expect(found[0]?.refused?.image).toBe('api:v1.36.1');
});
