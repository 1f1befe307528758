import { describe, expect, test } from 'vitest';
import { EMPTY_KUBERNETES } from '../../../test/support/empty-kubernetes.ts';
import type { LiveObject } from '../port.ts';
import { describeRegression, type WorkloadSnapshot } from './as-before.ts';
import { readStorage, STORAGE_GATES, whyStorageWaits } from './storage.ts';

const NOW = Date.parse('2026-06-01T12:00:00Z');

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
  return whyStorageWaits(objects, { now: NOW });
}

const ceph = (health: string, ...codes: readonly string[]): LiveObject =>
  live({ status: { ceph: { health, details: Object.fromEntries(codes.map((code) => [code, {}])) } } });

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

describe('what the views of health read', () => {
  const said = (health: string, details: object): LiveObject => live({ status: { ceph: { health, details } } });
  const warns = (code: string, message = code): LiveObject =>
    said('HEALTH_WARN', { [code]: { message, severity: 'HEALTH_WARN' } });
  const database = (status: object): LiveObject => live({ spec: { instances: 2 }, status });
  const unscheduled = [{ type: 'Scheduled', status: 'False', message: 'insufficient storage' }];

  test.each<readonly [string, LiveObject, boolean | undefined, string]>([
    ['cephclusters', said('HEALTH_ERR', { OSD_FULL: { message: '1 full osd(s)' } }), true, '1 full osd(s)'],
    ['cephclusters', said('HEALTH_ERR', { error: { message: 'timed out', severity: 'Urgent' } }), true, 'timed out'],
    ['cephclusters', warns('PG_AVAILABILITY'), true, 'PG_AVAILABILITY'],
    ['cephclusters', warns('POOL_FULL'), true, 'POOL_FULL'],
    ['cephclusters', warns('OSDMAP_FLAGS', 'pauserd,pausewr flag(s) set'), true, 'pauserd,pausewr flag(s) set'],
    ['cephclusters', warns('OSDMAP_FLAGS', 'noout flag(s) set'), false, 'noout flag(s) set'],
    ['cephclusters', warns('OSDMAP_FLAGS', 'noscrub,nodeep-scrub flag(s) set'), undefined, ''],
    ['cephclusters', warns('OSDMAP_FLAGS', 'noout,noscrub flag(s) set'), false, 'noout,noscrub flag(s) set'],
    [
      'cephclusters',
      said('HEALTH_ERR', { AUTH_INSECURE_SERVICE_KEY_TYPE: { message: 'old keys' } }),
      false,
      'old keys',
    ],
    ['cephclusters', warns('OSD_NEARFULL'), false, 'OSD_NEARFULL'],
    ['cephclusters', warns('PG_DEGRADED'), false, 'PG_DEGRADED'],
    ['cephclusters', warns('RECENT_CRASH'), undefined, ''],
    ['cephclusters', warns('PG_NOT_DEEP_SCRUBBED'), undefined, ''],
    ['volumes', live({ status: { robustness: 'faulted' } }), true, ''],
    ['volumes', live({ status: { robustness: 'degraded', conditions: unscheduled } }), false, 'insufficient storage'],
    ['clusters', database({ readyInstances: 0, phase: 'Not enough disk space' }), true, 'Not enough disk space'],
    ['clusters', database({ readyInstances: 0, phase: 'Setting up primary' }), false, 'Setting up primary'],
    ['clusters', database({ readyInstances: 1 }), false, ''],
  ])('%s %j closes the gate exactly if it is a trouble', async (plural, object, isOutage, quote) => {
    const objects = {
      ...EMPTY_KUBERNETES.objects,
      apiVersions: async () => STORAGE_GATES.map(({ apiVersion }) => apiVersion),
      list: async (of: { readonly plural: string }) => (of.plural === plural ? [object] : []),
    };
    const { troubles } = await readStorage(objects, { now: NOW });

    expect(troubles).toMatchObject(isOutage === undefined ? [] : [{ isOutage, quotes: quote ? [quote] : [] }]);
    expect(await why(plural, object)).toBe(troubles[0]?.text);
  });

  test.each([
    { checkedMinutesAgo: 1, returnedMinutesAgo: 60, isOpen: true },
    { checkedMinutesAgo: 11, returnedMinutesAgo: 60, isOpen: false },
    { checkedMinutesAgo: 2, returnedMinutesAgo: 1, isOpen: false },
  ])('only a fresh status of Ceph opens the gate: %o', async ({ checkedMinutesAgo, returnedMinutesAgo, isOpen }) => {
    const ago = (minutes: number): string => new Date(NOW - minutes * 60_000).toISOString();
    const ready = { type: 'Ready', status: 'True', lastTransitionTime: ago(returnedMinutesAgo) };
    const lists: Record<string, readonly LiveObject[]> = {
      cephclusters: [live({ status: { ceph: { health: 'HEALTH_OK', lastChecked: ago(checkedMinutesAgo) } } })],
      nodes: [live({ status: { conditions: [ready] } })],
    };
    const objects = {
      ...EMPTY_KUBERNETES.objects,
      list: async (of: { readonly plural: string }) => lists[of.plural] ?? [],
    };

    expect(await whyStorageWaits(objects, { now: NOW })).toBe(
      isOpen ? undefined : 'Rook does not report the health of the Ceph cluster x',
    );
  });

  test('a cluster without such storage is only asked for its APIs', async () => {
    const objects = { ...EMPTY_KUBERNETES.objects, apiVersions: async () => ['v1'], list: () => expect.unreachable() };

    expect(await readStorage(objects, { now: NOW })).toEqual({ troubles: [] });
  });
});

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
