import { describe, expect, test } from 'vitest';
import { EMPTY_KUBERNETES } from '../../../test/support/empty-kubernetes.ts';
import type { LiveObject } from '../port.ts';
import { describeRegression, type WorkloadSnapshot } from './as-before.ts';
import { whyStorageWaits } from './storage.ts';

const live = (parts: Readonly<Record<string, unknown>>): LiveObject => ({
  apiVersion: 'v1',
  kind: 'X',
  metadata: { name: 'x', namespace: 'n', uid: '1', resourceVersion: '1' },
  ...parts,
});

function why(plural: string, ...found: readonly LiveObject[]): Promise<string | undefined> {
  const objects = {
    ...EMPTY_KUBERNETES.objects,
    list: async (of: { readonly plural: string }) => (of.plural === plural ? found : []),
  };
  return whyStorageWaits(objects, {});
}

const ceph = (health: string, ...codes: readonly string[]): LiveObject =>
  live({ status: { ceph: { health, details: Object.fromEntries(codes.map((code) => [code, {}])) } } });

// @proves F1-34
describe('whether storage can tolerate losing a node', () => {
  test.each<readonly [string, Promise<string | undefined>, string | undefined]>([
    ['nothing is installed', why('none'), undefined],
    ['a volume that nobody uses', why('volumes', live({ status: { robustness: 'unknown' } })), undefined],
    [
      'a volume in use whose engine does not answer',
      why('volumes', live({ status: { state: 'attached', robustness: 'unknown' } })),
      'Longhorn does not report the health of the volume x, which is in use',
    ],
    [
      'a volume that rebuilds',
      why('volumes', live({ status: { robustness: 'degraded' } })),
      'the Longhorn volume x is degraded',
    ],
    ['Ceph is healthy', why('cephclusters', ceph('HEALTH_OK')), undefined],
    ['a crash of last week', why('cephclusters', ceph('HEALTH_WARN', 'RECENT_CRASH', 'PG_NOT_SCRUBBED')), undefined],
    [
      'a forgotten noout',
      why('cephclusters', ceph('HEALTH_WARN', 'OSDMAP_FLAGS')),
      'the Ceph cluster x reports HEALTH_WARN OSDMAP_FLAGS',
    ],
    ['Ceph reports no health', why('cephclusters', live({})), 'Rook does not report the health of the Ceph cluster x'],
    [
      'a database that lacks a replica',
      why('clusters', live({ spec: { instances: 3 }, status: { readyInstances: 2 } })),
      '2 of 3 instances of the PostgreSQL cluster n/x are ready',
    ],
    [
      'a database in a switchover',
      why('clusters', live({ status: { readyInstances: 1, currentPrimary: 'x-1', targetPrimary: 'x-2' } })),
      'the PostgreSQL cluster n/x is switching its primary',
    ],
  ])('%s', async (_, found, expected) => {
    expect(await found).toBe(expected);
  });
});

// @proves F1-37
test('GPUs and workloads must recover after a node is back, unless they were already unhealthy', () => {
  const shape = (gpus: number, web: readonly [number, number]): WorkloadSnapshot => ({
    devices: new Map([['nvidia.com/gpu', gpus]]),
    workloads: new Map<string, readonly [number, number]>([
      ['Deployment n/web', web],
      ['Deployment n/ill', [0, 1]],
    ]),
    others: new Map([['Cluster n/db', web[0]]]),
    attachments: new Map([['pvc-1', web[0] === 2 ? undefined : 'not attached to w-1']]),
  });

  expect(describeRegression(shape(1, [2, 2]), shape(1, [2, 2]))).toBeUndefined();
  expect(describeRegression(shape(1, [2, 2]), shape(0, [2, 2]))).toBe('nvidia.com/gpu: 0 of 1 as before');
  expect(describeRegression(shape(1, [2, 2]), shape(1, [1, 2]))).toBe('volume pvc-1 (not attached to w-1)');
  expect(describeRegression(shape(1, [2, 2]), { ...shape(1, [1, 2]), attachments: new Map() })).toBe(
    'Deployment n/web (1 of 2 ready), Cluster n/db (1 of 2 ready)',
  );
});
