/** What Ichor reads of a real cluster before and after it takes a node away, with pods that stop slowly or never. */
import { setTimeout as wait } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { removedResources } from '../../../src/catalog/kubernetes-apis.ts';
import { drainNode } from '../../../src/kubernetes/drain/drain.ts';
import { readLoad } from '../../../src/kubernetes/drain/load.ts';
import { previewDrain } from '../../../src/kubernetes/drain/preview.ts';
import { readWorkloadSnapshot, describeRegression } from '../../../src/kubernetes/gates/as-before.ts';
import type { KubernetesSession } from '../../../src/kubernetes/port.ts';
import { observationOf } from '../../../src/observe/facts/kubernetes.ts';
import { readRemovedObjects } from '../../../src/observe/observer/removed-objects.ts';
import { createScaledClock } from '../../../src/base/system.ts';
import { LOST_NODE, SLOW_POD } from '../../support/kwok-stages.ts';
import { registerNode } from './node.ts';

const namespace = 'upgrade';
const PODS = { apiVersion: 'v1', plural: 'pods', namespace };
const NODES = { apiVersion: 'v1', plural: 'nodes' };
const containers = [{ name: 'a', image: 'example.org/a:1' }];
const { signal } = new AbortController();

export function describeBeforeUpgrade(session: KubernetesSession): void {
  const { objects } = session;
  const write = (apiVersion: string, kind: string, name: string, rest: object) => {
    const place = { name, ...(kind === 'Namespace' ? {} : { namespace }) };
    const object = { apiVersion, kind, metadata: place, ...rest };
    return objects.apply({ apiVersion, plural: `${kind.toLowerCase()}s`, ...place }, object, {
      manager: 'test',
      force: true,
    });
  };
  const deploy = (name: string, node: string, spec: object, more = {}) => {
    const labels = { app: name, ...more };
    const template = {
      metadata: { labels },
      spec: { containers, nodeSelector: { 'kubernetes.io/hostname': node }, ...spec },
    };
    return write('apps/v1', 'Deployment', name, { spec: { selector: { matchLabels: labels }, template } });
  };
  const shape = () => readWorkloadSnapshot(session, { node: 'slow' });
  const drain = async (name: string, speed: number) => {
    await objects.merge({ ...NODES, name }, { spec: { unschedulable: true } });
    return drainNode(name, { clock: createScaledClock(speed), objects: () => objects, signal, report() {} });
  };

  describe('around an upgrade', () => {
    beforeAll(async () => {
      await write('v1', 'Namespace', namespace, {});
      for (const node of ['slow', 'lost']) await registerNode(objects, node);
      await deploy('queue', 'slow', { terminationGracePeriodSeconds: 3 }, { [SLOW_POD]: 'true' });
      await deploy('db', 'lost', {});
      await until(async () => {
        const { workloads } = await shape();
        return ['queue', 'db'].every((name) => workloads.get(`Deployment ${namespace}/${name}`)?.[0] === 1);
      });
    });

    // DaemonSets of later tests would wait for them.
    afterAll(async () => {
      for (const {
        metadata: { name, uid },
      } of await objects.list(NODES))
        if (['slow', 'lost'].includes(name)) await objects.remove({ ...NODES, name }, uid);
    });

    test('a budget that would block is named before, and a workload without another replica', async () => {
      const budget = (minAvailable: number) =>
        write('policy/v1', 'PodDisruptionBudget', 'db', {
          spec: { minAvailable, selector: { matchLabels: { app: 'db' } } },
        });
      const preview = async () => previewDrain('lost', await readLoad(session, {}));
      await budget(1);
      await until(async () => (await preview()).some(({ blocks }) => blocks));
      const guarded = await preview();
      await budget(0);
      await until(async () => (await preview()).every(({ blocks }) => !blocks));

      expect(guarded).toContainEqual(
        expect.objectContaining({ blocks: true, message: expect.stringContaining('upgrade/db') }),
      );
      expect(await preview()).toContainEqual(
        expect.objectContaining({ message: expect.stringMatching(/replica.*upgrade\/db|upgrade\/db.*replica/) }),
      );
    });

    test('objects of a resource are found by name, and what 1.37 has removed is no error there', async () => {
      const removed = removedResources('v1.31.0', 'v1.37.0');

      const found = await readRemovedObjects(
        session,
        [...removed, { apiVersion: 'apps/v1', plural: 'deployments', minor: '1.99' }],
        signal,
      );

      expect(found).toMatchObject({
        value: [{ resource: 'deployments.apps/v1', names: expect.arrayContaining(['upgrade/db']) }],
      });
    });

    test('an object that stays in a later version is named with the writer that has used the earlier one', async () => {
      const scaler = (apiVersion: string, name: string) =>
        write(apiVersion, 'HorizontalPodAutoscaler', name, {
          spec: { maxReplicas: 1, scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: 'none' } },
        });
      await scaler('autoscaling/v1', 'old');
      await scaler('autoscaling/v2', 'new');
      const resource = {
        apiVersion: 'autoscaling/v1',
        plural: 'horizontalpodautoscalers',
        minor: '1.99',
        successor: 'v2',
      };

      const found = await readRemovedObjects(session, [resource], signal);

      expect(found).toMatchObject({ value: [{ names: ['upgrade/old (by test)'], successor: 'v2' }] });
    });

    test('a drain waits for a pod that takes its whole grace period, and its workload is missed until it is back', async () => {
      const before = await shape();
      const startedAt = performance.now();

      await drain('slow', 5);

      expect(performance.now() - startedAt).toBeGreaterThan(1_900);
      expect(await objects.list({ ...PODS, fieldSelector: 'spec.nodeName=slow' })).toEqual([]);
      expect(describeRegression(before, await shape())).toBe('Deployment upgrade/queue (0 of 1 ready)');

      await objects.merge({ ...NODES, name: 'slow' }, { spec: { unschedulable: null } });
      await until(async () => describeRegression(before, await shape()) === undefined);
    });

    test('a node that is lost is not Ready, and its drain ends with the pod that nobody stops', async () => {
      const lost = { metadata: { labels: { [LOST_NODE]: 'true' } } };
      for (const {
        metadata: { name },
      } of await objects.list({ ...PODS, fieldSelector: 'spec.nodeName=lost' }))
        await objects.merge({ ...PODS, name }, lost);

      await objects.merge({ ...NODES, name: 'lost' }, lost);
      const seen = async () => (await session.nodes()).map(observationOf).find(({ name }) => name === 'lost');
      await until(async () => (await seen())?.ready === false);

      await expect(drain('lost', 100)).rejects.toThrow(
        /upgrade\/db-\S+ is stuck terminating: the kubelet has not stopped it/,
      );
      expect(await seen()).toMatchObject({ ready: false, waitsForCni: false });
    });
  });
}

async function until(isThere: () => Promise<boolean>): Promise<void> {
  for (let tries = 0; !(await isThere()); tries += 1) {
    if (tries === 600) throw new Error(`this never came true: ${isThere.toString()}`);
    await wait(100);
  }
}
