import { expect, test } from 'vitest';
import { smallCluster } from '../../../../test/support/small-cluster.ts';
import {
  read,
  type KubernetesNodeObservation,
  type NodeObservation,
  type Observation,
  type ServiceObservation,
} from '../../../observe/facts/observation.ts';
import { factsUnread } from '../../../observe/observer/node-facts.ts';
import type { LaggingComponent } from '../../../observe/facts/not-in-effect.ts';
import { absentControlPlanes } from './absent-nodes.ts';

const cluster = smallCluster({ controlPlanes: 3, workers: 0 });
const NOW = Date.UTC(2026, 0, 1);

interface Seen {
  readonly stage?: string;
  readonly services?: readonly ServiceObservation[];
  readonly late?: readonly LaggingComponent[];
  readonly node?: Partial<KubernetesNodeObservation>;
  readonly reached?: NodeObservation['reached'];
}

/** An observation in which cp-2 has the given state and all other nodes are healthy. */
function seeing({ stage = 'running', services = [], late = [], node = {}, reached }: Seen): Observation {
  const nodes = cluster.nodes.map(({ name }): NodeObservation => {
    const isIt = name === 'cp-2';
    const registered: KubernetesNodeObservation = {
      name,
      internalIps: [],
      kubelet: 'v1.36.3',
      ready: true,
      waitsForCni: false,
      schedulable: true,
      ...(isIt ? node : {}),
    };

    return {
      node: name,
      reached: (isIt ? reached : undefined) ?? { kind: 'secure', address: '10.0.4.9' },
      facts: {
        ...factsUnread('test'),
        stage: read({ stage: isIt ? stage : 'running', ready: true, unmet: [] }, 'test'),
        services: read(isIt ? services : [], 'test'),
        notInEffect: read(isIt ? late : [], 'test'),
        kubernetesNode: read(registered, 'test'),
      },
    };
  });
  return { v: 1, at: NOW, nodes, kubernetes: read({ version: '', server: '', nodes: [] }, 'test') };
}

const away = { kind: 'unreachable', tried: [], code: 'unreachable', why: 'no answer' } as const;

test.each<readonly [string, Seen, string | undefined]>([
  ['all is well', {}, undefined],
  ['it drains for an upgrade', { stage: 'upgrading' }, 'cp-2 is upgrading'],
  ['it shuts down', { stage: 'shutting down' }, 'cp-2 is shutting down'],
  ['it is away', { reached: away }, 'cp-2 does not answer'],
  ['its etcd stops', { services: [{ id: 'etcd', state: 'Stopping', health: 'unknown' }] }, 'etcd on cp-2 is Stopping'],
  [
    'its kubelet is unhealthy',
    { services: [{ id: 'kubelet', state: 'Running', health: 'unhealthy' }] },
    'kubelet on cp-2 is not healthy',
  ],
  ['an extension service fails', { services: [{ id: 'ext-a', state: 'Failed', health: 'unknown' }] }, undefined],
  [
    'its API server is restarting',
    { late: [{ part: 'kube-apiserver', why: 'its pod is not Ready' }] },
    'kube-apiserver on cp-2 is not ready',
  ],
  ['a sysctl is not in effect', { late: [{ part: 'sysctl vm.x', why: 'unknown' }] }, undefined],
  ['it is not Ready', { node: { ready: false } }, 'cp-2 is not Ready'],
  ['it waits for a CNI', { node: { ready: false, waitsForCni: true } }, undefined],
  ['somebody drains it', { node: { schedulable: false, cordonedAt: NOW - 60_000 } }, 'cp-2 is cordoned, so'],
  ['cordoned, nobody knows since when', { node: { schedulable: false } }, 'cp-2 is cordoned, so'],
  ['it is cordoned for good', { node: { schedulable: false, cordonedAt: NOW - 86_400_000 } }, undefined],
])('another control plane: %s', (_, seen, why) => {
  const absent = absentControlPlanes(cluster, seeing(seen), 'cp-1');

  expect(absent.map((node) => node.why)).toEqual(why === undefined ? [] : [expect.stringContaining(why)]);
  expect(absentControlPlanes(cluster, seeing(seen), 'cp-2')).toEqual([]);
});
