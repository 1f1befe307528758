/** Tests the drain against a small fake API server. `test/contract/kubernetes/drain.test.ts` tests a node's complete drain. */
import { describe, expect, test } from 'vitest';
import { EMPTY_KUBERNETES } from '../../../test/support/empty-kubernetes.ts';
import { IchorError } from '../../base/errors.ts';
import { createVirtualClock, type VirtualClock } from '../../sim/virtual-clock.ts';
import type { EvictionAnswer, LiveObject, ObjectServer } from '../port.ts';
import { CORDONED_BY, cordonNode, uncordonNode } from './cordon.ts';
import { DRAIN_STALL_TIMEOUT_MS, drainNode } from './drain.ts';
import { resumeBudget, suspendBudget, suspendedBudgets } from './suspend.ts';

interface PodWish {
  readonly name: string;
  readonly stopsAfterMs?: number;
  /** How far the API server's clock lags behind the local clock. */
  readonly serverBehindMs?: number;
  readonly answer?: (now: number) => EvictionAnswer;
  readonly metadata?: Readonly<Record<string, unknown>>;
}

const REPLICAS = [{ kind: 'ReplicaSet', name: 'r', uid: 'r', controller: true }];

interface Bench {
  readonly clock: VirtualClock;
  readonly told: string[];
  readonly evictions: string[];
  drain(): Promise<number>;
}

function bench(...wishes: readonly PodWish[]): Bench {
  const clock = createVirtualClock({ idleTurns: 1 });
  const evicted = new Map<string, number>();
  const evictions: string[] = [];
  const told: string[] = [];
  const pods = (): readonly LiveObject[] =>
    wishes.flatMap(({ name, stopsAfterMs = 2_000, serverBehindMs = 0, metadata }) => {
      const since = evicted.get(name);
      if (since !== undefined && clock.now() - since >= stopsAfterMs) return [];

      const endsBy = (since ?? 0) + 30_000 - serverBehindMs;
      const deletion = since === undefined ? {} : { deletionTimestamp: new Date(endsBy).toISOString() };

      return {
        apiVersion: 'v1',
        kind: 'Pod',
        metadata: {
          name,
          namespace: 'n',
          uid: name,
          resourceVersion: '1',
          ownerReferences: REPLICAS,
          ...deletion,
          ...metadata,
        },
        spec: { nodeName: 'w-1' },
        status: { phase: 'Running' },
      };
    });
  const objects: ObjectServer = {
    ...EMPTY_KUBERNETES.objects,
    list: async () => pods(),
    async evict({ name }) {
      evictions.push(name);
      const answer = wishes.find((pod) => pod.name === name)?.answer?.(clock.now()) ?? { kind: 'accepted' };
      if (answer.kind === 'accepted') evicted.set(name, clock.now());
      return answer;
    },
  };
  const { signal } = new AbortController();
  const report = (message: string): void => void told.push(message);

  return {
    clock,
    told,
    evictions,
    drain: () => clock.run(drainNode('w-1', { clock, objects: () => objects, signal, report })),
  };
}

const HELD: EvictionAnswer = {
  kind: 'held',
  why: 'The disruption budget web needs 2 healthy pods and has 2 currently',
};

describe('a drain', () => {
  test('waits until all evicted pods are gone, and skips static, DaemonSet and bare pods', async () => {
    const owner = { kind: 'DaemonSet', name: 'd', uid: 'd', controller: true };
    const on = bench(
      { name: 'quick' },
      { name: 'slow', stopsAfterMs: 25_000 },
      { name: 'agent', metadata: { ownerReferences: [owner] } },
      { name: 'bare', metadata: { ownerReferences: [] } },
      { name: 'etcd', metadata: { annotations: { 'kubernetes.io/config.mirror': 'x' } } },
    );
    const began = on.clock.now();

    expect(await on.drain()).toBe(2);
    expect(on.clock.now() - began).toBeGreaterThanOrEqual(25_000);
    expect(on.evictions).toEqual(['quick', 'slow']);
    expect(on.told).toEqual(['w-1: evicting 2 pods', 'w-1: evicting 1 pod']);
  });

  test('honours grace periods despite clock skew', async () => {
    const on = bench({ name: 'slow', stopsAfterMs: 25_000, serverBehindMs: 10 * 60_000 });

    expect(await on.drain()).toBe(1);
  });

  test('retries every five seconds while a budget blocks an eviction, and names the budget', async () => {
    const on = bench({ name: 'web', answer: (now) => (now - began < 21_000 ? HELD : { kind: 'accepted' }) });
    const began = on.clock.now();

    expect(await on.drain()).toBe(1);
    expect(on.evictions).toHaveLength(6);
    expect(on.told).toContain(`w-1: evicting 1 pod; n/web: ${HELD.why}`);
  });

  test('gives up after ten minutes without progress', async () => {
    const on = bench({ name: 'web', answer: () => HELD }, { name: 'quick' });
    const began = on.clock.now();

    await expect(on.drain()).rejects.toMatchObject({ message: `w-1 cannot be drained: n/web: ${HELD.why}` });
    expect(on.clock.now() - began).toBeGreaterThanOrEqual(DRAIN_STALL_TIMEOUT_MS);
  });

  test('gives up early on a pod with two budgets or a stuck finalizer', async () => {
    const two = bench({ name: 'both', answer: () => ({ kind: 'refused', why: 'more than one PodDisruptionBudget' }) });
    const finalizers = ['example.org/wait'];
    const held = bench({ name: 'held', stopsAfterMs: Number.POSITIVE_INFINITY, metadata: { finalizers } });

    await expect(two.drain()).rejects.toThrow('n/both: more than one PodDisruptionBudget');
    await expect(held.drain()).rejects.toMatchObject({
      message: expect.stringContaining('n/held is stuck terminating: finalizer example.org/wait'),
      hint: expect.stringContaining('by its controller'),
    });
  });
});

/** A fake API server with one object, which supports reads and merge patches. */
function holding(spec: Readonly<Record<string, unknown>>): { readonly objects: ObjectServer; now(): LiveObject } {
  let object: LiveObject = {
    apiVersion: 'v1',
    kind: 'X',
    metadata: { name: 'x', namespace: 'n', uid: '1', resourceVersion: '1' },
    spec,
  };
  const merged = (before: unknown, part: unknown): unknown =>
    typeof part !== 'object' || part === null
      ? part
      : Object.fromEntries(
          Object.entries({ ...(before as object), ...part }).flatMap(([key, value]) =>
            value === null
              ? []
              : [[key, key in part ? merged((before as Record<string, unknown>)?.[key], value) : value]],
          ),
        );
  const objects: ObjectServer = {
    ...EMPTY_KUBERNETES.objects,
    get: async () => object,
    list: async () => [object],
    merge: async (_, part) => (object = merged(object, part) as LiveObject),
  };

  return { objects, now: () => object };
}

describe('changes for a disruption are recorded on the object, and reverted', () => {
  test("Ichor removes its own cordon, but not somebody else's", async () => {
    const own = holding({});
    const foreign = holding({ unschedulable: true });

    await cordonNode(own.objects, 'x', 'me', {});
    const during = own.now();
    await uncordonNode(own.objects, 'x', {});
    await cordonNode(foreign.objects, 'x', 'me', {});
    await uncordonNode(foreign.objects, 'x', {});

    expect(during).toMatchObject({ metadata: { annotations: { [CORDONED_BY]: 'me' } }, spec: { unschedulable: true } });
    expect(own.now()).toMatchObject({ metadata: { annotations: {} }, spec: {} });
    expect(own.now()['spec']).toEqual({});
    expect(foreign.now()['spec']).toEqual({ unschedulable: true });
  });

  test('a suspended budget allows all evictions, and gets its limits back afterwards', async () => {
    const spec = { maxUnavailable: '25%', selector: { matchLabels: { app: 'a' } } };
    const place = { namespace: 'n', name: 'x' };
    const { objects, now } = holding(spec);

    await suspendBudget(objects, place, 'me', {});
    await suspendBudget(objects, place, 'another run', {});
    const during = now()['spec'];
    const found = await suspendedBudgets(objects, {});
    await resumeBudget(objects, place, {});

    expect(during).toEqual({ selector: spec.selector, minAvailable: 0, unhealthyPodEvictionPolicy: 'AlwaysAllow' });
    expect(found).toEqual([{ ...place, by: 'me' }]);
    expect(now()['spec']).toEqual(spec);
    expect(await suspendedBudgets(objects, {})).toEqual([]);
  });

  test('an edit to a suspended budget is kept', async () => {
    const place = { namespace: 'n', name: 'x' };
    const { objects, now } = holding({ minAvailable: 1 });

    await suspendBudget(objects, place, 'me', {});
    await objects.merge(
      { apiVersion: 'policy/v1', plural: 'poddisruptionbudgets', ...place },
      { spec: { minAvailable: 2 } },
    );
    await resumeBudget(objects, place, {});

    expect(now()['spec']).toEqual({ minAvailable: 2 });
    expect(await suspendedBudgets(objects, {})).toEqual([]);
  });

  test('a budget write is retried if it conflicts with a status update', async () => {
    const place = { namespace: 'n', name: 'x' };
    const { objects, now } = holding({ minAvailable: 1 });
    let writes = 0;
    const busy: ObjectServer = {
      ...objects,
      async merge(...change) {
        writes += 1;
        if (writes % 2 === 1) throw new IchorError('world-moved', 'the object has been modified');
        return objects.merge(...change);
      },
    };

    await suspendBudget(busy, place, 'me', {});
    const during = now()['spec'];
    await resumeBudget(busy, place, {});

    expect(during).toMatchObject({ minAvailable: 0 });
    expect(now()['spec']).toEqual({ minAvailable: 1 });
  });
});
