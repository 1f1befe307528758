import { expect, test } from 'vitest';
import { loadSound, SOUND } from '../../test/support/cluster-file.ts';
import { EMPTY_KUBERNETES } from '../../test/support/empty-kubernetes.ts';
import type { KubernetesNode, KubernetesSession } from '../kubernetes/port.ts';
import { checkHealth } from './health.ts';

function registered(name: string, ip: string): KubernetesNode {
  return {
    name,
    labels: {},
    annotations: {},
    internalIps: [ip],
    kubeletVersion: 'v1.36.3',
    conditions: [{ type: 'Ready', status: 'True', reason: 'KubeletReady', message: '' }],
    unschedulable: name === 'w-1',
    allocatable: {},
    taints: [],
    writers: {},
  };
}

test('an extra Node fails one condition, and later conditions are still checked', async () => {
  const cluster = await loadSound(SOUND);
  const own = cluster.nodes.map(({ name }, index) => registered(name, `10.0.4.${index + 1}`));
  const session: KubernetesSession = {
    ...EMPTY_KUBERNETES,
    nodes: async () => [...own, registered('old-1', '10.0.4.9')],
  };
  const { signal } = new AbortController();
  const conditions = await checkHealth({
    cluster,
    nodes: [],
    images: new Map(),
    kubernetes: { kind: 'open', session },
    signal,
  });
  const of = (name: string): unknown => conditions.find((condition) => condition.name === name);

  expect(of('nodes-registered')).toMatchObject({ state: 'failed', message: 'not in the file: old-1' });
  expect(of('nodes-schedulable')).toMatchObject({ state: 'waiting', message: 'w-1 is cordoned' });
  expect(conditions.filter(({ message }) => message.includes('the registered nodes match'))).toEqual([]);
});
