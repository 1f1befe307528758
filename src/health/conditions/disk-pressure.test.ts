import { expect, test } from 'vitest';
import { SOUND, loadSound } from '../../../test/support/cluster-file.ts';
import { EMPTY_KUBERNETES } from '../../../test/support/empty-kubernetes.ts';
import type { KubernetesEvent, KubernetesNode, KubernetesSession } from '../../kubernetes/port.ts';
import type { Verdict } from '../check.ts';
import { diskPressure } from './disk-pressure.ts';

const NODE: KubernetesNode = {
  name: 'w-1',
  labels: {},
  annotations: {},
  internalIps: ['10.0.4.111'],
  kubeletVersion: 'v1.36.3',
  conditions: [{ type: 'DiskPressure', status: 'False', reason: 'KubeletHasNoDiskPressure', message: '' }],
  unschedulable: false,
  allocatable: {},
  taints: [],
  writers: {},
};

function event(kind: string, reason: string, message: string, count = 1): KubernetesEvent {
  return { reason, message, object: { kind, name: 'w-1' }, nodeName: 'w-1', count, at: '2026-01-01T00:00:00Z' };
}

async function judge(events: readonly KubernetesEvent[]): Promise<Verdict> {
  const session: KubernetesSession = {
    ...EMPTY_KUBERNETES,
    nodes: async () => [NODE],
    events: async ({ kind, reason }) =>
      events.filter(
        (event) => (kind ?? event.object.kind) === event.object.kind && (reason ?? event.reason) === event.reason,
      ),
  };
  const { signal } = new AbortController();
  const cluster = await loadSound(SOUND);

  return diskPressure.check({ cluster, nodes: [], images: new Map(), kubernetes: { kind: 'open', session }, signal });
}

const DISK = event('Node', 'EvictionThresholdMet', 'Attempting to reclaim ephemeral-storage', 2);

test('evictions in the last hour are still reported after the disk pressure ends, but not as a failure', async () => {
  expect(await judge([DISK, event('Pod', 'Pulling', 'Pulling image "big:1"', 4)])).toMatchObject({
    state: 'waiting',
    message: expect.stringMatching(
      /^w-1 was low on disk within the last hour while it pulls big:1, attempted 4 times\. .*larger disk/,
    ),
  });
});

test('the repeated image pulls of a crashing container are not blamed for disk pressure', async () => {
  const crashing = [
    event('Pod', 'Pulling', 'Pulling image "small:1"', 40),
    event(
      'Pod',
      'Pulled',
      'Successfully pulled image "small:1" in 1.2s (1.2s including waiting). Image size: 5 bytes.',
      40,
    ),
  ];

  expect(await judge([DISK, ...crashing])).toMatchObject({ state: 'succeeded' });
});

test('disk pressure that has ended is only evidence', async () => {
  expect(await judge([DISK])).toMatchObject({
    state: 'succeeded',
    evidence: [expect.stringContaining('EvictionThresholdMet')],
  });
});

test('evictions under memory pressure do not count as disk pressure', async () => {
  expect(await judge([event('Node', 'EvictionThresholdMet', 'Attempting to reclaim memory')])).toMatchObject({
    state: 'succeeded',
  });
});
