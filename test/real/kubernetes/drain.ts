/** Ichor empties a node of a real cluster. The replicas that a PodDisruptionBudget asks for are there at every moment. */
import { setTimeout as wait } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import { drainNode } from '../../../src/kubernetes/drain/drain.ts';
import { map } from '../../../src/kubernetes/objects.ts';
import type { KubernetesSession, LiveObject, ObjectServer } from '../../../src/kubernetes/port.ts';
import { wallClock } from '../../../src/base/system.ts';
import { poll } from '../../support/poll.ts';
import { registerNode } from './node.ts';

const PODS = { apiVersion: 'v1', plural: 'pods', namespace: 'default' };

interface Written {
  readonly kind: string;
  readonly name: string;
  readonly spec?: object;
}

export function describeDrain(session: KubernetesSession | undefined): void {
  describe.skipIf(session === undefined)('a drain', () => {
    test('moves every replica to the other node, and never more at once than the budget spares', async () => {
      if (session === undefined) throw new Error('there is no cluster');

      const { objects } = session;
      await registerNode(objects, 'w-1');
      const labels = { app: 'drained' };
      await write(objects, 'policy/v1', 'poddisruptionbudgets', {
        kind: 'PodDisruptionBudget',
        name: 'drained',
        spec: { minAvailable: 1, selector: { matchLabels: labels } },
      });
      await write(objects, 'apps/v1', 'deployments', {
        kind: 'Deployment',
        name: 'drained',
        spec: {
          replicas: 2,
          selector: { matchLabels: labels },
          template: { metadata: { labels }, spec: { containers: [{ name: 'web', image: 'example.org/web:1' }] } },
        },
      });
      await until(objects, (pods) => pods.filter(isReady).length === 2);
      await registerNode(objects, 'w-2');
      await objects.merge({ apiVersion: 'v1', plural: 'nodes', name: 'w-1' }, { spec: { unschedulable: true } });

      let fewest = 2;
      let isOver = false;
      const watching = (async () => {
        while (!isOver) {
          fewest = Math.min(fewest, (await objects.list(PODS)).filter(isReady).length);
          await wait(50);
        }
      })();
      const { signal } = new AbortController();
      const parts = {
        clock: wallClock,
        objects: () => objects,
        signal,
        report: () => undefined,
      };
      const moved = await drainNode('w-1', parts);
      const after = await until(objects, (pods) => pods.filter(isReady).length === 2);
      isOver = true;
      await watching;
      await objects.merge({ apiVersion: 'v1', plural: 'nodes', name: 'w-1' }, { spec: { unschedulable: null } });

      expect(moved).toBe(2);
      expect(after.map((pod) => map(pod, 'spec')['nodeName'])).toEqual(['w-2', 'w-2']);
      expect(fewest).toBeGreaterThanOrEqual(1);
    });
  });
}

async function write(objects: ObjectServer, apiVersion: string, plural: string, object: Written): Promise<void> {
  const { name, ...rest } = object;
  const place = { apiVersion, plural, namespace: 'default', name };
  const whole = { apiVersion, metadata: { name, namespace: 'default' }, ...rest };
  await objects.apply(place, whole, { manager: 'test', force: true });
}

async function until(
  objects: ObjectServer,
  isThere: (pods: readonly LiveObject[]) => boolean,
): Promise<readonly LiveObject[]> {
  return poll(`pods for which ${isThere.toString()}`, async () => {
    const pods = await objects.list(PODS);
    return isThere(pods) && pods;
  });
}

function isReady(pod: LiveObject): boolean {
  const { conditions } = map(pod, 'status');
  const isUp =
    Array.isArray(conditions) && conditions.some(({ type, status }) => type === 'Ready' && status === 'True');
  return isUp && pod.metadata['deletionTimestamp'] === undefined;
}
