/**
 * What evictions and PodDisruptionBudgets do, the same for the simulated API server and for kube-apiserver with its controllers. Pods are put on a
 * node by name, since there is no scheduler, and their state is written, since there is no kubelet.
 */
import { describe, expect, test } from 'vitest';
import type { EvictionAnswer, KubernetesSession, LiveObject } from '../../../src/kubernetes/port.ts';
import { poll } from '../../support/poll.ts';

export interface EvictionServer {
  readonly session: KubernetesSession;
  /** A moment passes with it. */
  run<T>(task: Promise<T>): Promise<T>;
  /** A Node of the cluster, or the name of one. */
  readonly node: string;
}

const pods = { apiVersion: 'v1', plural: 'pods' };
const budgets = { apiVersion: 'policy/v1', plural: 'poddisruptionbudgets' };

export function describeEvictions(name: string, connect: (() => EvictionServer) | undefined): void {
  describe.skipIf(connect === undefined)(`evictions: ${name}`, () => {
    const server = connect?.();
    if (server === undefined) return;

    const { session, run, node } = server;
    const { objects } = session;

    const evict = ({ metadata }: LiveObject): Promise<EvictionAnswer> =>
      run(objects.evict({ namespace: 'default', name: metadata.name, uid: metadata.uid }));

    async function pod(app: string, index: number, isReady = true): Promise<LiveObject> {
      const place = { ...pods, namespace: 'default', name: `${app}-${index}` };
      const made = await run(
        objects.apply(
          place,
          {
            apiVersion: 'v1',
            kind: 'Pod',
            metadata: { namespace: 'default', name: place.name, labels: { app } },
            spec: {
              nodeName: node,
              terminationGracePeriodSeconds: 600,
              containers: [{ name: 'a', image: 'example.org/a:1' }],
            },
          },
          { manager: 'test', force: true },
        ),
      );
      const status = { phase: 'Running', conditions: [{ type: 'Ready', status: isReady ? 'True' : 'False' }] };
      await run(objects.merge({ ...place, name: `${place.name}/status` }, { status }));

      return made.kind === 'applied' ? made.object : absent();
    }

    /** Resolves with its status, once that is about so many healthy pods. */
    async function budget(app: string, spec: Readonly<Record<string, unknown>>, healthy: number): Promise<unknown> {
      const place = { ...budgets, namespace: 'default', name: app };
      const whole = { selector: { matchLabels: { app } }, ...spec };
      const object = {
        apiVersion: 'policy/v1',
        kind: 'PodDisruptionBudget',
        metadata: { namespace: 'default', name: app },
        spec: whole,
      };
      await run(objects.apply(place, object, { manager: 'test', force: true }));

      return poll('the status of the budget', async () => {
        const live = await run(objects.get(place));
        const status = live?.['status'];
        return isStatus(status) && status.observedGeneration === 1 && status.currentHealthy === healthy && status;
      });
    }

    test('a pod without a budget gets its time to stop; a pod of the same name that is another one stays', async () => {
      const found = await pod('free', 1);
      const answers = [await evict({ ...found, metadata: { ...found.metadata, uid: 'other' } }), await evict(found)];
      const after = await run(objects.get({ ...pods, namespace: 'default', name: 'free-1' }));

      expect(answers).toEqual([{ kind: 'gone' }, { kind: 'accepted' }]);
      expect(after?.metadata['deletionGracePeriodSeconds']).toBe(600);
      expect(await evict({ ...found, metadata: { ...found.metadata, name: 'absent' } })).toEqual({ kind: 'gone' });
    });

    test('a budget lets as many go as it can spare, and then says how many it needs', async () => {
      const one = await pod('web', 1);
      const two = await pod('web', 2);
      const status = await budget('web', { minAvailable: 1 }, 2);
      const answers = [await evict(one), await evict(two)];

      expect(status).toMatchObject({ desiredHealthy: 1, expectedPods: 2, disruptionsAllowed: 1 });
      expect(status).toMatchObject({
        conditions: [{ type: 'DisruptionAllowed', status: 'True', reason: 'SufficientPods' }],
      });
      expect(answers).toEqual([
        { kind: 'accepted' },
        {
          kind: 'held',
          why: expect.stringMatching(/^The disruption budget web needs 1 healthy pods and has [12] currently$/),
        },
      ]);
    });

    test('a pod that is not ready may go when the others are enough, or always where the budget says so', async () => {
      const sick = [await pod('db', 1, false), await pod('cache', 1, false)];
      await pod('db', 2);
      await budget('db', { minAvailable: 1 }, 1);
      await budget('cache', { minAvailable: 1, unhealthyPodEvictionPolicy: 'AlwaysAllow' }, 0);
      const alone = await pod('log', 1, false);
      await budget('log', { minAvailable: 1 }, 0);

      expect(await Promise.all(sick.map(evict))).toEqual([{ kind: 'accepted' }, { kind: 'accepted' }]);
      expect(await evict(alone)).toEqual({
        kind: 'held',
        why: 'The disruption budget log needs 1 healthy pods and has 0 currently',
      });
    });

    test('maxUnavailable cannot be counted over pods without a controller: nothing may go', async () => {
      const bare = await pod('bare', 1);
      const status = await budget('bare', { maxUnavailable: 1 }, 1);

      expect(status).toMatchObject({ expectedPods: 0, disruptionsAllowed: 0 });
      expect(await evict(bare)).toMatchObject({ kind: 'held' });
    });

    test('two budgets for one pod are an error that no waiting ends', async () => {
      const both = await pod('both', 1);
      await budget('both', { minAvailable: 0 }, 1);
      const second = { selector: { matchExpressions: [{ key: 'app', operator: 'In', values: ['both'] }] } };
      await budget('both-too', { minAvailable: 0, ...second }, 1);

      expect(await evict(both)).toEqual({
        kind: 'refused',
        why: 'This pod has more than one PodDisruptionBudget, which the eviction subresource does not support.',
      });
    });
  });
}

interface BudgetStatus {
  readonly observedGeneration: number;
  readonly currentHealthy: number;
}

function isStatus(value: unknown): value is BudgetStatus {
  return typeof value === 'object' && value !== null && 'observedGeneration' in value && 'currentHealthy' in value;
}

function absent(): never {
  throw new Error('there is no such server');
}
