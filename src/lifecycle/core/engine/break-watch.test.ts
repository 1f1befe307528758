import { expect, test } from 'vitest';
import { changeConfig } from '../../config/index.ts';
import { withKind } from '../step/step-kind.ts';
import type { Step } from '../step/step.ts';
import { BreakWatch, READING_PAUSE_MS } from './break-watch.ts';

const SCHEDULER = 'kube-scheduler';
const POD = `kube-system/${SCHEDULER}-cp-1`;

interface Reading {
  /** The last log line of a container that has ended since the reading before. */
  readonly crash?: string;
  readonly isApiDown?: boolean;
  /** The API server has restarted since the reading before. */
  readonly isApiNew?: boolean;
}

/** A control plane whose scheduler is down from the step's call on. Resolves with the number of the first reading that finds a break. */
async function firstBreak(readings: readonly Reading[], { wasHealthy = true } = {}): Promise<number | undefined> {
  const state = { now: 0, apiStart: 1, isApiDown: false, isDown: !wasHealthy, logs: new Map<string, string>() };
  const services = ['cri', 'kubelet', 'etcd'].map((id) => ({ id, state: 'Running', health: 'healthy', events: [] }));
  const status = { containerStatuses: [{ restartCount: 3, state: { waiting: { reason: 'CrashLoopBackOff' } } }] };
  const session = {
    serviceList: async () => services,
    listResources: async ({ type }: { type: string }) =>
      type.startsWith('StaticPodStatus') ? [{ metadata: { id: POD }, spec: status }] : [],
    containers: async () =>
      [...state.logs.keys()].slice(-1).map((id) => ({ id, name: SCHEDULER, pod: POD, isRunning: false })),
    logs: ({ id }: { id: string }) => [state.logs.get(id) ?? ''],
  };
  const observe = () => {
    const values = {
      stage: { stage: 'running' },
      bootId: 'boot',
      services,
      notInEffect: state.isDown ? [{ part: SCHEDULER, why: 'its pod is not Ready' }] : [],
      starts: { cri: 1, kubelet: 1, etcd: 1, 'kube-apiserver': state.apiStart, [SCHEDULER]: 1 },
      apiServer: { isReady: !state.isApiDown, why: 'it is starting' },
    };
    const facts = Object.fromEntries(Object.entries(values).map(([name, value]) => [name, { kind: 'read', value }]));

    return Object({ nodes: [{ node: 'cp-1', reached: { kind: 'secure' }, facts }] });
  };
  const deps = {
    clock: { now: () => state.now },
    cluster: { limits: {} },
    tools: { reach: { reach: async () => ({ kind: 'open', reached: { kind: 'secure' }, session }) } },
  };
  const step: Step = Object({ node: 'cp-1', impact: 'restart', args: { places: ['a'], restarts: [SCHEDULER] } });
  const watch = new BreakWatch(Object(deps), withKind(step, Object(changeConfig)));
  const { signal } = new AbortController();

  await watch.noteBefore(observe(), signal);
  watch.noteCall();

  for (const [index, { crash, isApiDown = false, isApiNew }] of readings.entries()) {
    Object.assign(state, { now: state.now + READING_PAUSE_MS, isDown: true, isApiDown });
    if (isApiNew === true) state.apiStart += 1;
    if (crash !== undefined) state.logs.set(`container-${index}`, crash);
    if ((await watch.follow(observe(), signal)) !== undefined) return index + 1;
  }

  return undefined;
}

const CRASH = { crash: 'Error: no such profile' };

function times(count: number, reading: Reading): readonly Reading[] {
  return Array.from({ length: count }, () => reading);
}

test.each<[string, readonly Reading[], number | undefined]>([
  ['three crashes alike', [CRASH, {}, CRASH, {}, CRASH], 5],
  ['three crashes that differ only in numbers', [1, 22, 333].map((port) => ({ crash: `Error: bad port ${port}` })), 3],
  ['two crashes', [CRASH, CRASH, ...times(15, {})], undefined],
  ['three different crashes', ['one', 'another', 'a third'].map((crash) => ({ crash })), undefined],
  ['a slow start', times(20, {}), undefined],
  ['no start in the whole grace period', times(100, {}), 21],
  ['crashes while its API server is down', times(10, { ...CRASH, isApiDown: true }), undefined],
  ['crashes while its API server restarts unseen', times(10, { ...CRASH, isApiNew: true }), undefined],
  [
    'crashes that go on after its API server is back',
    [...times(3, { ...CRASH, isApiDown: true }), ...times(4, CRASH)],
    7,
  ],
  ['a lost election, again and again', times(10, { crash: '"leaderelection lost"' }), undefined],
])('a scheduler with %s is judged by the one rule', async (_, readings, expected) => {
  expect(await firstBreak(readings)).toBe(expected);
});

test('what was not sound before the step is not broken by it', async () => {
  expect(await firstBreak(times(10, CRASH), { wasHealthy: false })).toBeUndefined();
});
