import { expect, test } from 'vitest';
import type { Resource } from '../../talos-api/resource.ts';
import { readStaticPods, STATIC_PODS, whyPodLags } from './static-pods.ts';

/** Times are in seconds. The kubelet starts at 10, and the manifest changes at 100. */
interface Row {
  readonly talos?: { readonly at: number; readonly status: object };
  readonly pod?: object;
  readonly podOn?: string;
  readonly kubelet?: string;
}

function status(started: number, ready?: number): object {
  const time = (seconds: number): string => new Date(seconds * 1_000).toISOString();
  return {
    conditions: [{ type: 'Ready', status: ready ? 'True' : 'False', lastTransitionTime: time(ready ?? started) }],
    containerStatuses: [{ state: { running: { startedAt: time(started) } } }],
  };
}

function resource(id: string, at: number, spec: object): Resource {
  const rest = { version: 1n, owner: '', createdMs: 0, labels: {}, annotations: {}, finalizers: [] };
  return { metadata: { ...STATIC_PODS, ...rest, id, phase: 'running', updatedMs: at * 1_000 }, spec, specYaml: '' };
}

async function judge({ talos, pod, podOn = 'cp-1', kubelet = 'Running' }: Row): Promise<string | undefined> {
  const reports = talos === undefined ? [] : [resource('kube-system/kube-scheduler-cp-1', talos.at, talos.status)];
  const events = [{ state: kubelet, message: '', atMs: 10_000 }];
  const metadata = { name: `kube-scheduler-${podOn}`, uid: '1', resourceVersion: '1' };
  const pods = await readStaticPods({
    options: {},
    session: {
      listResources: async ({ type }) => (type === STATIC_PODS.type ? [resource('kube-scheduler', 100, {})] : reports),
      getResource: async () => resource('kubelet', 0, { expectedNodename: 'cp-1' }),
      serviceList: async () => [{ id: 'kubelet', state: kubelet, health: 'healthy', message: '', events }],
    },
    readMirrorPods: async () => (pod === undefined ? [] : [{ apiVersion: 'v1', kind: 'Pod', metadata, status: pod }]),
  });

  return pods.map((one) => whyPodLags(one) ?? 'up')[0];
}

const OLD = { at: 40, status: status(20, 30) };
const NEW = status(110, 120);

test.each<[string, Row, string]>([
  ['only the Pod shows the restart', { talos: OLD, pod: NEW }, 'up'],
  ['Talos last saw it starting', { talos: { at: 115, status: status(110) }, pod: NEW }, 'up'],
  ['Talos has no report yet', { pod: NEW }, 'up'],
  ['only Talos answers', { talos: { at: 125, status: NEW } }, 'up'],
  ['Kubernetes does not answer', { talos: OLD }, 'it has not restarted since the change'],
  ['the Pod is from before the change', { pod: status(20, 105) }, 'its pod does not exist'],
  ['the Pod is not Ready', { talos: OLD, pod: status(110) }, 'it has not restarted since the change'],
  ['the Pod is of another node', { talos: OLD, pod: NEW, podOn: 'cp-11' }, 'it has not restarted since the change'],
  ['Talos saw it fail afterwards', { talos: { at: 130, status: status(110) }, pod: NEW }, 'its pod is not Ready'],
  ['the kubelet is down', { pod: NEW, kubelet: 'Failed' }, 'its pod does not exist'],
])('a static pod is judged by the later report: %s', async (_, row, expected) => {
  expect(await judge(row)).toBe(expected);
});
